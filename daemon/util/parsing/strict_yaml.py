"""Parses YAML, with an error for duplicate keys.

PyYAML keeps the last of two equal keys and drops the first without a warning. In a configuration this can turn a
setting off, so it is an error here, as in ``kubectl`` and in YAML 1.2.
"""

from typing import Any, cast, override

import yaml

from daemon.util import errors

_SCALARS = frozenset(f"tag:yaml.org,2002:{name}" for name in ("str", "int", "float", "bool", "null"))
_MAX_ALIASED_VALUES = 50_000
"""The limit for the values that all aliases of a text repeat. Without it, a few lines can expand to gigabytes."""

PARSE_ERRORS = (yaml.YAMLError, ValueError, RecursionError, LookupError, AttributeError, OverflowError, TypeError)
"""What PyYAML raises for invalid texts. It does not check a value before it converts it, for example ``!!bool x``."""


class DuplicateKeyError(yaml.MarkedYAMLError):
    """A mapping sets one key twice."""


class StrictLoader(yaml.SafeLoader):
    """``yaml.SafeLoader`` that raises DuplicateKeyError, and limits the expansion of aliases."""

    def __init__(self, text: str | bytes) -> None:
        super().__init__(text)
        self._written = self._aliased = 0
        self._sizes: dict[yaml.Node | None, int] = {}
        """The number of values in each complete node, with expanded aliases."""

    @override
    def compose_node(self, parent: Any, index: Any) -> Any:
        event = self.peek_event()  # type: ignore[no-untyped-call]
        before = self._written + self._aliased
        node = super().compose_node(parent, index)
        if not isinstance(event, yaml.AliasEvent):
            self._written += 1
            self._sizes[node] = self._written + self._aliased - before
        elif node in self._sizes and self._aliased + self._sizes[node] <= _MAX_ALIASED_VALUES:
            self._aliased += self._sizes[node]
        else:  # An alias of an incomplete node is recursive, so it has no finite size.
            problem = f"aliases expand to more than {_MAX_ALIASED_VALUES} values"
            raise yaml.MarkedYAMLError(problem=problem, problem_mark=cast("yaml.Mark", event.start_mark))
        return node

    @override
    def compose_mapping_node(self, anchor: Any) -> Any:
        node = super().compose_mapping_node(anchor)
        first_lines: dict[str, int] = {}
        for key, _ in node.value:
            if not isinstance(key, yaml.ScalarNode):
                continue
            # `1` and "1", or `yes` and `true`, are one key once they are JSON.
            name = str(self.construct_object(key)) if key.tag in _SCALARS else key.value
            if name in first_lines:
                raise DuplicateKeyError(
                    problem=f"duplicate key {key.value!r}, first set in line {first_lines[name]}",
                    problem_mark=key.start_mark,
                )
            first_lines[name] = key.start_mark.line + 1
        return node


def _construct_text(loader: StrictLoader, node: Any) -> Any:
    """Reads ``=`` and ``<<`` as texts, as programs in Go read and write them. YAML 1.1 gives them types of their
    own."""
    return loader.construct_scalar(node)


StrictLoader.add_constructor("tag:yaml.org,2002:value", _construct_text)
StrictLoader.add_constructor("tag:yaml.org,2002:merge", _construct_text)


def load(text: str | bytes, source: str) -> Any:
    """The only document of ``text``. Raises ConfigurationError with ``source``, the line and the reason."""
    try:
        return yaml.load(text, StrictLoader)  # noqa: S506 - a subclass of SafeLoader
    except PARSE_ERRORS as error:
        raise errors.ConfigurationError(describe(error, source)) from error


def describe(error: Exception, source: str, first_line: int = 1) -> str:
    """Formats an error of the parser as ``source:line: reason``, for a text that begins at ``first_line`` of its
    source."""
    if isinstance(error, RecursionError):
        return f"{source}: not YAML: nested too deeply"
    if isinstance(error, yaml.reader.ReaderError):
        return f"{source}: not YAML: {error.reason} at position {error.position}; save it as UTF-8"
    if not isinstance(error, yaml.MarkedYAMLError):
        return f"{source}:{first_line}: not YAML: {error}"
    mark = error.problem_mark or error.context_mark
    line = mark.line + first_line if mark else first_line
    reason = ", ".join(filter(None, (error.context, error.problem)))
    return f"{source}:{line}: {reason if isinstance(error, DuplicateKeyError) else f'not YAML: {reason}'}"
