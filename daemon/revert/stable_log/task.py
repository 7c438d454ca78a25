"""Stores the ``ConfigHistory`` of each protected service. Nothing waits for it.

Pullback may only read and create ConfigMaps. So new copies belong to a new record, which takes the history over.
Kubernetes deletes them with that record, once no version needs any of them.
"""

import contextlib
import dataclasses
import datetime
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import NamedTuple, Protocol

from msgspec.structs import replace

from daemon.cluster.leader.election import Leadership
from daemon.cluster.policy.earlier_versions import find_latest
from daemon.model.canary import Canary, CanaryRef, Workload
from daemon.model.revision import CONFIGURATION_PREFIX, CanaryRevision, NewRevision, PodTemplate, RevisionPhase
from daemon.model.rollback_status import shorten_name
from daemon.revert.stable_log.policy import obstacles
from daemon.revert.stable_log.policy.content import ConfigMap
from daemon.revert.stable_log.policy.observation import Observation, as_replica_set_has_it
from daemon.revert.stable_log.policy.updates import SECOND_LOOK, HistoryUpdate
from daemon.rollback.context import Task, TaskContext
from daemon.traffic.controllers.kinds import controller_of
from daemon.util import errors

_READ_INTERVAL = datetime.timedelta(minutes=1)
"""The time between two reads of the ConfigMaps, which Pullback does not watch. A release or a rollback causes one at
once."""
_LEFTOVER_INTERVAL = datetime.timedelta(seconds=5)
_NAME_DIGITS = 10


class ConfigClient(Protocol):
    async def read(self, namespace: str, names: Iterable[str]) -> dict[str, ConfigMap]:
        """Reads ConfigMaps by name, and leaves out those that are too large or cannot be read."""
        ...

    async def read_copies(self, namespace: str, names: Mapping[str, str]) -> dict[str, ConfigMap]:
        """Reads the copies that ``names`` has by digest. A copy whose content has another digest is left out."""
        ...

    async def keep(self, owner: CanaryRevision, name: str, original: ConfigMap) -> None: ...

    async def list_templates(self, canary: Canary) -> Sequence[PodTemplate]: ...

    async def read_pod_starts(self, stable: Workload) -> dict[str, datetime.datetime]: ...


class _LastRead(NamedTuple):
    """What the leader remembers of its last read for a canary. A new leader lacks it, and reads at once."""

    state: tuple[object, ...]
    next_at: datetime.datetime
    templates: Sequence[PodTemplate]


class ConfigurationTask(Task):
    """Implements ``LeaderTask``."""

    name = "configuration"

    def __init__(self, context: TaskContext, *, client: ConfigClient, is_protected: Callable[[Canary], bool]) -> None:
        super().__init__(context)
        self._client = client
        self._is_protected = is_protected
        self._last_reads: dict[CanaryRef, _LastRead] = {}

    def concerns(self, ref: CanaryRef) -> bool:
        if self._store.configuration_records(ref):
            return True
        canary = self._store.canary(ref)
        return canary is not None and self._may_keep(canary)

    def _may_keep(self, canary: Canary) -> bool:
        """Whether Pullback may keep the history of a canary: it is protected, and its workload is in its namespace.

        People who may read the namespace of the record may not read the ConfigMaps of another one (invariant 11).
        """
        return canary.workload_namespace == canary.ref.namespace and self._is_protected(canary)

    async def work(self, ref: CanaryRef, leadership: Leadership) -> float | None:
        canary = self._store.canary(ref)
        last = self._last_reads.pop(ref, None)
        if canary is None:
            return None
        if not self._may_keep(canary):
            await self._delete(self._store.configuration_records(ref), leadership)  # they would become outdated
            return None

        observed = self._observe(canary)
        if observed is None:
            return None
        state = _summarize(observed)
        if last is None or last.state != state or last.next_at <= observed.now:
            templates = await self._read_template(observed.canary, last.templates if last is not None else ())
            update = HistoryUpdate(observed.canary.configuration, await self._read(observed, templates))
            update.run()
            await self._store_update(update, leadership)
            last = _LastRead(state, observed.now + _choose_interval(update), templates)

        self._last_reads[ref] = last
        return (last.next_at - observed.now).total_seconds()

    def _observe(self, canary: Canary) -> Observation | None:
        stable = self._store.stable_workload(canary)
        workload = self._store.workload(canary) or (None if canary.has_controller else stable)
        if workload is None or canary.deleting:
            return None
        active = (record for record in self._store.revision_rollbacks(canary) if record.is_active)
        is_rolled_back = any(record.timeline.zeroed_at for record in active)
        return Observation(
            now=self._clock.now(), canary=canary, workload=workload, stable=stable, is_rolled_back=is_rolled_back
        )

    async def _read_template(self, canary: Canary, known: Sequence[PodTemplate]) -> Sequence[PodTemplate]:
        """Reads the pod template of a Rollout's revision. One read is enough, because a ReplicaSet keeps its
        template."""
        if controller_of(canary).traits.revision_label and all(old.revision != canary.revision for old in known):
            known = await self._client.list_templates(canary)
        return [template for template in known if template.revision == canary.revision]

    async def _read(self, observed: Observation, templates: Sequence[PodTemplate]) -> Observation:
        canary = observed.canary
        stable = observed.stable
        history = canary.configuration
        namespace = canary.ref.namespace
        workload = as_replica_set_has_it(observed.workload, canary, templates)
        names = [*workload.config_sources.config_maps, *history.stable_names]
        if stable is not None and not canary.has_controller:
            names += stable.config_sources.config_maps
        config_maps = await self._client.read(namespace, names)

        # Between releases, only a difference from stable, or from a leftover, needs the earlier content.
        compared = {change.after for change in history.left_changes}
        compared.update(history.serving.version.config_maps.values() if history.serving is not None else ())
        if observed.is_running and history.previous is not None:
            compared.update(history.previous.version.config_maps.values())  # the release can be its return
        compared -= {config_map.digest for config_map in config_maps.values()}
        wanted = {digest: name for digest, name in history.copies.items() if digest in compared}
        copies = await self._client.read_copies(namespace, wanted)

        pod_starts = None
        if history.leftover is not None and stable is not None and stable.selector:
            with contextlib.suppress(errors.ExternalError):
                pod_starts = await self._client.read_pod_starts(stable)
        return dataclasses.replace(
            observed, workload=workload, config_maps=config_maps, copies=copies, pod_starts=pod_starts
        )

    async def _store_update(self, update: HistoryUpdate, leadership: Leadership) -> None:
        """Stores the history and the missing copies, and deletes the records that are no longer needed.

        The digests come first, because a page needs them, and a quota can refuse the copies.
        """
        canary = update.observed.canary
        needed = update.history.digests
        copies = {digest: name for digest, name in update.history.copies.items() if digest in needed}
        missing = sorted((needed - copies.keys()) & update.contents.keys())
        records = self._store.configuration_records(canary.ref)
        record = find_latest(records)
        if record is None or (missing and _owns_copy(record, canary.configuration.copies)):
            leadership.check()
            record = await self._store.put_answer(self._revision_client.create(_plan_record(canary, records)))
        record = await self._write(record, update, copies, leadership)

        for digest in missing:
            leadership.check()
            name = _name_copy(record, digest)
            try:
                await self._client.keep(record, name, update.contents[digest])
            except errors.Rejected, errors.AdmissionFailed:
                update.history = replace(update.history, is_copy_refused=True)
                await self._write(record, update, copies, leadership)
                raise
            copies = copies | {digest: name}
            record = await self._write(record, update, copies, leadership)

        older = (old for old in self._store.configuration_records(canary.ref) if old.generation < record.generation)
        await self._delete([old for old in older if not _owns_copy(old, copies)], leadership)

    async def _write(
        self, record: CanaryRevision, update: HistoryUpdate, copies: dict[str, str], leadership: Leadership
    ) -> CanaryRevision:
        history = replace(update.history, copies=copies)
        observed = update.observed
        lacks_copy = not update.contents.keys().isdisjoint(history.digests - copies.keys())
        others = self._list_other_workloads(observed.canary) if any(history.list_changes()) else []
        history = replace(
            history,
            obstacles=obstacles.find(history, observed.config_maps, others),
            is_copy_refused=history.is_copy_refused and lacks_copy,
        )
        if record.configuration == history:
            return record
        leadership.check()
        after = dataclasses.replace(record, phase=RevisionPhase.CONFIGURATION, configuration=history)
        return await self._store.put_answer(self._revision_client.update_status(record, after))

    def _list_other_workloads(self, canary: Canary) -> list[Workload]:
        """Lists the other Deployments and Rollouts of the canary's namespace."""
        namespace = canary.workload_namespace
        own = {canary.workload, canary.stable_workload}
        rollouts = (other.own_workload for other in self._store.canaries() if other.ref.namespace == namespace)
        workloads = (*self._store.workloads(namespace).values(), *filter(None, rollouts))
        return [workload for workload in workloads if workload.name not in own]

    async def _delete(self, records: Iterable[CanaryRevision], leadership: Leadership) -> None:
        for record in records:
            leadership.check()
            with contextlib.suppress(errors.NotFound):
                await self._revision_client.delete(record)


def _summarize(observed: Observation) -> tuple[object, ...]:
    """The parts of an observation whose change needs a read. A new weight or verdict is not among them."""
    canary = observed.canary
    stable = observed.stable
    templates = observed.workload.template_hash, stable.template_hash if stable is not None else ""
    return canary.uid, canary.release, canary.phase, observed.is_rolled_back, templates


def _choose_interval(update: HistoryUpdate) -> datetime.timedelta:
    candidate = update.history.candidate
    if candidate is not None and update.observed.now - candidate.recorded_at < SECOND_LOOK:
        return SECOND_LOOK
    return _READ_INTERVAL if update.history.leftover is None else _LEFTOVER_INTERVAL


def _plan_record(canary: Canary, earlier: Iterable[CanaryRevision]) -> NewRevision:
    label = f"{CONFIGURATION_PREFIX}{max((old.generation for old in earlier), default=0) + 1}"
    name = shorten_name(canary.ref.name, f"-{label}")
    return NewRevision(
        canary.ref.namespace,
        name,
        canary=canary.ref,
        canary_uid=canary.owner_uid,
        template_hash=label,
        images=(),
        canary_kind=canary.object_kind,
    )


def _name_copy(owner: CanaryRevision, digest: str) -> str:
    return shorten_name(owner.name, f"-{digest[:_NAME_DIGITS]}")


def _owns_copy(record: CanaryRevision, copies: Mapping[str, str]) -> bool:
    return any(name == _name_copy(record, digest) for digest, name in copies.items())
