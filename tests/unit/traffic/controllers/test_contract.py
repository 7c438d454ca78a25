"""What every controller must answer, for the objects that the real controllers wrote in `make test-controllers`."""

import dataclasses
import datetime
import re
from pathlib import Path
from types import SimpleNamespace

import pytest

from daemon.app.cluster_view import build_cluster_view, build_event_handlers
from daemon.app.dependencies import Dependencies
from daemon.kubernetes.adapters import ADAPTERS
from daemon.kubernetes.informer import Event
from daemon.kubernetes.transport.responses import ReceivedObject
from daemon.model.canary import CanaryRef
from daemon.model.snapshot_parts import AlertEvidence
from daemon.model.steps import AbortRollout, SetRouteToZero
from daemon.rollback.policy import evaluation, messages, rollback_plan
from daemon.rollback.policy.active_rollback import ActiveRollback, State
from daemon.rollback.reconcile_state import ReconcileState
from daemon.settings import Settings
from daemon.traffic.controllers.kinds import CONTROLLERS, controller_of
from tests.support.builders import samples
from tests.support.cluster import controller_recordings

REF = CanaryRef("shop", "cart")
SETTINGS = Settings()
UNREAD = ("smi", "two-routers", "replicas", "blue-green", "degraded")
"""Recordings with a path that is no route object of Pullback."""


def recordings(scenario):
    names = sorted(path.stem for path in controller_recordings.FOLDER.glob(f"{scenario}-*.jsonl"))
    assert names, scenario
    return pytest.mark.parametrize("name", names)


class Replay:
    """A daemon's view of a recording up to a mark. After a ``restart``, it has only the last version of each object."""

    def __init__(self, name, mark, *, restart=False, without=()):
        self.view = build_cluster_view(SETTINGS, SimpleNamespace(), Dependencies(clock=self))
        self._handlers = {resources[0].kind: handle for resources, handle in build_event_handlers(self.view)}
        lines = list(controller_recordings.read(name))
        end = next(index for index, line in enumerate(lines) if line.get("mark") == mark)
        changes = [line for line in lines[:end] if "object" in line and line["document"]["kind"] not in without]
        for version, line in enumerate({one["object"]: one for one in changes}.values() if restart else changes, 1):
            self.at = (lines[end] if restart else line)["at"]
            self._receive(line, str(version))
        self.at, self.percent = lines[end]["at"], lines[end]["percent"]
        assert not self.view.unreadable.all()
        self.snapshot = self.view.snapshots.observe(REF)
        self.canary = self.snapshot.canary

    def now(self):
        return self.at

    def decide(self, firing_since=None):
        alert = dataclasses.replace(samples.alert(), starts_at=firing_since or self.at)
        return evaluation.evaluate_alert(
            self.snapshot, alert, samples.ROLLBACK, SETTINGS.label_names, evidence=AlertEvidence()
        ).reason

    def begin_rollback(self, seconds_ago=0):
        state, at = ReconcileState(REF), self.at - datetime.timedelta(seconds=seconds_ago)
        fields = {"canary": REF, "revision": self.canary.revision, "received_at": at, "decided_at": at}
        state.begin(ActiveRollback(dataclasses.replace(samples.request(), **fields), State.ZEROING, is_recorded=True))
        return state

    def writes(self, seconds_ago=0):
        snapshot = self.view.snapshots.build(REF, self.begin_rollback(seconds_ago))
        plan = rollback_plan.plan_rollback(snapshot, evaluation.evaluate_active(snapshot))
        return [type(step) for step in plan.steps if isinstance(step, AbortRollout | SetRouteToZero)]

    def _receive(self, line, version):
        document = line["document"] | {"metadata": line["document"]["metadata"] | {"resourceVersion": version}}
        event = Event.DELETED if line["patch"] is None else Event.UPDATED
        self._handlers[document["kind"]](event, ReceivedObject("shop", document["metadata"]["name"], version, document))


def test_every_controller_has_an_adapter_and_recordings():
    names = [path.stem for path in controller_recordings.FOLDER.glob("rollback-*-istio.jsonl")]
    assert {Replay(name, "released").canary.controller for name in names} == CONTROLLERS.keys() == ADAPTERS.keys()


def test_no_other_module_asks_which_controller_a_canary_has():
    daemon = Path(__file__).parents[4] / "daemon"
    branch = re.compile(r"(is|is not|==|!=|case) Controller\.[A-Z]")
    assert [path.name for path in daemon.rglob("*.py") if branch.search(path.read_text("utf-8"))] == ["canary.py"]


@recordings("rollback")
@pytest.mark.parametrize("options", [{}, {"restart": True}, {"without": ["ReplicaSet"]}], ids=str)
def test_a_release_has_its_real_weight_and_an_alert_rolls_it_back(name, options):
    replay = Replay(name, "released", **options)
    assert replay.view.snapshots.weight(replay.canary) == replay.percent > 0
    assert not replay.snapshot.receives_no_traffic
    assert not controller_of(replay.canary).has_failed(replay.canary)
    assert replay.snapshot.routes_known is not name.endswith(UNREAD)
    assert replay.decide() == "alert-fires"
    assert replay.decide(replay.at - datetime.timedelta(minutes=5)) == "alert-older-than-revision"


@recordings("rollback")
def test_an_abort_comes_before_the_route_write(name):
    writes_route = name.endswith("two-routers") or not name.endswith((*UNREAD, "dynamic-scale"))
    routes = 2 if "alb" in name else int(writes_route)
    assert Replay(name, "released").writes() == [AbortRollout] * ("argo" in name) + [SetRouteToZero] * routes


@recordings("rollback")
def test_nothing_is_left_to_do_after_the_rollback(name):
    replay = Replay(name, "rolled back")
    assert replay.view.snapshots.weight(replay.canary) == replay.percent == 0
    assert replay.snapshot.receives_no_traffic
    assert controller_of(replay.canary).has_failed(replay.canary) is replay.canary.has_controller
    assert (replay.decide(), replay.writes()) == ("no-active-canary", [])


@pytest.mark.parametrize("name", ["rollback-argo-istio", "rollback-argo-nginx", "rollback-flagger-istio"])
def test_a_route_that_is_not_found_is_not_at_zero(name):
    replay = Replay(name, "released", without=["VirtualService", "Ingress"])
    assert not replay.snapshot.receives_no_traffic
    assert replay.view.snapshots.weight(replay.canary) == replay.percent


@pytest.mark.parametrize(
    ("name", "changes", "ready", "expected"),
    [
        ("argo-smi", {"abort_requested": True}, 3, "replicaProgressThreshold"),
        ("argo-smi", {"abort_requested": True}, 4, "No command"),
        ("argo-smi", {"abort_requested": True, "dynamic_stable_scale": True}, 3, "No command"),
        ("flagger-smi", {}, 2, "failedChecks"),
        ("flagger-smi", {"is_told_to_fail": True}, 2, "No command"),
    ],
)
def test_an_unread_path_gets_a_command_or_the_statement_that_none_exists(name, changes, ready, expected):
    replay = Replay(f"rollback-{name}", "released")
    stable = dataclasses.replace(replay.snapshot.stable_workload, ready_replicas=ready)
    canary = dataclasses.replace(replay.canary, own_stable_workload=stable, **changes)
    unread = replay.snapshot.traffic.unread_paths

    (text,) = filter(None, (*messages.stop_commands(canary, unread), messages.describe_missing_command(canary, unread)))

    assert expected in text
    assert not messages.stop_commands(canary, "")
    assert not messages.describe_missing_command(canary, "")


@recordings("empty-stable")
def test_no_traffic_moves_to_a_stable_version_without_ready_pods(name):
    replay = Replay(name, "stable is down")
    starts_stable_pods = name.endswith(("dynamic-scale", "replicas"))
    assert replay.decide() == "stable-not-ready"
    assert replay.writes() == replay.writes(seconds_ago=600) == [AbortRollout] * starts_stable_pods


@pytest.mark.parametrize("without", [(), ("ReplicaSet",)])
def test_stable_pods_that_are_starting_get_no_traffic(without):
    replay = Replay("empty-stable-argo-dynamic-scale", "stable starts", without=without)
    assert SetRouteToZero not in replay.writes(seconds_ago=60)


def test_a_large_enough_stable_version_gets_the_traffic_if_argo_rollouts_does_not_react():
    assert SetRouteToZero in Replay("rollback-argo-dynamic-scale", "released").writes(seconds_ago=16)


@recordings("replicas")
@pytest.mark.parametrize("restart", [False, True])
def test_a_change_of_replicas_begins_no_revision(name, restart):
    assert Replay(name, "scaled", restart=restart).decide(Replay(name, "released").at) == "alert-fires"


@recordings("promotion-[af]*")
@pytest.mark.parametrize("restart", [False, True])
def test_the_bake_time_begins_with_the_promotion(name, restart):
    replay = Replay(name, "promoted", restart=restart)
    assert replay.snapshot.promotion.at >= Replay(name, "released").at.replace(microsecond=0)
    assert replay.decide() == "alert-after-promotion"


def test_building_a_snapshot_changes_no_state():
    replay = Replay("rollback-argo-istio", "rolled back")
    state = replay.begin_rollback()
    assert replay.view.snapshots.build(REF, state).zero.since == replay.at
    assert state == replay.begin_rollback()
