"""Reads the canary's pods, their logs and their events within a time limit, and lists what could not be read.

Far more people and programs may read a ConfigMap than the log of a pod. So the output of containers becomes evidence
only if ``log_lines`` asks for it.
"""

import asyncio
import dataclasses
import re
from collections.abc import Awaitable, Iterator, Sequence

from daemon.kubernetes.client import KubernetesClient
from daemon.model.canary import Canary
from daemon.model.resources import DEPLOYMENTS, EVENTS, PODS, REPLICA_SETS
from daemon.traffic.controllers.kinds import controller_of
from daemon.util import errors
from daemon.util.parsing.json_types import Json
from daemon.util.parsing.lenient import at, mapping, sequence, text

_MAX_LISTED_PODS = 1000
_MAX_LISTED_EVENTS = 2000
_LOG_CONCURRENCY = 8
"""How many logs are read at the same time. The requests that keep traffic at 0 share the connections."""
_MAX_LOG_LINE_BYTES = 16 * 1024
"""The longest line of a log. Container runtimes split longer lines, and a kubelet counts each part as a line."""
_MAX_PROBLEM_LENGTH = 200
# The letters from which Kubernetes generates the names of ReplicaSets and pods.
_GENERATED = "[bcdfghjklmnpqrstvwxz2456789]"
_STATUS_FIELDS = ("initContainerStatuses", "containerStatuses", "ephemeralContainerStatuses")


@dataclasses.dataclass(frozen=True, slots=True)
class EvidenceLimits:
    """How much evidence is collected and stored."""

    pods: int = 5
    log_lines: int = 0
    """How many of the last lines of each container's log are kept."""
    log_bytes: int = 32_768
    """How many of the last bytes of each container's log are kept."""
    total_bytes: int = 512 * 1024
    """The size limit of all texts together."""
    events: int = 100
    """How many of the newest events are kept."""


@dataclasses.dataclass(frozen=True, slots=True)
class Log:
    """The end of a container's log."""

    pod: str
    container: str
    previous: bool
    """Whether the log is from the run before the last restart."""
    content: bytes
    is_truncated: bool
    """Whether the beginning is missing."""


@dataclasses.dataclass(slots=True)
class CollectedEvidence:
    """What the collector has read about a canary, before its redaction."""

    canary: Json | None = None
    stable: Json | None = None
    pods: Sequence[Json] = ()
    """The pods whose logs are read."""
    pod_count: int = 0
    """The number of all pods of the canary."""
    pod_names: frozenset[str] = frozenset()
    events: list[Json] = dataclasses.field(default_factory=list)
    logs: list[Log] = dataclasses.field(default_factory=list)
    missing: list[str] = dataclasses.field(default_factory=list)
    """What could not be read, and why."""
    kept_pod: str = ""
    """The earlier state of a pod that did not start."""
    canary_replica_set: Json | None = None


class EvidenceCollector:
    """Collects the evidence of one canary once."""

    def __init__(self, client: KubernetesClient, limits: EvidenceLimits, canary: Canary) -> None:
        self._client = client
        self._limits = limits
        self._canary = canary
        self._namespace = canary.workload_namespace
        traits = controller_of(canary).traits
        self._revision_label = traits.revision_label
        self._workloads = traits.resource if traits.resource and traits.revision_label else DEPLOYMENTS
        self._collected = CollectedEvidence()
        self._pending: dict[str, None] = {}
        """What is not read yet, in order."""
        self._log_slots = asyncio.Semaphore(_LOG_CONCURRENCY)
        kind = self._workloads.kind.lower()
        # A Rollout can use the template of a Deployment, which then has no pods.
        self._name = canary.ref.name if self._revision_label else canary.workload
        self._stable_item = f"{kind} {canary.stable_workload}" if canary.stable_workload else ""
        if self._revision_label and canary.promoted_revision:
            self._stable_item = f"replica sets of {self._name}"
        self._canary_item = f"{kind} {self._name} and its pods"

    async def collect(self, timeout: float) -> CollectedEvidence:
        """Reads the workloads, pods, logs and events within ``timeout`` seconds. A failed read does not affect the
        others."""
        collected = self._collected
        selectors = self._event_selectors()
        # Listed before the tasks start, because the time can end before a task has run.
        self._pending = dict.fromkeys(filter(None, (self._stable_item, self._canary_item, *selectors)))
        try:
            async with asyncio.timeout(timeout), asyncio.TaskGroup() as group:
                if self._stable_item:
                    group.create_task(self._read_replica_sets() if self._revision_label else self._read_stable())
                for item, selector in selectors.items():
                    group.create_task(self._read_events(item, selector))
                group.create_task(self._read_pods(group))
        except TimeoutError:
            collected.missing += [f"{item}: not read within {timeout:g} s" for item in self._pending]
        generated_name = re.compile(rf"{re.escape(self._name)}-{_GENERATED}{{1,10}}(-{_GENERATED}{{5}})?")
        collected.events = [event for event in collected.events if self._is_relevant(event, generated_name)]
        return collected

    async def collect_logs(self, pod: Json, timeout: float) -> CollectedEvidence:
        """Reads only the logs of this pod, within ``timeout`` seconds."""
        try:
            async with asyncio.timeout(timeout), asyncio.TaskGroup() as group:
                self._read_logs(pod, group)
        except TimeoutError:
            self._collected.missing += [f"{item}: not read within {timeout:g} s" for item in self._pending]
        return self._collected

    async def _try_read[T](self, item: str, read: Awaitable[T]) -> T | None:
        """The result of the read, or None if it fails. The item is then listed as missing."""
        self._pending[item] = None
        try:
            result = await read
        except errors.ExternalError as problem:
            self._collected.missing.append(f"{item}: {type(problem).__name__}: {str(problem)[:_MAX_PROBLEM_LENGTH]}")
            result = None
        # Not after a cancellation: the item then stays pending and is listed as missing.
        del self._pending[item]
        return result

    # -- workloads and pods

    async def _read_stable(self) -> None:
        read = self._client.get(DEPLOYMENTS, self._namespace, self._canary.stable_workload)
        self._collected.stable = await self._try_read(self._stable_item, read)

    async def _read_replica_sets(self) -> None:
        """Reads the ReplicaSets of both versions of a Rollout. The Rollout's own template lacks the defaults, which
        would look like changes."""
        old = self._canary.promoted_revision
        new = self._canary.revision
        read = self._client.list(REPLICA_SETS, self._namespace, labels=f"{self._revision_label} in ({old},{new})")
        replica_sets, *_ = await self._try_read(self._stable_item, read) or ([],)
        by_name = {replica_set["metadata"]["name"]: replica_set for replica_set in replica_sets}
        self._collected.stable = by_name.get(f"{self._name}-{old}")
        self._collected.canary_replica_set = by_name.get(f"{self._name}-{new}")

    async def _read_referenced_template(self, rollout: Json) -> None:
        """Reads the pod template of a Rollout from the Deployment that it references."""
        name = self._canary.workload
        deployment = await self._try_read(f"deployment {name}", self._client.get(DEPLOYMENTS, self._namespace, name))
        template = at(deployment, "spec", "template")
        self._collected.canary = {**rollout, "spec": {**rollout["spec"], "template": template}}

    async def _read_pods(self, group: asyncio.TaskGroup) -> None:
        canary = self._canary
        collected = self._collected
        name = self._name
        if not name:
            collected.missing.append("pods of the canary: its workload is unknown (annotation pullback.dev/workload)")
            return
        read = self._client.get(self._workloads, self._namespace, name)
        collected.canary = await self._try_read(self._canary_item, read)
        if collected.canary is None:
            return

        spec = mapping(collected.canary.get("spec"))
        if self._revision_label and "template" not in spec:
            group.create_task(self._read_referenced_template(collected.canary))
        selector = build_label_selector(mapping(spec.get("selector")))
        if self._revision_label and selector and canary.revision:
            selector += f",{self._revision_label}={canary.revision}"  # the stable pods belong to the same Rollout
        if not selector:
            collected.missing.append(f"pods of {name}: the workload has no selector")
            return

        listed = await self._try_read(
            f"pods of {name}", self._client.list(PODS, self._namespace, labels=selector, limit=_MAX_LISTED_PODS)
        )
        if listed is None:
            return
        pods = listed[0]
        collected.pod_count = len(pods)
        collected.pod_names = frozenset(map(pod_name, pods))
        collected.pods = choose_pods(pods, self._limits.pods)
        for pod in collected.pods:
            self._read_logs(pod, group)

    def _read_logs(self, pod: Json, group: asyncio.TaskGroup) -> None:
        for container, previous in list_logs(pod) if self._limits.log_lines else ():
            item = f"log of {pod_name(pod)}/{container}" + (" before its restart" if previous else "")
            self._pending[item] = None
            group.create_task(self._read_log(item, pod_name(pod), container, previous=previous))

    async def _read_log(self, item: str, pod: str, container: str, *, previous: bool) -> None:
        # Reads twice the limit, because redaction makes the log shorter.
        max_lines = self._limits.log_lines
        max_bytes = 2 * self._limits.log_bytes
        # A kubelet counts limitBytes from the oldest line, so the limit must only stop endless logs.
        limit = max_bytes + max_lines * _MAX_LOG_LINE_BYTES
        query = {"container": container, "tailLines": str(max_lines), "limitBytes": str(limit)}
        query |= {"previous": "true"} if previous else {}

        async def read() -> tuple[bytes, bool]:
            async with self._log_slots:
                return await self._client.read_log_tail((self._namespace, pod), query, max_bytes=max_bytes)

        log = await self._try_read(item, read())
        if log is not None:
            content, is_truncated = log
            is_truncated = is_truncated or content.count(b"\n") >= max_lines
            self._collected.logs.append(
                Log(pod, container, previous=previous, content=content, is_truncated=is_truncated)
            )

    # -- events

    def _event_selectors(self) -> dict[str, str]:
        canary = self._canary
        selectors = {
            f"events of {canary.workload}": f"involvedObject.name={canary.workload}",
            "events of replica sets": "involvedObject.kind=ReplicaSet",
            "events of pods": "involvedObject.kind=Pod",
        }
        if canary.object_ref.name != canary.workload:
            selector = f"involvedObject.kind={canary.object_kind.kind},involvedObject.name={canary.object_ref.name}"
            selectors[f"events of the canary {canary.ref.name}"] = selector
        return selectors

    async def _read_events(self, item: str, selector: str) -> None:
        read = self._client.list(EVENTS, self._namespace, fields=selector, limit=_MAX_LISTED_EVENTS)
        listed = await self._try_read(item, read)
        if listed is not None:
            self._collected.events += listed[0]
            if len(listed[0]) >= _MAX_LISTED_EVENTS:
                self._collected.missing.append(f"{item}: only {len(listed[0])} of them were read")

    def _is_relevant(self, event: Json, generated_name: re.Pattern[str]) -> bool:
        kind = text(at(event, "involvedObject", "kind"))
        name = text(at(event, "involvedObject", "name"))
        if kind in {"Pod", "ReplicaSet"}:
            return name in self._collected.pod_names or generated_name.fullmatch(name) is not None
        return name in {self._canary.workload, self._canary.object_ref.name}


# -- reading pods


def pod_name(pod: Json) -> str:
    return text(at(pod, "metadata", "name"))


def build_label_selector(selector: Json) -> str:
    """The ``labelSelector`` parameter for a workload's ``spec.selector``. Empty if it selects all pods."""
    terms = [f"{key}={value}" for key, value in sorted(mapping(selector.get("matchLabels")).items())]
    for one in sequence(selector.get("matchExpressions")):
        key = one.get("key")
        values = ",".join(sequence(one.get("values")))
        match one.get("operator"):
            case "In":
                terms.append(f"{key} in ({values})")
            case "NotIn":
                terms.append(f"{key} notin ({values})")
            case "Exists":
                terms.append(f"{key}")
            case "DoesNotExist":
                terms.append(f"!{key}")
    return ",".join(terms)


def choose_pods(pods: Sequence[Json], limit: int) -> list[Json]:
    """Up to ``limit`` pods for the evidence. Pods that are not ready or were restarted come first, then the newest
    ones."""
    newest = sorted(pods, key=lambda pod: text(at(pod, "metadata", "creationTimestamp")), reverse=True)
    return sorted(newest, key=lambda pod: is_ready(pod) and not count_restarts(pod))[:limit]


def is_ready(pod: Json) -> bool:
    conditions = sequence(at(pod, "status", "conditions"))
    return any(one.get("type") == "Ready" and one.get("status") == "True" for one in conditions)


def count_restarts(pod: Json) -> int:
    return sum(int(one.get("restartCount") or 0) for _, one in container_statuses(pod))


def container_statuses(pod: Json) -> Iterator[tuple[str, Json]]:
    """The status of each container, with the name of its list."""
    for field in _STATUS_FIELDS:
        for one in sequence(at(pod, "status", field)):
            yield field, one


def list_logs(pod: Json) -> Iterator[tuple[str, bool]]:
    """The containers with logs, each with whether it is the log before the last restart.

    Leaves out containers that have not started, and init containers that succeeded at the first attempt.
    """
    reported = set()
    for field, one in container_statuses(pod):
        name = text(one.get("name"))
        state = mapping(one.get("state"))
        reported.add(name)
        was_restarted = bool(one.get("restartCount") or at(one, "lastState", "terminated"))
        terminated = state.get("terminated")
        has_succeeded = terminated and not terminated.get("exitCode") and not was_restarted
        if field == "initContainerStatuses" and has_succeeded:
            continue
        if "waiting" not in state or was_restarted:
            yield name, False
        if was_restarted:
            yield name, True

    for container in sequence(at(pod, "spec", "containers")):
        # A container can run before its kubelet has reported it.
        if container.get("name") not in reported:
            yield text(container.get("name")), False
