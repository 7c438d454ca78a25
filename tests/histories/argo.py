"""A model of Argo Rollouts with Istio. Its objects and statuses come from a recording of the real controller.

It restores the weight of its step at once, accepts an abort, and keeps the pods of an aborted revision for 30 seconds.
With ``spec.paused``, it scales nothing and starts no revision. It can be down, and it can miss an event. After its
pause step, it starts the other pods for some seconds, and then promotes the revision. A pod that is younger than
``spec.minReadySeconds`` gets no weight, and completes no step.
"""

import datetime
import functools
import json
import re

from tests.histories.clocks import WrongClock
from tests.support.cluster import controller_recordings

ROLLOUTS, REPLICA_SETS = "rollouts.argoproj.io", "replicasets.apps"
ROUTES = "virtualservices.networking.istio.io"
NAME, WEIGHT, MANAGER = "cart", 25, "rollouts-controller"
_SCALE_DOWN_SECONDS, _STEP_SECONDS = 30, 20


@functools.cache
def _recorded(mark, router):
    objects = controller_recordings.objects_at(
        f"{'promotion' if mark == 'promoted' else 'rollback'}-argo-{router}", mark
    )
    status = objects[f"Rollout/{NAME}"]["status"]
    text = json.dumps(objects).replace(status["currentPodHash"], "hash-v2").replace(status["stableRS"], "hash-v1")
    return text.replace('"shop"', '"NAMESPACE"')


def recorded(mark, key, namespace, version="v2", stable="v1", *, router="istio"):
    """The object of the recording, with these versions in the place of the new and the stable one."""
    text = re.sub(r"(?<=[-:])v[12]", lambda found: version if found[0] == "v2" else stable, _recorded(mark, router))
    document = json.loads(text.replace("NAMESPACE", namespace))[key]
    kept = ("name", "namespace", "labels", "ownerReferences")
    return document | {"metadata": {name: value for name, value in document["metadata"].items() if name in kept}}


class ArgoRollouts:
    """Manages the Rollout of one namespace."""

    def __init__(self, loop, api, namespace, never_ready):
        self._never_ready, self._clock = never_ready, WrongClock(loop, f"argo {namespace}")
        self._loop, self._api, self._namespace = loop, api, namespace
        self._version, self._is_ready, self._aborted_at, self._is_queued = "", False, None, False
        self._released_at, self._complete_at = None, 0.0
        self.ready_at = 0.0
        self.down_until, self.stable = 0.0, "v1"

    def install(self):
        """Creates the Rollout with its stable pods. The first release starts with the next pass."""
        rollout = recorded("released", f"Rollout/{NAME}", self._namespace)
        del rollout["status"]
        self._uid = self._api.create(rollout, manager="pipeline")["metadata"]["uid"]
        self._create_replica_set("v1", ready=True)

    def served_version(self):
        pods = self._api.read(REPLICA_SETS, f"{NAME}-hash-{self._version}", self._namespace) or {}
        return self._version if pods.get("status", {}).get("readyReplicas") else None

    def notice_change(self):
        if not self._is_queued:
            self._is_queued = True
            delay = max(0, self.down_until - self._loop.time()) + self._loop.random.uniform(0.01, 0.25)
            self._loop.call_later(delay, self._reconcile)

    def _reconcile(self):
        self._is_queued = False
        rollout = self._api.read(ROLLOUTS, NAME, self._namespace)
        version = rollout["spec"]["template"]["spec"]["containers"][0]["image"].rpartition(":")[2]
        is_paused, status = rollout["spec"].get("paused"), rollout.get("status", {})
        if version != self._version:
            if not is_paused:
                self._start(version, status)
        elif status.get("abort"):
            if self._aborted_at is None and self._loop.random.random() < 0.1:
                return  # the abort has arrived during a pass
            self._abort(status, is_paused)
        elif version == self.stable:
            self._set_weight(0)
        else:
            is_available = self._is_ready and self._has_waited(rollout["spec"].get("minReadySeconds", 0))
            self._set_weight(WEIGHT if is_available else 0)
            if not is_paused:
                self._scale_stable(rollout["spec"]["replicas"])
            if is_available and not is_paused:
                self._follow_steps(rollout["spec"]["strategy"]["canary"]["steps"][1]["pause"].get("duration"), status)

    def set_clock_forward(self, seconds):
        """Its clock is right again after half a minute."""
        self._move_clock(seconds)
        self._loop.call_later(30, self._move_clock, -seconds)

    def _move_clock(self, seconds):
        self._clock.error += datetime.timedelta(seconds=seconds)
        self.notice_change()

    def _has_waited(self, seconds):
        left = self.ready_at + seconds - self._loop.time()
        if left > 0:
            self._loop.call_later(left + 0.01, self.notice_change)
        return left <= 0

    def limit_pause(self):
        """Until then, the pause waits for a person."""
        patch = [{"op": "add", "path": "/spec/strategy/canary/steps/1/pause/duration", "value": _STEP_SECONDS}]
        self._api.patch(ROLLOUTS, NAME, self._namespace, patch, manager="pipeline")

    def _scale_stable(self, replicas):
        if self._api.read(REPLICA_SETS, f"{NAME}-hash-{self.stable}", self._namespace)["spec"]["replicas"] != replicas:
            self._set_pods(self.stable, replicas)

    def _follow_steps(self, duration, status):
        index, conditions = status["currentStepIndex"], status.get("pauseConditions")
        if index == 0:
            self._set_step(1, [{"reason": "CanaryPauseStep", "startTime": self._timestamp()}])
        elif index == 1 and not (conditions and self._waits(conditions[0]["startTime"], duration)):
            self._set_step(2, None)
            self._complete_at = self._loop.time() + self._loop.random.uniform(3, 6)
            self._loop.call_at(self._complete_at, self.notice_change)
        elif index == 2 and self._loop.time() >= self._complete_at:
            self._promote(status)

    def _waits(self, start, duration):
        if duration is None:
            return True
        left = (datetime.datetime.fromisoformat(start) - self._clock.now()).total_seconds() + duration
        if 0 < left < 3600:
            self._loop.call_later(left, self.notice_change)
        return left > 0

    def _set_step(self, index, conditions):
        status = {"currentStepIndex": index, "controllerPause": bool(conditions), "pauseConditions": conditions}
        status["conditions"] = self._stamp(self._api.read(ROLLOUTS, NAME, self._namespace)["status"]["conditions"])
        self._api.patch(ROLLOUTS, NAME, self._namespace, {"status": status}, subresource="status", manager=MANAGER)

    def _stamp(self, conditions):
        """The condition ``Progressing`` has the time of the last progress."""
        now = {"lastUpdateTime": self._timestamp()}
        return [one | now if one["type"] == "Progressing" else one for one in conditions]

    def _promote(self, status):
        earlier, self.stable, self._released_at = self.stable, self._version, self._timestamp()
        self._set_pods(self._version, 4)
        self._write_status("promoted", status)
        self._set_weight(0)
        self._set_pods(earlier, 0)
        self._released_at = None

    def _timestamp(self):
        return self._clock.now().strftime("%Y-%m-%dT%H:%M:%SZ")

    def _start(self, version, status):
        self._set_weight(0)
        if self._version not in {"", self.stable}:
            self._set_pods(self._version, 0)
        self._version, self._is_ready, self._aborted_at = version, False, None
        self._released_at = self._released_at or self._timestamp()
        if self._api.read(REPLICA_SETS, f"{NAME}-hash-{version}", self._namespace) is None:
            self._create_replica_set(version, ready=False)
        else:
            reused = {"metadata": {"annotations": {"rollout.argoproj.io/revision-history": "1"}}}
            self._api.patch(REPLICA_SETS, f"{NAME}-hash-{version}", self._namespace, reused, manager=MANAGER)
        self._write_status("released", status)
        self._loop.call_later(self._loop.random.uniform(2, 6), self._finish_start, version)

    def _finish_start(self, version):
        if version == self._version and self._aborted_at is None and version not in self._never_ready:
            self._set_pods(version, 1)
            self._is_ready, self.ready_at = True, self._loop.time()

    def _abort(self, status, is_paused):
        self._set_weight(0)
        if self._aborted_at is None:
            self._aborted_at = self._loop.time()
            self._write_status("rolled back", status)
            self._loop.call_later(_SCALE_DOWN_SECONDS, self.notice_change)
        elif not is_paused and self._loop.time() >= self._aborted_at + _SCALE_DOWN_SECONDS:
            self._set_pods(self._version, 0)

    def _write_status(self, mark, before):
        status = recorded(mark, f"Rollout/{NAME}", self._namespace, self._version, self.stable)["status"]
        for condition in status["conditions"]:
            condition["lastTransitionTime"] = condition["lastUpdateTime"] = self._released_at
        status["conditions"] = self._stamp(status["conditions"])
        if mark == "released":
            status |= {"currentStepIndex": 0, "controllerPause": None, "pauseConditions": None}
        patch = {"status": dict.fromkeys(before) | status}
        self._api.patch(ROLLOUTS, NAME, self._namespace, patch, subresource="status", manager=MANAGER)

    def _create_replica_set(self, version, *, ready):
        versions = ("v2", version) if ready else (version, "stable")
        document = recorded("released", f"ReplicaSet/{NAME}-hash-{version}", self._namespace, *versions)
        document["metadata"]["ownerReferences"][0]["uid"] = self._uid
        document["status"] = document["status"] if ready else {"replicas": 1}
        self._api.create(document, manager=MANAGER)

    def _set_pods(self, version, count):
        name, status = f"{NAME}-hash-{version}", {"replicas": count, "readyReplicas": count, "availableReplicas": count}
        self._api.patch(REPLICA_SETS, name, self._namespace, {"spec": {"replicas": count}}, manager=MANAGER)
        self._api.patch(REPLICA_SETS, name, self._namespace, {"status": status}, subresource="status", manager=MANAGER)

    def _set_weight(self, weight):
        stable, canary = self._api.read(ROUTES, NAME, self._namespace)["spec"]["http"][-1]["route"]
        if (stable.get("weight", 0), canary.get("weight", 0)) != (100 - weight, weight):
            self._api.patch(ROUTES, NAME, self._namespace, weight_patch(0, weight), manager=MANAGER)


def weight_patch(rule, weight):
    path = f"/spec/http/{rule}/route/{{}}/weight"
    return [{"op": "add", "path": path.format(side), "value": one} for side, one in enumerate((100 - weight, weight))]
