"""A controller that takes no step has a cause in the status, and one that is on time has none."""

import pytest

from daemon.kubernetes.flagger.canary import build_webhooks, read_canary
from daemon.model.analysis import TeamWebhook
from daemon.model.canary import CanaryPhase
from daemon.model.notice import ChannelStyle
from daemon.model.revision import EntryKind, GateRecord, TimelineEntry
from tests.support.builders import objects
from tests.support.builders.samples import after
from tests.support.messages.scene import NOW, Scene

UNREADY = {"pending_rollout": "2 of 3 pods are available"}
GATES = {
    CanaryPhase.WAITING: "confirm-rollout",
    CanaryPhase.PROGRESSING: "confirm-traffic-increase",
    CanaryPhase.WAITING_PROMOTION: "confirm-promotion",
}


def ago(seconds):
    return after(1000 - seconds)


def read_causes(scene):
    return {cause["name"]: cause["text"] for cause in scene.read_status()["canaries"][0]["health"]["causes"]}


@pytest.mark.parametrize("phase", [*GATES, CanaryPhase.PROMOTING, CanaryPhase.FINALISING])
@pytest.mark.parametrize(("interval", "patience"), [("10s", 60), ("", 120), ("45s", 90), ("5m", 600)])
def test_flagger_has_two_intervals_for_a_step(phase, interval, patience):
    fields = {"analysis_interval": interval, "hold_webhook_types": frozenset({"confirm-promotion"})}
    assert read_causes(Scene("", phase, stepped_at=ago(patience), **fields)) == {}
    causes = read_causes(Scene("", phase, stepped_at=ago(patience + 1), **fields))
    assert "The cause is unknown" in causes["standstill"]


@pytest.mark.parametrize(
    "excuse",
    [
        {"workload": {"settled_at": ago(30)}},
        {"workload": {"has_status": True, **UNREADY}},
        {"phase": CanaryPhase.PROMOTING, "stable": UNREADY},
        {"phase": CanaryPhase.PROMOTING, "stable": {"settled_at": ago(30)}},
        {"team_webhooks": (TeamWebhook("acceptance", "pre-rollout", 600),)},
        {"paused": True},
        {"suspended": True},
    ],
)
def test_slow_pods_a_long_test_and_a_pause_are_no_standstill(excuse):
    scene = Scene("standstills", stepped_at=ago(500), **excuse)
    assert "standstill" not in read_causes(scene)
    assert scene.list_notices(ChannelStyle.CHAT) == []


@pytest.mark.parametrize(("seconds_since_call", "stands_still"), [(20, False), (400, True)])
def test_a_soak_time_explains_the_wait_only_while_flagger_asks(seconds_since_call, stands_still):
    record = {
        "gates": (GateRecord("confirm-traffic-increase", False, "soaking", "", ago(490)),),
        "timeline": (TimelineEntry(ago(seconds_since_call), EntryKind.HOOK, "", ""),),
    }
    scene = Scene(stepped_at=ago(500), record=record, stable=UNREADY)
    assert ("standstill" in read_causes(scene)) is stands_still


@pytest.mark.parametrize("phase", GATES)
def test_the_gate_of_a_team_is_named_and_tells_no_chat(phase):
    webhooks = tuple(TeamWebhook(f"our-{gate}", gate, 10) for gate in GATES.values())
    scene = Scene("standstills", phase, stepped_at=ago(500), team_webhooks=webhooks)
    assert f"the webhook our-{GATES[phase]}, which" in read_causes(scene)["standstill"]
    assert scene.list_notices(ChannelStyle.CHAT) == []


@pytest.mark.parametrize("phase", [CanaryPhase.SUCCEEDED, CanaryPhase.FAILED])
@pytest.mark.parametrize(("template", "age", "is_due"), [("t3", 200, True), ("t3", 100, False), ("t2", 200, False)])
def test_only_another_pod_template_needs_a_release(phase, template, age, is_due):
    scene = Scene("", phase, workload={"template_hash": template, "template_changed_at": ago(age)})
    assert ("has not begun" in read_causes(scene).get("standstill", "")) is is_due


def test_the_stable_template_needs_no_release_after_a_failure():
    undone = {"template_hash": "t1", "template_changed_at": ago(200)}
    assert read_causes(Scene("", CanaryPhase.FAILED, revision="rev1", workload=undone)) == {}


def test_a_fix_that_flagger_has_passed_over_has_not_failed():
    fix = {"template_hash": "t3", "template_changed_at": ago(200)}
    causes = read_causes(Scene("", CanaryPhase.FAILED, revision="rev3", workload=fix))
    assert list(causes) == ["standstill"]
    assert "tries each deployment only once" in causes["standstill"]
    just_deployed = fix | {"template_changed_at": ago(20)}
    assert read_causes(Scene("", CanaryPhase.FAILED, revision="rev3", workload=just_deployed)) == {}


def test_a_suspension_explains_a_release_that_does_not_begin():
    deployed = {"template_hash": "t3", "template_changed_at": ago(200)}
    assert list(read_causes(Scene("", CanaryPhase.SUCCEEDED, suspended=True, workload=deployed))) == ["suspension"]


@pytest.mark.parametrize(("phase", "stepped_at"), [("Progressing", NOW), ("WaitingPromotion", ago(500))])
def test_the_canary_object_has_the_last_step_and_the_webhooks_of_the_team(phase, stepped_at):
    document = objects.canary("shop")
    document["status"] = objects.canary_status(phase, began=ago(500).isoformat())
    document["status"]["lastTransitionTime"] = NOW.isoformat()
    document["spec"]["analysis"]["webhooks"] = [
        *build_webhooks("http://pullback.pullback", "shop", "password"),
        {"name": "load", "url": "http://tester/"},
        {"name": "smoke", "type": "pre-rollout", "url": "http://tester/", "timeout": "3m", "retries": 1},
    ]
    canary = read_canary(document)
    assert canary.stepped_at == stepped_at
    assert canary.team_webhooks == (("load", "rollout", 10), ("smoke", "pre-rollout", 360))


@pytest.mark.parametrize(("seconds_since_opening", "stands_still"), [(1, False), (50, False), (300, True)])
def test_after_a_strike_flagger_has_its_time_for_the_next_step(seconds_since_opening, stands_still):
    record = {
        "gates": (GateRecord("confirm-traffic-increase", True, "open", "", ago(seconds_since_opening)),),
        "timeline": (TimelineEntry(ago(1), EntryKind.HOOK, "", ""),),
    }
    scene = Scene(stepped_at=ago(500), record=record, hold_webhook_types=frozenset({"confirm-promotion"}))
    assert ("standstill" in read_causes(scene)) is stands_still
    record = {"timeline": (TimelineEntry(ago(seconds_since_opening), EntryKind.CHECK, "end of hold", ""),)}
    scene = Scene(stepped_at=ago(500), record=record, hold_webhook_types=frozenset({"confirm-promotion"}))
    assert ("standstill" in read_causes(scene)) is stands_still
