"""Creates documents that differ from a valid one in a few values: other types, sizes or depths."""

import copy
from collections.abc import Iterator
from typing import Any

from hypothesis import strategies as st

Path = tuple[str | int, ...]

ODD: tuple[Any, ...] = (
    None, True, False, 0, -1, 1, 101, 2**63, 10**400, 0.5, -0.0, 1e308,
    "", " ", "x", "0", "-1", "1e999", "nan", "9" * 5000,
    "\x1b[2J", "\x00", "\u202e", "é" * 300, "a/b/c", "9999-12-31T23:59:59Z", "9999-12-31T23:59:59-23:59",
    "0001-01-01T00:00:00Z", "*", ".", "~canary", "canary", "true", "[" * 2000, "{" * 2000, "a," * 2000,
    "?expr=a{" + r'b!~"\\pL{200}1",' * 50 + "}", 'a="' + r'\"' * 8000, r"a=~\pL{200}" * 200,
    [], {}, [None], [[]], [{}], {"": None}, {"name": {}}, {"a": []}, [1, "a", None, {}],
)  # fmt: skip


def nested(depth: int) -> Any:
    value: Any = {}
    for _ in range(depth):
        value = {"a": [value]}
    return value


def mutated(samples: tuple[Any, ...]) -> st.SearchStrategy[Any]:
    """Return a copy of a sample with up to six changed values, or a completely different value."""
    replacement = st.one_of(
        st.sampled_from(ODD), st.integers(1, 200).map(nested), st.text(max_size=20), st.floats(allow_nan=False),
        st.just(_REMOVED), st.just(_REPEATED),
    )  # fmt: skip
    changes = st.lists(st.tuples(st.integers(0, 10_000), replacement), min_size=1, max_size=6)
    return st.one_of(*[st.builds(changed, st.just(sample), changes) for sample in samples], st.sampled_from(ODD))


_REMOVED, _REPEATED = object(), object()


def changed(sample: Any, changes: list[tuple[int, Any]]) -> Any:
    """Apply ``changes``: positions in the document, and their new values."""
    root: Any = [copy.deepcopy(sample)]
    for number, value in changes:
        paths = list(places(root))
        *way, last = paths[number % len(paths)]
        holder: Any = root
        for key in way:
            holder = holder[key]
        if value is _REMOVED and len(paths) > 1 and way:
            del holder[last]
        elif value is _REPEATED and isinstance(holder, list) and way:
            holder.extend(copy.deepcopy(holder[:1]) * 20)
        elif value is not _REMOVED and value is not _REPEATED:
            holder[last] = copy.deepcopy(value)
    return root[0]


def places(value: Any, at: Path = ()) -> Iterator[Path]:
    """Return the paths of all values, up to a maximum depth."""
    inner = enumerate(value) if isinstance(value, list) else value.items() if isinstance(value, dict) else ()
    for key, child in inner:
        yield (*at, key)
        if len(at) < 20:
            yield from places(child, (*at, key))


TEXTS = ("a", " ", "-", ".", "a-", "a ", ",", "a,", "[", '{"a":', "9", "\x01", "é", "\n", '\\"', "=\u2018")


def widened(sample: Any, at: Path, count: int, text: str = "a") -> Any:
    """Return a copy in which one value has ``count`` times as many elements, fields or repetitions of ``text``."""
    root: Any = [copy.deepcopy(sample)]
    holder: Any = root
    for key in at[:-1]:
        holder = holder[key]
    value = holder[at[-1]]
    if isinstance(value, list):
        holder[at[-1]] = [_named(one, number) for number in range(count) for one in value[:1]]
    elif isinstance(value, dict):
        first = next(iter(value.values()), "a")
        value |= {f"field-{number}": first for number in range(count)}
    else:
        holder[at[-1]] = text * count
    return root[0]


def _named(value: Any, number: int) -> Any:
    if isinstance(value, dict) and isinstance(value.get("name"), str):
        return value | {"name": f"{value['name']}-{number}"}
    return f"{value}-{number}" if isinstance(value, str) else value
