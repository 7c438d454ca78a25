"""With ``resizePolicy: RestartContainer``, the kubelet restarts a container to give it new memory."""

import pytest

from daemon.detection.clients.pod_client import read_pod
from daemon.detection.policy.pods.states import PodHistory, judge_pods, observe_alone
from daemon.util.parsing.formats import format_time
from tests.support.builders import samples
from tests.support.traffic.dying_release import Death, DyingRelease

RESIZED_AT = 12


class _ResizedRelease(DyingRelease):
    def _describe(self, name):
        if name != "canary":
            return super()._describe(name)
        is_resized = self.now >= RESIZED_AT
        resources = {"requests": {"memory": "512Mi" if is_resized else "256Mi"}}
        policy = [{"resourceName": "memory", "restartPolicy": "RestartContainer"}]
        end = {"reason": "Completed", "exitCode": 0, "finishedAt": format_time(samples.after(RESIZED_AT))}
        state = {"name": "app", "resources": resources, "restartCount": int(is_resized)}
        document = {
            "metadata": {"name": name, "generation": 1 + is_resized},
            "spec": {"containers": [{"name": "app", "resources": resources, "resizePolicy": policy}]},
            "status": {
                "phase": "Running",
                "podIP": "127.0.0.1",
                "containerStatuses": [state | ({"lastState": {"terminated": end}} if is_resized else {})],
                "conditions": [{"type": "Ready", "status": str(not RESIZED_AT <= self.now < RESIZED_AT + 4)}],
            },
        }
        return read_pod(document, port=0, path="/metrics", scraped=None)


def test_a_restart_for_a_resize_is_no_crash():
    release = _ResizedRelease(Death(RESIZED_AT, 0, "Completed"), has_pod_metrics=False)
    assert not release.has_failed_for_crash, release.verdict.evidence


def _pod(memory, restarts=0, *, ready=True, down=False, reason="Error", policy="RestartContainer", conditions=()):
    resize = [{"resourceName": "memory", "restartPolicy": policy}]
    end = {"terminated": {"reason": reason, "exitCode": 143}}
    state = {"restartCount": restarts, "state": end if down else {}, "lastState": end if restarts else {}}
    return read_pod({
        "metadata": {"name": "canary"},
        "spec": {"containers": [{"name": "app", "resources": {"limits": {"memory": memory}}, "resizePolicy": resize}]},
        "status": {
            "phase": "Running",
            "podIP": "127.0.0.1",
            "containerStatuses": [state],
            "conditions": [{"type": "Ready", "status": str(ready)}, *conditions],
        },
    }, port=0, path="/metrics", scraped=None)  # fmt: skip


def _list_evidence(*states):
    """Each state lasts 20 seconds."""
    history, evidence = PodHistory(), []
    for number, pod in enumerate((_pod("1Gi"), *states)):
        history = history.add(observe_alone([pod]), 20.0 * number, has_traffic=True)
        verdict = judge_pods(history, 20.0 * number)
        evidence.append(verdict.evidence if verdict else "")
    return evidence


_IN_PROGRESS = [{"type": "PodResizeInProgress", "status": "True"}]


@pytest.mark.parametrize(
    "states",
    [
        [_pod("2Gi", 1), _pod("3Gi", 2), _pod("1Gi", 3)],
        [_pod("2Gi"), _pod("2Gi"), _pod("2Gi", ready=False, down=True), _pod("2Gi", 1)],
        [*[_pod("2Gi", ready=False, conditions=_IN_PROGRESS)] * 3, _pod("2Gi", 1)],
        [_pod("2Gi", ready=False), *[_pod("2Gi", 1, ready=False)] * 4, _pod("2Gi", 1)],
    ],
    ids=["three times", "deferred", "slow shutdown", "slow start"],
)
def test_a_resize_leaves_no_suspicion(states):
    evidence = _list_evidence(*states)
    assert set(evidence) <= {"", "no pod of the canary is ready"}
    assert not evidence[-1]


@pytest.mark.parametrize(
    "states",
    [
        [_pod("1Gi", 1)],
        [_pod("2Gi", 1), _pod("2Gi", 2)],
        [_pod("2Gi", 2)],
        [_pod("2Gi", 1, reason="OOMKilled")],
        [_pod("2Gi", 1, policy="NotRequired")],
    ],
    ids=["same size", "later", "twice", "memory", "no restart needed"],
)
def test_a_resize_hides_no_crash(states):
    assert "crashes of containers: 1" in _list_evidence(*states)[-1]
