"""Switches one rule of the detection off. The daemon has no such setting, so this removes the signs of that rule."""

import contextlib
import itertools
import sys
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
    originals = {name: getattr(comparison, name) for name in finders}
    with contextlib.ExitStack() as patches:
        # Each module that has imported such a function has its own name for it.
        for module in [module for name, module in sys.modules.items() if name.startswith("daemon.detection.")]:
            for name in finders:
                if getattr(module, name, None) is originals[name]:
                    patches.enter_context(mock.patch.object(module, name, finders[name]))
        yield
