"""Read-only answers for the dashboard: an overview of all canaries, one canary, and one rollback."""

import contextlib
import dataclasses
from collections import Counter
from collections.abc import Awaitable, Callable, Iterator, Sequence
from typing import Any

from daemon.cluster.store import Store
from daemon.cluster.whole_records import ReadWhole
from daemon.model import protection
from daemon.model.canary import Canary, CanaryFilter, CanaryRef, Workload
from daemon.model.revision import CanaryRevision, list_recent, newest
from daemon.model.rollback import Rollback, RollbackFilter
from daemon.model.weights import FULL_PERCENT, is_same_weight
from daemon.oncall.notices.policy import rollback_summary
from daemon.oncall.notices.rollback_reader import read_summary
from daemon.oncall.status.chart_service import ChartService
from daemon.oncall.status.exported_endings import ExportedEndings
from daemon.oncall.status.exported_states import ExportedStates
from daemon.oncall.status.health_cache import (
    ChangeFeed,
    HealthCache,
    HealthReader,
    KnownHealth,
    Ranking,
    Subscription,
    health_document,
)
from daemon.oncall.status.policy import canary_health, comparison_views, freezes, release_time
from daemon.oncall.status.policy.canary_health import CanaryHealth, HealthState
from daemon.oncall.status.query_service import QueryService, name_controller, revision_document, timestamp
from daemon.release.gates.gate_service import GateService
from daemon.release.history.policy import timeline
from daemon.rollback.snapshot import SnapshotBuilder
from daemon.util import errors, system
from daemon.util.concurrency.time_slices import iterate_in_slices

MAX_ROLLBACKS = 50
"""The most rollbacks that the page of one canary shows."""

type ListPods = Callable[[Canary, tuple[Workload | None, Workload | None]], Awaitable[list[dict[str, Any]]]]


class DashboardService:
    """Builds the answers for the dashboard. It reads only memory, except for charts, pods and earlier releases."""

    def __init__(
        self,
        *,
        store: Store,
        snapshots: SnapshotBuilder,
        gates: GateService,
        queries: QueryService,
        changes: ChangeFeed,
        charts: ChartService,
        clock: system.Clock,
        summary_options: rollback_summary.SummaryOptions,
        read_whole: ReadWhole,
        list_pods: ListPods,
    ) -> None:
        self._read_whole = read_whole
        self._list_pods = list_pods
        self._store = store
        self._snapshots = snapshots
        self._context = gates.context
        self._health = HealthReader(
            store, snapshots, gates=gates, protection=queries.read_protection, read_doubt=queries.read_doubt
        )
        self._queries = queries
        self._clock = clock
        self._summary_options = summary_options
        self._changes = changes
        self._healths = HealthCache(store, self._health.read, changes, queries.read_doubt)
        self._ranking: Ranking = ()
        self._pages: dict[CanaryFilter, dict[str, Any]] = {}
        self._charts = charts
        # Alert rules read these. A change of the leader must not change them, and a broken watch has its own metric.
        undoubted = HealthReader(store, snapshots, gates, lambda canary: protection.evaluate(canary, clock.now()))
        self.exported_states = ExportedStates(store, undoubted.read, changes)
        self.exported_endings = ExportedEndings(store, changes, clock)

    @contextlib.contextmanager
    def subscribe(self) -> Iterator[Subscription | None]:
        """Yields a subscription to the changes of canaries, or None if there are too many subscribers."""
        with self._changes.subscribe() as subscription:
            yield subscription

    def changes(self, position: int) -> dict[str, Any]:
        """The canaries that have changed after this position, and whether people can trust the data."""
        changed = self._changes.list_since(position)
        doubt = self._queries.read_doubt()
        return {
            "now": timestamp(self._clock.now()),
            "position": str(self._changes.position),  # JavaScript would round such a number
            "canaries": None if changed is None else sorted(map(str, changed)),
            "doubt": doubt and doubt.as_json(),
        }

    async def overview(self, wanted: CanaryFilter) -> dict[str, Any]:
        """One page of canaries, the most urgent first, and how many canaries are in each state."""
        ranking = await self._healths.read()
        if ranking is not self._ranking:
            self._ranking = ranking
            self._pages.clear()
        page = self._pages.get(wanted)
        if page is None:
            page = await self._page(ranking, wanted)
            if ranking is self._ranking:
                self._pages[wanted] = page
        return page | {"now": timestamp(self._clock.now())}

    async def _page(self, known: Ranking, wanted: CanaryFilter) -> dict[str, Any]:
        search = wanted.search.lower()
        chosen = [
            one
            for one in known
            if wanted.namespace in {None, one.canary.ref.namespace} and search in str(one.canary.ref).lower()
        ]
        found = [one for one in chosen if not wanted.attention or one.health.state in canary_health.NEEDS_ATTENTION]
        frozen = (freeze for freeze in self._store.all_freezes() if wanted.namespace in {None, freeze.namespace})
        page = found[wanted.offset : wanted.offset + wanted.limit]
        return {
            "total": len(found),
            "offset": wanted.offset,
            **_count(chosen),
            "unfiltered": _count(known),
            "freezes": [one._asdict() for one in freezes.summarize(frozen)],
            "namespaces": sorted({one.canary.ref.namespace for one in known}),
            "canaries": [self._row(one) async for one in iterate_in_slices(page)],
        }

    async def canary(self, ref: CanaryRef, details: str | None) -> dict[str, Any] | None:
        """The answer of ``QueryService``, with the health, the revisions and the rollbacks of the canary.

        With ``details``, no earlier revision is read from the API server but the one with this name.
        """
        asked = (one for one in self._store.revisions(ref) if one.is_summary and details in {None, one.name})
        earlier = {one.name: one for one in await self._read_whole(asked)}
        canary = self._store.canary(ref)
        if canary is None:
            return None

        revisions = [earlier.get(one.name, one) if one.is_summary else one for one in self._store.revisions(ref)]
        revisions.sort(key=lambda one: one.began_at, reverse=True)
        records = RollbackFilter(limit=MAX_ROLLBACKS).select(self._store.records(ref), self._store.find_ref)
        return self._queries.canary(canary) | {
            "revisions": [revision_document(record) for record in revisions],
            "now": timestamp(self._clock.now()),
            "health": health_document(self._health.read(canary)),
            "weightBefore": self._weight_before(canary),
            "stable": self._store.stable_version(canary) or None,
            "stages": self._list_stages(canary),
            "comparison": comparison_views.list_rows(self._context.record(canary)),
            "countedUntil": timestamp(comparison_views.find_end(self._context.record(canary))),
            "steps": list(canary.weight_steps),
            "rollbacks": [self._describe_rollback(record) for record in records],
            "markers": [
                {
                    "at": timestamp(one.at),
                    "lane": one.lane.value,
                    "tone": one.tone.value,
                    "label": one.label,
                    "text": one.text,
                }
                for one in _list_markers(list_recent(revisions))
            ],
        }

    async def pods(self, ref: CanaryRef) -> dict[str, Any] | None:
        """The pods of both versions. ``problem`` says why there are none."""
        canary = self._store.canary(ref)
        if canary is None:
            return None
        try:
            pods = await self._list_pods(canary, (self._store.workload(canary), self._store.stable_workload(canary)))
        except errors.ExternalError as error:
            return {"pods": [], "problem": str(error)}
        return {"pods": pods, "problem": None}

    def _list_stages(self, canary: Canary) -> list[dict[str, Any]]:
        """The stages of the release, each with its weight, soak time and state. Empty between releases."""
        profile = self._context.profile(canary)
        state = self._health.read(canary).state
        uses_profile = canary.has_gates and not canary.skips_gates
        soaks = {one.weight: one.soak for one in profile.stages} if profile and uses_profile else {}
        # A pipeline chooses its own weights. Only a soak time makes a stage of the profile one of its steps.
        planned = canary.weight_steps or tuple(one for one, soak in soaks.items() if soak or not canary.is_by_pipeline)

        has_failed = state is HealthState.ROLLED_BACK
        record = self._context.record(canary)
        weights = [one.weight for one in record.weights] if record is not None else []
        reached = max(weights, default=self._weight_before(canary)) if has_failed else self._snapshots.weight(canary)
        if not planned or reached is None or state is HealthState.IDLE:
            return []

        listed = sorted({0.0, *planned, FULL_PERCENT})
        current = max(one for one in listed if one <= reached or is_same_weight(one, reached))
        marked = {current: "failed" if has_failed else "current"}
        return [
            {"weight": one, "soak": soaks.get(one, 0), "state": marked.get(one, "passed" if one < current else "ahead")}
            for one in listed
        ]

    async def rollback(self, namespace: str, name: str) -> dict[str, Any] | None:
        """The record with its alert, links, and the commands that a person can run next."""
        records = self._store.all_records()
        record = next((one for one in records if (one.namespace, one.name) == (namespace, name)), None)
        if record is None:
            return None

        canary = self._store.canary(record.canary)
        named = dataclasses.replace(record, version=self._queries.find_version(record))
        summary = read_summary(named, self._store, self._snapshots, self._summary_options)
        first_failure, last_request = await self._charts.first_failure_and_last_request(record)
        # Requests after the last scrape before 0% are unknown if their pod has ended before the next one.
        is_last = last_request is not None and last_request >= (record.timeline.zeroed_at or self._clock.now())
        revisions = (one for one in self._store.revisions(record.canary) if one.revision == record.revision)
        analysis = newest(one for one in revisions if one.started_at and one.started_at <= record.started_at)
        analysis = newest(await self._read_whole(filter(None, [analysis])))

        described = self._describe_rollback(record)
        return described | {
            "weight": self._snapshots.weight(canary) if canary is not None and described["current"] else None,
            "weightBefore": _find_weight_before(record, analysis),
            "isFinished": record.is_finished,
            "releasedReason": record.released_reason or None,
            "now": timestamp(self._clock.now()),
            "state": summary.state.value,
            "title": summary.title,
            "cause": canary_health.describe_cause(record),
            "firstFailure": timestamp(first_failure),
            "lastRequests": await self._charts.count_last_requests(record),
            "lastRequest": timestamp(last_request if is_last else None),
            "comparison": comparison_views.list_rows(analysis),
            "countedUntil": timestamp(comparison_views.find_end(analysis)),
            "alert": _alert_document(record),
            "links": [{"name": one.name, "url": one.url} for one in summary.links],
            "commands": list(summary.commands),
            "health": health_document(self._health.read(canary)) if canary is not None else None,
        }

    def _describe_rollback(self, record: Rollback) -> dict[str, Any]:
        canary = self._store.canary(record.canary)
        revisions = self._store.revisions(record.canary)
        return self._queries.rollback(record) | {
            "current": release_time.is_of_present_release(record, canary, revisions)
        }

    def _weight_before(self, canary: Canary) -> float | None:
        """The highest weight on a route before the newest rollback of the revision; None without a rollback."""
        records = self._store.revision_rollbacks(canary)
        return max((one.before for one in records[-1].weights), default=None) if records else None

    def _row(self, known: KnownHealth) -> dict[str, Any]:
        if known.row is None:
            known.row = self._overview_row(known.canary, known.health)
        return known.row

    def _overview_row(self, canary: Canary, health: CanaryHealth) -> dict[str, Any]:
        names = self._queries.name_versions(canary)
        return {
            "namespace": canary.ref.namespace,
            "name": canary.ref.name,
            "controller": name_controller(canary),
            "phase": canary.phase.value,
            "revision": canary.revision,
            "version": names["versionName"],
            "stable": names["stableName"],
            "weight": self._queries.weight(canary),
            "isWeightKnown": self._snapshots.weight(canary) is not None,
            "isZeroUnproved": self._queries.is_zero_unproved(canary),
            "weightBefore": self._weight_before(canary),
            "stage": self._context.stage(canary),
            "rollback": self._context.active_rollback(canary),
            "health": health_document(health),
        }


def _count(canaries: Ranking) -> dict[str, Any]:
    counts = Counter(one.health.state for one in canaries)
    return {
        "states": {state.value: counts[state] for state in HealthState},
        "affectingUsers": sum(one.health.affects_users for one in canaries),
    }


def _find_weight_before(record: Rollback, analysis: CanaryRevision | None) -> float | None:
    """The canary's weight before the rollback. None if it is unknown.

    A rollback that has changed no route itself has no weights, so the record of the analysis gives the answer.
    """
    earlier = [one.weight for one in (analysis.weights if analysis else ()) if one.since < record.started_at]
    return max((one.before for one in record.weights), default=earlier[-1] if earlier else None)


def _alert_document(record: Rollback) -> dict[str, Any] | None:
    alert = record.alert
    if alert is None:
        return None
    return {
        "name": alert.labels.get("alertname", ""),
        "labels": dict(alert.labels),
        "annotations": dict(alert.annotations),
        "startsAt": timestamp(alert.starts_at),
    }


def _list_markers(records: Sequence[CanaryRevision]) -> Iterator[timeline.Marker]:
    """Yields the markers of the timeline.

    Pullback's own actions, such as a weight that it has set back, move from the lane of people to that of the gates.
    """
    of_people = {entry.text for record in records for entry in record.timeline if entry.is_by_person}
    for marker in timeline.list_markers(records):
        is_own = marker.lane is timeline.Lane.PEOPLE and marker.text not in of_people
        yield dataclasses.replace(marker, lane=timeline.Lane.GATES, tone=timeline.Tone.WARNING) if is_own else marker
