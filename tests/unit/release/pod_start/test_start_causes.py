"""Why a pod is not ready, and what the record stores about it."""

import pytest

from daemon.kubernetes.events import read_event
from daemon.model.event import Event
from daemon.model.pod_start import StartCause
from daemon.release.pod_start import policy
from daemon.util.redaction import DEFAULT_PATTERNS, Redactor, compile_patterns
from tests.support.builders.samples import after
from tests.support.builders.starting_pods import IMAGE, crashed, pod, running, waiting

REDACT = Redactor(compile_patterns(DEFAULT_PATTERNS)).redact
NO_CPU = "0/3 nodes are available: 3 Insufficient cpu. no new claims to deallocate, preemption: 0/3 nodes are available"
UNSCHEDULED = pod(conditions=[{"type": "PodScheduled", "reason": "Unschedulable", "message": NO_CPU}])
CREATING = pod(waiting("ContainerCreating"))
EVICTED = pod(phase="Failed", message="The node was low on resource: memory.")
PULL_ERROR = pod(waiting("ErrImagePull", f'failed to pull and unpack image "{IMAGE}": 403 Forbidden'))
NO_VOLUME = ("FailedMount", 'MountVolume.SetUp failed for volume "tls" : secret "tls" not found')
NO_KEY = "couldn't find key url in Secret shop/database"


def examine(*pods, events=(), refusal="", stored=None, at=10):
    finding = policy.find_cause(pods, refusal, after(at))
    if finding is not None and finding.needs_events:
        finding = policy.add_events(finding, [Event(after(0), *event) for event in events])
    return finding and policy.update(stored, finding, after(at), REDACT)


@pytest.mark.parametrize(
    ("document", "events", "ending"),
    [
        (PULL_ERROR, [], f"{IMAGE} of container app cannot be pulled (ImagePullBackOff): 403 Forbidden"),
        (pod(waiting("CreateContainerConfigError", 'secret "db" not found')), [], 'secret "db" not found'),
        (pod(waiting("CreateContainerConfigError", NO_KEY)), [], NO_KEY),
        (CREATING, [NO_VOLUME], 'secret "tls" not found'),
        (pod(crashed(3, message="the end of its log")), [], "container app crashes with exit code 3"),
        (pod(waiting("PodInitializing"), init=crashed(2)), [], "init container app crashes with exit code 2"),
        (pod(crashed(0, "Completed")), [], "ends with exit code 0"),
        (pod(crashed(137, "OOMKilled")), [], "runs out of memory (OOMKilled)"),
        (pod(crashed(128, "StartError", 'exec: "serv": not found')), [], 'exec: "serv": not found'),
        (
            pod(crashed(137)),
            [("Killing", "Container app failed startup probe, will be restarted")],
            "fails its startup probe, so the kubelet restarts it",
        ),
        (UNSCHEDULED, [], "3 Insufficient cpu"),
        (UNSCHEDULED, [("TriggeredScaleUp", ""), ("FailedScaleUp", "")], "3 Insufficient cpu"),
        (EVICTED, [], "low on resource: memory"),
    ],
)
def test_a_fault_is_named(document, events, ending):
    start = examine(document, events=events)
    assert start.is_fault
    assert start.detail.endswith(ending)


@pytest.mark.parametrize(
    ("document", "events", "ending"),
    [
        (CREATING, [NO_VOLUME, ("Pulling", "")], "are not created yet"),
        (CREATING, [("FailedAttachVolume", "Multi-Attach error")], "Multi-Attach error"),
        (UNSCHEDULED, [("Nominated", "")], "waits for a new node"),
        (pod(waiting("PodInitializing"), init=running()), [], "init container app still runs"),
        (pod(running()), [("Unhealthy", "Readiness probe failed: HTTP probe failed with statuscode: 404")], "404"),
        (pod(running()), [("Unhealthy", "Readiness probe failed: the output of a script")], "Readiness probe failed"),
        (pod(running(), init=crashed() | {"state": {"terminated": {"exitCode": 0}}}), [], "passed its probes"),
    ],
)
def test_a_slow_start_is_no_fault(document, events, ending):
    start = examine(document, events=events, at=500)
    assert not start.is_fault
    assert start.detail.endswith(ending)


def test_a_quota_needs_no_pod():
    start = examine(refusal='pods "podinfo-x" is forbidden: exceeded quota: compute')
    assert start.detail == "Kubernetes refuses to create a pod: exceeded quota: compute"


def test_the_pod_with_a_fault_explains_the_release_unless_it_was_replaced():
    assert examine(CREATING, pod(crashed(), name="podinfo-b")).pod == "podinfo-b"
    assert not examine(EVICTED, CREATING).is_fault


@pytest.mark.parametrize("run_seconds", [1, 40, 200])
def test_a_restarted_container_has_recovered_once_it_outlives_its_last_run(run_seconds):
    restarted = pod(crashed(after=run_seconds) | running())
    assert examine(restarted, at=run_seconds + 5).is_fault
    assert not examine(restarted, at=run_seconds + 20).is_fault


def test_a_container_without_probes_is_ready_between_its_crashes():
    restarted = pod(crashed() | running(ready=True), ready=True)
    assert examine(restarted, at=2).is_fault
    assert examine(restarted, at=20) is None


def test_the_record_changes_only_with_news():
    stored = examine(PULL_ERROR, stored=examine(CREATING, at=10), at=100)
    back_off = pod(waiting("ImagePullBackOff", f'Back-off pulling image "{IMAGE}"'))
    assert examine(back_off, stored=stored, at=210) == stored
    assert policy.update(stored, policy.Finding(StartCause.UNKNOWN, "unknown"), after(300), REDACT) == stored
    assert examine(back_off, stored=stored, at=220).is_lasting


def test_a_message_is_redacted_and_limited():
    message = "password=hunter2 \x1b[31m`ls`\n" + "word " * 5000
    detail = examine(pod(waiting("CreateContainerError", message))).detail
    assert len(detail) < 300
    assert not [part for part in ("hunter2", "\x1b", "`", "\n") if part in detail]


@pytest.mark.parametrize(
    ("path", "quote"), [("spec.containers{app}", "Startup probe failed"), ("spec.initContainers{linkerd-proxy}", "")]
)
def test_a_container_answers_only_for_its_own_probes(path, quote):
    fields = {"reason": "Unhealthy", "message": "Startup probe failed", "involvedObject": {"fieldPath": path}}
    event = read_event({"lastTimestamp": after(0).isoformat(), **fields})
    assert policy.add_events(policy.find_cause([pod(running())], "", after(10)), [event]).quote == quote
