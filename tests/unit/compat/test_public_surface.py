"""Nothing that a release has offered disappears."""

import pytest

from tests.support.docs import public_surface

RELEASED = (public_surface.ROOT / "tests/data/upgrade/surface.txt").read_text("utf-8").splitlines()


def test_released_flags_settings_values_fields_metrics_and_routes_exist():
    current = set(public_surface.interfaces())
    assert [line for line in RELEASED if not line.startswith("python ") and line not in current] == []


def test_released_python_names_exist_and_accept_the_same_calls():
    broken = []
    for _, name, *before in (line.split() for line in RELEASED if line.startswith("python ")):
        try:
            now = public_surface.parameters(name)
        except (ImportError, AttributeError):
            broken.append(f"{name} is gone")
            continue
        if not public_surface.accepts_calls(before, now):
            broken.append(f"{name}({' '.join(before)}) is now ({' '.join(now)})")
    assert not broken, "\n".join(broken)


@pytest.mark.parametrize(
    ("now", "is_compatible"),
    [("a b= c= .k", True), ("a= b= k=", True), ("a c= b= .k", False), ("a b .k", False), ("a b=", False),
     ("a b= .k .new", False), ("a .b= .k", False)],
)  # fmt: skip
def test_changes_of_a_signature_are_classified(now, is_compatible):
    assert public_surface.accepts_calls(["a", "b=", ".k"], now.split()) is is_compatible
