"""Every cause alone, and every pair of causes, as ``pullback status`` reads them from the cache."""

import itertools

import pytest

from daemon.oncall.status.policy.canary_health import NEEDS_ATTENTION, NO_PROBLEM
from daemon.oncall.status.policy.diagnosis import CAUSES
from tests.support.messages.causes import EXAMPLES, build_scene


class ContradictionError(Exception):
    """Two examples need different values of one field, so no release has both."""


def _merge(first, second):
    if first == second:
        return first
    if isinstance(first, dict):
        return first | second | {key: _merge(first[key], second[key]) for key in first.keys() & second.keys()}
    if type(first) is tuple:
        return first + second
    if isinstance(first, frozenset):
        return first | second
    raise ContradictionError


def _read_health(arguments):
    return build_scene(**arguments).read_status()["canaries"][0]["health"]


def _list_names(health):
    return [cause["name"] for cause in health["causes"]]


def _is_outdated(name, other):
    example = EXAMPLES[name]
    return other in example.outdated_by or (EXAMPLES[other].ends_release and not example.outlasts_release)


def test_without_a_cause_no_problem_is_known():
    health = _read_health({})
    assert (health["why"], health["causes"]) == (NO_PROBLEM, [])


@pytest.mark.parametrize("name", CAUSES)
def test_every_cause_has_a_scene(name):
    assert name in EXAMPLES, "add it to tests/support/messages/causes.py"
    health = _read_health(EXAMPLES[name].arguments)
    assert _list_names(health) == [name]
    assert EXAMPLES[name].words in health["why"]
    assert NO_PROBLEM not in health["why"]


@pytest.mark.parametrize("urgent", EXAMPLES)
def test_of_two_causes_the_more_urgent_comes_first_and_none_is_lost(urgent):
    alone = _read_health(EXAMPLES[urgent].arguments)
    names = list(EXAMPLES)
    for other in names[names.index(urgent) + 1 :]:
        try:
            health = _read_health(_merge(EXAMPLES[urgent].arguments, EXAMPLES[other].arguments))
        except ContradictionError:
            continue
        expected = [name for name, beside in itertools.permutations((urgent, other)) if not _is_outdated(name, beside)]
        assert [name for name in _list_names(health) if name in expected] == expected, other
        assert [name for name in expected if EXAMPLES[name].words not in health["why"]] == [], other
        assert NO_PROBLEM not in health["why"], other
        if urgent in expected and alone["state"] in NEEDS_ATTENTION:
            assert (health["state"], health["command"]) == (alone["state"], alone["command"]), other
        if {"pause", "alert-hold"} & set(expected):
            assert "by itself" not in health["nextStep"], other
