"""Variables in queries, URLs and Jobs."""

import dataclasses
import string

import pytest
import yaml
from hypothesis import given
from hypothesis import strategies as st

from daemon.model.canary import CanaryRef
from daemon.release.gates.checks import templates
from daemon.util import errors
from tests.support.builders import samples
from tests.support.servers.check_setup import TARGET, build_target


def test_every_variable_has_a_value() -> None:
    template = " ".join(f"${name}" for name in templates.VARIABLES)
    target = dataclasses.replace(TARGET, version="v2")
    assert templates.fill(templates.check_template(template), target).split() == [
        "shop", "podinfo", "podinfo-app", "podinfo-app-primary", "podinfo-svc", "podinfo-svc-canary",
        "podinfo-svc-primary", "7b8cb8dc5d", "0123456789abcdef", "v2", "5", "90s",
    ]  # fmt: skip


@pytest.mark.parametrize(
    ("seconds", "expected"),
    [(90, "90s"), (0.5, "500ms"), (1800, "1800s"), (0, "1ms"), (1.5, "1500ms"), (0.0001, "1ms")],
)
def test_a_window_is_a_prometheus_duration(seconds: float, expected: str) -> None:
    assert templates.format_prometheus_duration(seconds) == expected


@given(st.text(min_size=1, max_size=20))
def test_no_value_can_change_the_structure_of_a_query_or_url(revision: str) -> None:
    try:
        query = templates.fill('x{revision="$revision"}', build_target(revision=revision))
    except errors.Rejected as error:
        assert "$revision has an invalid value" in str(error)
        return
    assert query == f'x{{revision="{revision}"}}'
    assert set(revision) <= set(string.ascii_letters + string.digits + ".-_")


def test_variables_in_the_strings_of_a_document() -> None:
    document = {"$name": ["$name", {"deep": "a $$ $weight%"}], "n": 1, "none": None}
    assert templates.fill_document(document, TARGET) == {
        "$name": ["podinfo", {"deep": "a $ 5%"}], "n": 1, "none": None,
    }  # fmt: skip


SHELL = 'echo "$HOME" $(date) $$ $1 ${PATH%:*} $(PULLBACK_NAME)'


@pytest.mark.parametrize(
    ("text", "filled"),
    [
        ("$name in $namespace", "podinfo in shop"),
        ("${name}s and $names", "podinfos and $names"),
        ("$canary_service $service", "podinfo-svc-canary podinfo-svc"),
        ("$$name $${name}", "$name ${name}"),
        (SHELL, SHELL),
        ("$", "$"),
    ],
)  # fmt: skip
def test_other_dollar_signs_do_not_change(text: str, filled: str) -> None:
    assert templates.fill_known({"a": [text]}, templates.read_variables(TARGET)) == {"a": [filled]}


def test_a_document_that_is_too_large() -> None:
    steps = zip("abcdefg", "bcdefgh", strict=True)
    laughs = "a: &a [x, x]\n" + "".join(f"{name}: &{name} [{', '.join(['*' + last] * 9)}]\n" for last, name in steps)
    with pytest.raises(ValueError, match="at most 5000 values"):
        templates.fill_known(yaml.safe_load(laughs), templates.read_variables(TARGET))
    with pytest.raises(ValueError, match="60 levels"):
        templates.fill_known(yaml.safe_load("a: &a [*a]"), templates.read_variables(TARGET))


def test_the_namespace_is_that_of_the_pods() -> None:
    """The canary object can be a route in the namespace of its gateway."""
    beside = dataclasses.replace(TARGET, canary=samples.discovered(ref=CanaryRef("istio-ingress", "shop")))
    assert templates.fill("$namespace $name", beside) == "shop shop"
