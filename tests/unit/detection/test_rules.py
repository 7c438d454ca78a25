"""Each rule about requests has a name, a row in the manual, and a release that ends worse without it."""

import dataclasses
import math
import re

import pytest

from daemon.detection import policy
from daemon.detection.policy.rules import RuleName
from tests.bench.scoreboard import rules
from tests.bench.scoreboard.models import fault
from tests.bench.scoreboard.simulation import RESET, Service, Simulation
from tests.support.docs.documents import DOCS

SHOP = Service("shop", 25, 0.04, 0.003, (20, 50), 20, timeout=5, takes_turns=True)


def shop(**changes):
    return dataclasses.replace(SHOP, **changes)


def hang(share=1.0, **where):
    return fault("hang", share, seconds=lambda _: math.inf, **where)


def on_rare_endpoint(_simulation, _at, _pod, endpoint):
    return endpoint == 3


RELEASES = {
    RuleName.FAILURES: (shop(errors=0.05), fault("endpoint", status=500, where=on_rare_endpoint)),
    RuleName.RARE_FAILURES: (shop(rate=200, errors=0.0005, step=60), fault("rare", 0.013, 500)),
    RuleName.CLIENTS_GIVE_UP: (shop(step=12, timeout=1), hang(0.3)),
    RuleName.DENIALS: (SHOP, fault("denied", 0.2, 403)),
    RuleName.REFUSALS: (SHOP, fault("invalid", status=422)),
    RuleName.ONLY_429: (shop(rate=50), fault("throttled", status=429)),
    RuleName.LATE_ANSWERS: (shop(timeout=30, step=40), fault("tail", 0.06, seconds=lambda usual: usual + 4)),
    RuleName.EXTREMELY_SLOW: (shop(step=60), fault("slow", seconds=lambda usual: usual + 1.5)),
    RuleName.FAR_SLOWER: (SHOP, fault("slow", seconds=lambda usual: usual + 0.7)),
    RuleName.UNANSWERED_ENDPOINT: (
        shop(step=60, errors=0.03, rate=15),
        fault("closed", status=RESET, where=on_rare_endpoint),
    ),
    RuleName.SILENCE: (shop(source="sidecar", timeout=600), hang()),
    RuleName.STUCK_REQUESTS: (shop(source="application", counts_waiting=True, step=40), hang(0.7)),
    RuleName.SLOWER: (SHOP, fault("slow", seconds=lambda usual: usual + 0.7)),
    RuleName.FEW_ANSWERS: (shop(rate=50, timeout=60), hang(0.6)),
}
"""A rule that only holds is needed if the hold gives another rule the time for its proof."""


@pytest.mark.parametrize("rule", rules.OF_REQUESTS)
def test_a_release_ends_worse_without_the_rule(rule):
    service, event = RELEASES[rule]
    found = Simulation(service, event, seed=0).release(can_cut=True)
    with rules.switched_off(rule):
        without = Simulation(service, event, seed=0).release(can_cut=True)

    assert (found.end, rule in found.rules, rule in without.rules) == ("rolled back", True, False)
    assert without.end == "promoted" or without.harmed > 2 * found.harmed


def test_the_manual_and_the_first_page_of_the_policy_list_each_rule():
    manual = (DOCS / "reference/thresholds.md").read_text("utf-8")
    of_requests = manual.partition("## Requests")[2].partition("\n## ")[0]
    assert re.findall(r"^\| `([\w-]+)` \|", of_requests, re.MULTILINE) == list(rules.OF_REQUESTS)
    assert [rule for rule in RuleName if f"`{rule}`" not in manual or f"\n{rule} " not in policy.__doc__] == []
