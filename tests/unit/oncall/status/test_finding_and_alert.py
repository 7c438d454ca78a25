"""What ``why`` says about one cause alone, it also says beside another cause."""

import pytest

from daemon.model.canary import AlertPause, CanaryRef
from daemon.model.cause import Cause
from daemon.model.hold import Hold
from daemon.model.release_memory import Outage, OutagePhase, ReleaseMemory
from daemon.model.revision import MissedAlert
from daemon.model.verdict import CanaryVerdict, Strike, VerdictState
from tests.support.builders.samples import REF, after
from tests.support.messages.scene import NOW, Scene

SEEN = "7 of 101 requests failed"
HOLD = Hold("rev2", NOW, SEEN)


def outage(seconds, phase=OutagePhase.HELD, state=VerdictState.SUSPECT):
    found = Outage(phase, SEEN, excess=463, since=after(1000 - seconds), harmed_at=NOW, changed_at=NOW)
    return CanaryVerdict(state, SEEN, memory=ReleaseMemory(outage=found, raised_at=(after(600),)))


FINDINGS = {
    "suspicion": {"verdict": CanaryVerdict(VerdictState.SUSPECT, SEEN), "hold": HOLD},
    "strike": {
        "verdict": CanaryVerdict(VerdictState.SUSPECT, SEEN, is_struck=True, strikes=(Strike(NOW, SEEN, 10),)),
        "hold": Hold("rev2", NOW, SEEN, cause=Cause.STRIKE),
        "weight": 0,
    },
    "failing": {"verdict": CanaryVerdict(VerdictState.FAILING, SEEN)},
    "young outage": {"verdict": outage(40), "hold": HOLD},
    "lasting outage": {"verdict": outage(120), "hold": HOLD},
    "only stable": {"verdict": outage(120, OutagePhase.ONLY_STABLE, VerdictState.HEALTHY)},
}
MISSED = MissedAlert("a1", NOW, "CanaryVague", "ambiguous", "two fit", (REF, CanaryRef("shop", "search")), NOW)
OTHERS = {
    "CanaryLatency": {"alert_pauses": (AlertPause("a3", after(950), "rev2", "CanaryLatency", "", NOW),)},
    "CanaryVague": {"record": {"missed_alerts": (MISSED,)}},
}
"""By the word that names each of them."""


def read_why(fields):
    scene = Scene(hold_webhook_types=frozenset({"confirm-traffic-increase"}), **fields)
    return scene.read_status()["canaries"][0]["health"]["why"]


def test_each_cause_is_named_alone():
    assert all(SEEN in read_why(fields) for fields in FINDINGS.values())
    assert all(word in read_why(fields) for word, fields in OTHERS.items())


@pytest.mark.parametrize("other", OTHERS)
@pytest.mark.parametrize("finding", FINDINGS)
def test_one_cause_hides_no_other(finding, other):
    why = read_why(FINDINGS[finding] | OTHERS[other])
    assert SEEN in why
    assert other in why
