"""Decides from the status and the Events of a pod why it is not ready, and what the record stores about that.

The output of a container never becomes part of a finding, because findings go to chats. That includes its termination
message, which can be the end of its log, and the output of a probe's command.
"""

import dataclasses
import datetime
import re
from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple

from daemon.model.event import Event
from daemon.model.pod_start import PodStart, StartCause
from daemon.util.parsing import formats
from daemon.util.parsing.json_types import Json
from daemon.util.parsing.lenient import at, mapping, sequence, text
from daemon.util.parsing.text import quote_line

_LASTING = datetime.timedelta(minutes=2)
_SURVIVAL = datetime.timedelta(seconds=15)
"""A container that has crashed has recovered once it has run this long. Without a readiness probe, it is also ready
between its crashes."""
_MAX_CLAUSE_LENGTH = 400
_MAX_QUOTE_LENGTH = 240
_MAX_MESSAGE_LENGTH = 4096

_PULL_REASONS = frozenset({"ErrImagePull", "ImagePullBackOff"})
_IMAGE_REASONS = _PULL_REASONS | {
    "InvalidImageName",
    "ErrImageNeverPull",
    "ImageInspectError",
    "RegistryUnavailable",
    "SignatureValidationFailed",
}
_CREATION_REASONS = frozenset({"CreateContainerConfigError", "CreateContainerError"})
_NEVER_RAN_REASONS = frozenset({"StartError", "ContainerCannotRun"})
_SETUP_EVENTS = frozenset({"FailedMount", "FailedAttachVolume", "FailedCreatePodSandBox"})
_AFTER_SETUP_EVENTS = frozenset({"Pulling", "Pulled", "Created", "Started"})
_NEW_NODE_EVENTS = frozenset({"TriggeredScaleUp", "Nominated"})
"""The Events with which the Cluster Autoscaler and Karpenter announce a node for a pod."""
_NO_NEW_NODE_EVENTS = frozenset({"NotTriggerScaleUp", "FailedScaleUp"})
_MISSING_OBJECT = re.compile(r'(secret|configmap) "[^"]+" not found|references non-existent (secret|config) key')
_MISSED_BY_FLAGGER = re.compile(r'get query error: (?P<kind>secret|configmap)s "(?P<name>[-.a-z0-9]+)" not found')
_FAILED_PROBE = re.compile(
    r"(?P<probe>Startup|Readiness|Liveness) probe (?:failed|errored)"
    r'(?:: (?P<answer>HTTP probe failed with statuscode: \d+|(?:Get "|dial tcp |timeout: ).*))?'
)
_CAUSES_WITH_EVENTS = frozenset({StartCause.CRASH, StartCause.NO_NODE, StartCause.PROBE, StartCause.WAITING})
_CAUSES_WITH_CHANGING_WORDS = frozenset({StartCause.IMAGE, StartCause.NO_NODE, StartCause.UNKNOWN})


class Finding(NamedTuple):
    """Why a pod is not ready. ``clause`` has only names and numbers. ``quote`` is free text of Kubernetes, which can
    contain secrets."""

    cause: StartCause
    clause: str
    quote: str = ""
    container: str = ""
    pod: Json | None = None

    @property
    def pod_name(self) -> str:
        return text(at(self.pod, "metadata", "name"))

    @property
    def needs_events(self) -> bool:
        return self.cause in _CAUSES_WITH_EVENTS


# -- the status of pods


def find_cause(pods: Sequence[Json], creation_failure: str, now: datetime.datetime) -> Finding | None:
    """The most important reason why these pods are not ready. None if all of them have started."""
    findings = [finding._replace(pod=pod) for pod in pods for finding in _examine_pod(pod, now)]
    if any(at(pod, "status", "phase") != "Failed" for pod in pods):
        # An evicted pod stays in the list after its replacement has come.
        findings = [finding for finding in findings if finding.cause is not StartCause.EVICTED]
    if creation_failure:
        quote = creation_failure.partition(" is forbidden: ")[2] or creation_failure
        findings.append(Finding(StartCause.REFUSED, "Kubernetes refuses to create a pod", quote))
    order = list(StartCause)
    return min(findings, key=lambda finding: (order.index(finding.cause), finding.pod_name), default=None)


def _examine_pod(pod: Json, now: datetime.datetime) -> Iterator[Finding]:
    status = mapping(pod.get("status"))
    if status.get("phase") == "Failed":
        yield Finding(StartCause.EVICTED, "a node has evicted or rejected the pod", text(status.get("message")))
        return
    conditions = {text(at(condition, "type")): condition for condition in sequence(status.get("conditions"))}
    if at(conditions, "PodScheduled", "reason") == "Unschedulable":
        # The later sentences say only what the scheduler has tried.
        message, _, _ = text(at(conditions, "PodScheduled", "message")).partition(". ")
        yield Finding(StartCause.NO_NODE, "no node can run the pod", message)
    for field, is_init in (("initContainerStatuses", True), ("containerStatuses", False)):
        for container in map(mapping, sequence(status.get(field))):
            if finding := _examine_container(container, now, is_init=is_init):
                yield finding._replace(container=text(container.get("name")))
    if at(conditions, "Ready", "reason") == "ReadinessGatesNotReady":
        yield Finding(StartCause.WAITING, "a readiness gate is closed", text(at(conditions, "Ready", "message")))
    elif at(conditions, "Ready", "status") != "True":
        yield Finding(StartCause.WAITING, "the containers are not created yet")


def _examine_container(container: Json, now: datetime.datetime, *, is_init: bool) -> Finding | None:
    subject = f"{'init container' if is_init else 'container'} {text(container.get('name'))}"
    state = mapping(container.get("state"))
    reason = text(at(state, "waiting", "reason"))
    message = text(at(state, "waiting", "message"))
    if reason in _IMAGE_REASONS:
        image = text(container.get("image"))
        if reason in _PULL_REASONS:
            # The kubelet alternates between two reasons, and each layer of its message repeats the image.
            reason = "ImagePullBackOff"
            message = message.rpartition(f'{image}"')[2].lstrip(": ")
        return Finding(StartCause.IMAGE, f"the image {image} of {subject} cannot be pulled ({reason})", message)
    if reason in _CREATION_REASONS:
        return Finding(StartCause.CONFIGURATION, f"{subject} cannot be created", message)

    if is_init and at(state, "terminated", "exitCode") == 0:
        return None
    last_run = mapping(state.get("terminated") or at(container, "lastState", "terminated"))
    if last_run and not _has_recovered(container, last_run, now):
        return _describe_exit(subject, last_run)
    if reason == "CrashLoopBackOff":
        return Finding(StartCause.CRASH, f"{subject} crashes with an unknown exit code (CrashLoopBackOff)")

    if "running" not in state or container.get("ready"):
        return None
    if is_init:
        return Finding(StartCause.WAITING, f"{subject} still runs")
    return Finding(StartCause.PROBE, f"{subject} runs, but has not passed its probes")


def _has_recovered(container: Json, last_run: Json, now: datetime.datetime) -> bool:
    """Whether a container runs again after its crash. One that has crashed once can then start slowly, which shows when
    it outlives its last run."""
    running_since = formats.parse_time(at(container, "state", "running", "startedAt"))
    if running_since is None:
        return False
    began = formats.parse_time(last_run.get("startedAt"))
    ended = formats.parse_time(last_run.get("finishedAt"))
    if container.get("ready") or began is None or ended is None:
        return now - running_since > _SURVIVAL
    return now - running_since > _SURVIVAL + (ended - began)


def _describe_exit(subject: str, run: Json) -> Finding:
    reason = text(run.get("reason"))
    code = run.get("exitCode")
    if reason == "OOMKilled":
        return Finding(StartCause.MEMORY, f"{subject} runs out of memory (OOMKilled)")
    if reason in _NEVER_RAN_REASONS:
        message = text(run.get("message")).rpartition("unable to start container process: ")[2]
        return Finding(StartCause.CONFIGURATION, f"{subject} cannot run its command", message)
    return Finding(StartCause.CRASH, f"{subject} {'crashes' if code else 'ends'} with exit code {code}")


# -- what only Events show


def add_events(finding: Finding, events: Sequence[Event]) -> Finding:
    """Refines a finding with what only Events show. ``events`` are those of the finding's pod, the oldest first."""
    own = [event for event in events if event.container in {"", finding.container}]  # a sidecar has probes too
    if finding.cause is StartCause.NO_NODE:
        last = _find_last(events, _NEW_NODE_EVENTS | _NO_NEW_NODE_EVENTS)
        if last is not None and last.reason in _NEW_NODE_EVENTS:
            return finding._replace(cause=StartCause.WAITING, clause="the pod waits for a new node", quote="")
    elif finding.cause is StartCause.CRASH:
        for probe in ("startup", "liveness"):
            if any(f"ontainer {finding.container} failed {probe} probe" in event.message for event in events):
                clause = f"container {finding.container} fails its {probe} probe, so the kubelet restarts it"
                return finding._replace(cause=StartCause.KILLED_BY_PROBE, clause=clause, quote=_answer(own, probe))
    elif finding.cause is StartCause.PROBE:
        return finding._replace(quote=_answer(own, "readiness") or _answer(own, "startup"))
    elif (last := _find_last(events, _SETUP_EVENTS | _AFTER_SETUP_EVENTS)) and last.reason in _SETUP_EVENTS:
        # Volumes and addresses often need several attempts. A missing object does not come by itself.
        cause = StartCause.CONFIGURATION if _MISSING_OBJECT.search(last.message) else StartCause.WAITING
        missing = "its network" if last.reason == "FailedCreatePodSandBox" else "a volume"
        return finding._replace(cause=cause, clause=f"the pod lacks {missing}", quote=last.message)
    return finding


def find_missing_object(events: Sequence[Event], deployed_at: datetime.datetime) -> Finding | None:
    """Finds a Secret or ConfigMap that Flagger has reported as missing since ``deployed_at``. ``events`` are those of a
    Flagger ``Canary``."""
    for event in reversed(events):
        if event.at >= deployed_at and (missing := _MISSED_BY_FLAGGER.search(event.message)):
            return Finding(StartCause.CONFIGURATION, f"the {missing['kind']} {missing['name']} does not exist")
    return None


def _find_last(events: Sequence[Event], reasons: frozenset[str]) -> Event | None:
    return next((event for event in reversed(events) if event.reason in reasons), None)


def _answer(events: Sequence[Event], probe: str) -> str:
    """How this kind of probe has last failed. Empty if that is unknown."""
    for event in reversed(events):
        if (failed := _FAILED_PROBE.match(event.message)) and failed["probe"].lower() == probe:
            return failed[0]
    return ""


# -- the record


def update(stored: PodStart | None, finding: Finding, now: datetime.datetime, redact: Callable[[str], str]) -> PodStart:
    """The ``PodStart`` to store for a finding. It equals ``stored`` unless there is news, because each change is a
    write."""
    quote = quote_line(redact(finding.quote[:_MAX_MESSAGE_LENGTH]), _MAX_QUOTE_LENGTH)
    detail = quote_line(finding.clause, _MAX_CLAUSE_LENGTH) + (f": {quote}" if quote else "")
    start = PodStart(finding.cause, since=now, detail=detail, pod=finding.pod_name, container=finding.container)
    if stored is None:
        return start
    if finding.cause is StartCause.UNKNOWN and stored.is_fault:
        return stored  # a failed read neither ends a fault nor shows that it lasts
    is_same = (start.cause, start.pod, start.container) == (stored.cause, stored.pod, stored.container)
    if is_same and start.cause in _CAUSES_WITH_CHANGING_WORDS and len(detail) <= len(stored.detail):
        start = stored
    since = stored.since if start.is_fault == stored.is_fault else now
    return dataclasses.replace(start, since=since, is_lasting=now - since >= _LASTING, config_map=stored.config_map)
