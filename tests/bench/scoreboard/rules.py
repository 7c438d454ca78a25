"""Switches one rule of the detection off. The daemon has no such setting, so this removes the signs of that rule."""

import contextlib
import itertools
from unittest import mock

from daemon.detection.policy.requests import comparison
from daemon.detection.policy.rules import RuleName

OF_REQUESTS = tuple(itertools.takewhile(lambda rule: rule is not RuleName.PODS, RuleName))
"""The other rules need pods, failed reads or a new leader, which the scoreboard lacks."""


@contextlib.contextmanager
def switched_off(rule):
    def without_rule(find):
        return lambda *arguments: [sign for sign in find(*arguments) if sign.rule != rule]

    finders = {name: without_rule(getattr(comparison, name)) for name in ("find_signs", "find_far_slower")}
    if rule == RuleName.SILENCE:
        # These conclude from a silence after its strike.
        finders |= dict.fromkeys(("describe_waits", "describe_lasting_silence"), lambda *_: "")
    with mock.patch.multiple(comparison, **finders):
        yield
