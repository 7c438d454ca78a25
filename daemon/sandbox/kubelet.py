"""Simulates the Deployment controller and the kubelet: writes the status of Deployments, without real pods.

By default, all pods become ready. A test or the demo can make the pods of a revision fail. ``settle`` writes the final
status immediately. After ``start``, the simulator runs continuously, and pods need some time to start.
"""

import asyncio
import copy
import logging
import math
import ssl as tls
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from types import TracebackType
from typing import Any, Self

from daemon.sandbox.flagger.api_client import ApiClient, ApiError, deployment_path, object_path
from daemon.sandbox.flagger.canary import revision_hash
from daemon.util.parsing.json_types import MutableJson

log = logging.getLogger(__name__)

MAX_SURGE = 0.25
MAX_UNAVAILABLE = 0.25
DEFAULT_PROGRESS_DEADLINE_SECONDS = 600

_MIN_PAUSE_SECONDS = 0.03
_COUNTERS = ("replicas", "updatedReplicas", "readyReplicas", "availableReplicas", "unavailableReplicas")


@dataclass(frozen=True, slots=True)
class _Fault:
    """Says which pods do not become ready: those of one template, or with ``others`` those of all other templates.
    ``pods`` is their maximum number."""

    template: str
    others: bool = False
    pods: int | None = None

    def broken(self, template: str, replicas: int) -> int:
        if (template == self.template) is self.others:
            return 0
        return replicas if self.pods is None else min(self.pods, replicas)


@dataclass(frozen=True, slots=True)
class _Pods:
    """The pods of a Deployment: their template, their number, and the start of their rollout."""

    template: str
    count: int
    since: datetime
    complete: bool = False


class FakeKubelet:
    """Updates the status of Deployments in some namespaces. ``second`` scales start times and deadlines."""

    def __init__(
        self,
        api_url: str,
        *,
        namespaces: Iterable[str],
        second: float = 1.0,
        startup_seconds: float = 0.5,
        now: Callable[[], datetime] = lambda: datetime.now(UTC),
        headers: Mapping[str, str] | None = None,
        ssl: tls.SSLContext | bool = True,
        replica_sets: bool = False,
    ) -> None:
        """With ``replica_sets``, the simulator also creates a ReplicaSet for each pod template, which ``kubectl rollout
        undo`` needs."""
        self._api = ApiClient(api_url, agent="kube-controller-manager", headers=headers, ssl=ssl)
        self._history = RevisionHistory(self._api) if replica_sets else None
        self._namespaces = tuple(namespaces)
        self._second = second
        self._startup = startup_seconds * second
        self._now = now
        self._faults: dict[tuple[str, str], _Fault] = {}
        self._pods: dict[str, _Pods] = {}
        self._generations: dict[str, tuple[int, float]] = {}
        self._running: asyncio.Task[None] | None = None

    async def __aenter__(self) -> Self:
        await self._api.__aenter__()
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        try:
            await self.stop()
        finally:
            await self._api.__aexit__(kind, error, trace)

    def start(self) -> None:
        if self._running is not None:
            raise RuntimeError("already running")
        self._running = asyncio.create_task(self._run(), name="fake-kubelet")

    async def stop(self) -> None:
        if self._running is None:
            return
        running = self._running
        self._running = None
        running.cancel()
        await asyncio.gather(running, return_exceptions=True)
        if not running.cancelled() and (failure := running.exception()) is not None:
            raise failure

    async def break_pods(self, namespace: str, name: str, pods: int | None = None) -> None:
        """Make pods of the current template not ready, also after a restart. The default is all pods."""
        self._faults[namespace, name] = _Fault(await self._template(namespace, name), pods=pods)

    async def break_next_revision(self, namespace: str, name: str) -> None:
        """Make pods of all templates except the current one not ready."""
        self._faults[namespace, name] = _Fault(await self._template(namespace, name), others=True)

    def heal_pods(self, namespace: str, name: str) -> None:
        self._faults.pop((namespace, name), None)

    async def settle(self) -> None:
        """Write the final status of all Deployments."""
        for body in await self._deployments():
            await self._publish(body)

    async def _run(self) -> None:
        while True:
            try:
                for body in await self._deployments():
                    if self._has_started(body):
                        await self._publish(body)
            except ApiError as error:
                log.warning("cannot list Deployments: %s", error)
            await asyncio.sleep(max(self._startup / 3, _MIN_PAUSE_SECONDS))

    def _has_started(self, body: MutableJson) -> bool:
        """Return whether the start time has passed since the last change of the spec."""
        uid = str(body["metadata"]["uid"])
        generation = int(body["metadata"].get("generation", 0))
        now = asyncio.get_running_loop().time()
        generation_seen, since = self._generations.get(uid, (-1, 0.0))
        if generation_seen != generation:
            self._generations[uid] = (generation, now)
            return False
        return now - since >= self._startup

    async def _deployments(self) -> list[MutableJson]:
        found: list[MutableJson] = []
        for namespace in self._namespaces:
            found += (await self._api.get(deployment_path(namespace))).get("items") or ()
        return found

    async def _template(self, namespace: str, name: str) -> str:
        return revision_hash((await self._api.get(deployment_path(namespace, name)))["spec"]["template"])

    async def _publish(self, body: MutableJson) -> None:
        metadata = body["metadata"]
        if self._history is not None:
            await self._history.record(body)
        status = self._status(body)
        before = body.get("status") or {}
        if all(before.get(key, 0) == value for key, value in status.items()):
            return
        try:
            path = deployment_path(metadata["namespace"], metadata["name"])
            await self._api.merge(f"{path}/status", {"status": status})
        except ApiError as error:
            if not error.is_not_found:
                raise

    def _status(self, body: MutableJson) -> MutableJson:
        uid = str(body["metadata"]["uid"])
        replicas = int(body["spec"].get("replicas", 1))
        template = revision_hash(body["spec"]["template"])
        pods = self._pods.get(uid) or _Pods(template, 0, self._now())
        new_broken = self._broken(body, template, replicas)
        old = pods.count - self._broken(body, pods.template, pods.count) if pods.template != template else 0
        since = pods.since if pods.template == template and pods.count else self._now()

        if old > 0 and new_broken > 0 and replicas > 0:
            counts = _count_stuck_rollout(replicas)
            if pods.complete:
                # The old pods keep running. Only the start time of the rollout changes.
                self._pods[uid] = _Pods(pods.template, pods.count, self._now())
            since = self._pods[uid].since
            complete = False
        else:
            ready = replicas - new_broken
            counts = {"replicas": replicas, "updated": replicas, "ready": ready}
            complete = ready == replicas or (pods.template == template and pods.complete and replicas > 0)
            self._pods[uid] = _Pods(template, replicas, since, complete)

        conditions = self._conditions(body, counts["ready"], replicas, since, complete=complete)
        if complete and pods.template != template:
            conditions[0]["lastUpdateTime"] = self._timestamp()  # a whole rollout has happened since the last status
        return {
            "observedGeneration": int(body["metadata"].get("generation", 0)),
            **dict(zip(_COUNTERS, _counters(counts, replicas), strict=True)),
            "conditions": conditions,
        }

    def _broken(self, body: MutableJson, template: str, replicas: int) -> int:
        fault = self._faults.get((body["metadata"]["namespace"], body["metadata"]["name"]))
        return 0 if fault is None else fault.broken(template, replicas)

    def _conditions(
        self, body: MutableJson, ready: int, replicas: int, since: datetime, *, complete: bool
    ) -> list[MutableJson]:
        conditions = (body.get("status") or {}).get("conditions") or ()
        before = {condition["type"]: condition for condition in conditions}
        deadline = int(body["spec"].get("progressDeadlineSeconds", DEFAULT_PROGRESS_DEADLINE_SECONDS))

        if complete:
            progressing = ("True", "NewReplicaSetAvailable")
        elif since + timedelta(seconds=deadline * self._second) < self._now():
            progressing = ("False", "ProgressDeadlineExceeded")
        else:
            progressing = ("True", "ReplicaSetUpdated")

        if ready >= replicas - math.floor(replicas * MAX_UNAVAILABLE):
            available = ("True", "MinimumReplicasAvailable")
        else:
            available = ("False", "MinimumReplicasUnavailable")

        return [
            self._condition(before.get("Progressing"), "Progressing", *progressing),
            self._condition(before.get("Available"), "Available", *available),
        ]

    def _condition(self, before: Mapping[str, Any] | None, kind: str, status: str, reason: str) -> MutableJson:
        """Return a condition. Its times change only if its status or reason changes."""
        if before is not None and (before["status"], before["reason"]) == (status, reason):
            return dict(before)
        stamp = self._timestamp()
        changed = stamp if before is None or before["status"] != status else before["lastTransitionTime"]
        return {
            "type": kind,
            "status": status,
            "reason": reason,
            "message": f"sandbox: {reason}",
            "lastUpdateTime": stamp,
            "lastTransitionTime": changed,
        }

    def _timestamp(self) -> str:
        # The real API has whole seconds. With shorter seconds, they would be too inaccurate for deadlines.
        form = "%Y-%m-%dT%H:%M:%SZ" if self._second >= 1 else "%Y-%m-%dT%H:%M:%S.%fZ"
        return self._now().strftime(form)


def _count_stuck_rollout(replicas: int) -> dict[str, int]:
    """Return the pod counts of a rolling update whose new pods do not become ready."""
    surge = math.ceil(replicas * MAX_SURGE)
    unavailable = math.floor(replicas * MAX_UNAVAILABLE)
    return {"replicas": replicas + surge, "updated": surge + unavailable, "ready": replicas - unavailable}


def _counters(counts: Mapping[str, int], replicas: int) -> tuple[int, int, int, int, int]:
    ready = counts["ready"]
    return (
        counts["replicas"],
        counts["updated"],
        ready,
        ready,
        max(0, counts["replicas"] - ready, replicas - ready),
    )


REVISION = "deployment.kubernetes.io/revision"
_EARLIER_REVISIONS = "deployment.kubernetes.io/revision-history"
HASH = "pod-template-hash"


class RevisionHistory:
    """Creates one ReplicaSet for each pod template, and numbers them as the Deployment controller does.

    If a Deployment returns to an old template, its ReplicaSet gets a new revision number.
    """

    def __init__(self, api: ApiClient) -> None:
        self._api = api

    async def record(self, body: MutableJson) -> None:
        metadata = body["metadata"]
        template = body["spec"]["template"]
        namespace = metadata["namespace"]
        name = metadata["name"]
        path = object_path("apps", "v1", namespace, "replicasets")
        replica_sets = [
            one for one in (await self._api.get(path)).get("items") or () if _is_owned(one, metadata["uid"])
        ]

        newest = max((_number(one) for one in replica_sets), default=0)
        found = next((one for one in replica_sets if _template(one) == template), None)
        if found is None:
            number = newest + 1
            await self._api.create(path, _replica_set(body, number))
        elif _number(found) < newest:
            number = newest + 1
            earlier = filter(None, (found["metadata"]["annotations"].get(_EARLIER_REVISIONS), str(_number(found))))
            change = {"metadata": {"annotations": {REVISION: str(number), _EARLIER_REVISIONS: ",".join(earlier)}}}
            await self._api.merge(f"{path}/{found['metadata']['name']}", change)
        else:
            number = newest

        if (metadata.get("annotations") or {}).get(REVISION) != str(number):
            try:
                await self._api.merge(
                    deployment_path(namespace, name), {"metadata": {"annotations": {REVISION: str(number)}}}
                )
            except ApiError as error:
                if not error.is_not_found:
                    raise


def _replica_set(body: MutableJson, number: int) -> MutableJson:
    metadata = body["metadata"]
    template = copy.deepcopy(body["spec"]["template"])
    digest = revision_hash(template)
    template.setdefault("metadata", {}).setdefault("labels", {})[HASH] = digest
    selector = copy.deepcopy(body["spec"]["selector"])
    selector.setdefault("matchLabels", {})[HASH] = digest

    owner = {
        "apiVersion": "apps/v1",
        "kind": "Deployment",
        "name": metadata["name"],
        "uid": metadata["uid"],
        "controller": True,
        "blockOwnerDeletion": True,
    }
    return {
        "apiVersion": "apps/v1",
        "kind": "ReplicaSet",
        "metadata": {
            "namespace": metadata["namespace"],
            "name": f"{metadata['name']}-{digest}",
            "labels": template["metadata"]["labels"],
            "annotations": {REVISION: str(number)},
            "ownerReferences": [owner],
        },
        "spec": {"replicas": 0, "selector": selector, "template": template},
    }


def _is_owned(replica_set: MutableJson, uid: str) -> bool:
    return any(owner.get("uid") == uid for owner in replica_set["metadata"].get("ownerReferences") or ())


def _number(replica_set: MutableJson) -> int:
    return int((replica_set["metadata"].get("annotations") or {}).get(REVISION, 0))


def _template(replica_set: MutableJson) -> MutableJson:
    template = replica_set["spec"]["template"]
    labels = dict(template["metadata"]["labels"])
    labels.pop(HASH, None)
    return {**template, "metadata": {**template["metadata"], "labels": labels}}
