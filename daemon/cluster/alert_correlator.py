"""Finds the canary of an alert in the cached cluster state, and keeps the result the same while the alert fires.

The labels of some alerts mean a canary only because it is active. Alertmanager repeats an alert after its rollback,
when another canary can be the only active one. The stored effects of the alert then decide.

Such an alert can also begin late, after the rollback of the canary whose errors have raised it. The result then names
that rollback as a doubt. An ambiguous alert stays ambiguous until all other candidates are rolled back.
"""

import dataclasses
import datetime
import heapq
from collections.abc import Collection, Mapping

from daemon.cluster import concerned_releases
from daemon.cluster.cache import ClusterCache
from daemon.cluster.correlation import alert_expression, drain_time, failed_versions, missed_alerts
from daemon.cluster.correlation.canary_identity import CanaryIdentity
from daemon.cluster.correlation.canary_index import CanaryIndex, ClusterNames, CorrelationResult
from daemon.cluster.indexes import RecordIndex, RouteIndex, discard
from daemon.cluster.policy.bake_failures import is_page_after_promotion
from daemon.cluster.policy.replica_canaries import ReplicaCanary, find_replica_canaries, is_canary
from daemon.model.alert import Alert, LabelNames
from daemon.model.canary import AlertPause, Canary, CanaryRef, Workload
from daemon.model.decision import Reason
from daemon.model.revision import MissedAlert
from daemon.model.rollback import AlertRecord, Rollback
from daemon.model.route import RouteRef, Service
from daemon.model.snapshot_parts import OtherRollback
from daemon.monitoring.request_metrics import traefik_ingresses
from daemon.traffic import ownership
from daemon.traffic.routing.backends import base_name
from daemon.traffic.routing.kinds import ROUTE_KINDS
from daemon.util import system
from daemon.util.parsing import formats

_MAX_RECENT_ALERTS = 256
_MAX_FAILED_VERSIONS = 3
_MAX_CLOCK_LEAD = datetime.timedelta(minutes=5)


class AlertCorrelator:
    """Matches alerts to canaries. The store keeps it up to date."""

    def __init__(
        self,
        cache: ClusterCache,
        index: CanaryIndex,
        labels: LabelNames,
        routes: RouteIndex,
        records: RecordIndex,
        canaries_by_service: Mapping[Service, set[CanaryRef]],
        clock: system.Clock,
    ) -> None:
        self._clock = clock
        self._cache = cache
        self._index = index
        self._labels = labels
        self._routes = routes
        self._records = records
        self._canaries_by_service = canaries_by_service
        self._cluster = ClusterNames(
            self._find_route_services, self._exists, self._find_route_backend, self._find_ingress_backend
        )
        self._paused: dict[CanaryRef, Canary] = {}
        self._paused_by_fingerprint: dict[str, set[CanaryRef]] = {}
        self._hidden: set[CanaryRef] = set()
        """The names of Rollouts in a release that are no canary, because a Flagger ``Canary`` has their name."""
        self._recent: dict[str, Alert] = {}
        """The alerts that have recently matched a canary, by fingerprint. A pause stores no labels, and a ``Rollback``
        only those of its first alert."""

    @property
    def index(self) -> CanaryIndex:
        return self._index

    def put(self, canary: Canary, identity: CanaryIdentity) -> None:
        self._index.put(identity)
        self._forget_pauses(canary.ref)
        for pause in canary.alert_pauses:
            self._paused[canary.ref] = canary
            self._paused_by_fingerprint.setdefault(pause.fingerprint, set()).add(canary.ref)

    def drop(self, ref: CanaryRef) -> None:
        self._index.drop(ref)
        self._forget_pauses(ref)

    def set_hidden_release(self, ref: CanaryRef, *, is_running: bool) -> None:
        (self._hidden.add if is_running else self._hidden.discard)(ref)

    def find_hidden_release(self, alert: Alert) -> CanaryRef | None:
        """The Rollout without a canary that an alert can be about. Its pods have no Deployment."""
        references = self._index.reader.read(alert.labels).references if self._hidden else ()
        if any(one.label == "deployment" for one in references):
            return None
        named = (CanaryRef(one.namespace, base_name(one.name)) for one in references if one.identifies)
        return next((ref for ref in named if ref in self._hidden), None)

    def replace_workload(self, before: Workload | None, after: Workload | None) -> None:
        if before is not None and after is not None and before.labels == after.labels:
            return
        if before is not None:
            self._index.pod_labels.remove(before.namespace, before.labels.items())
        if after is not None:
            self._index.pod_labels.add(after.namespace, after.labels.items())

    def correlate(self, labels: Mapping[str, str], selected: Collection[str] = ()) -> CorrelationResult:
        return self._index.correlate(labels, self._find_by_route_host, self._cluster, selected)

    def correlate_alert(self, alert: Alert) -> CorrelationResult:
        match = self._find_match(alert)
        if not alert.firing:
            return match

        if (ref := self.find_hidden_release(alert)) is not None:
            detail = f"a Flagger Canary and a Rollout are both named {ref}, and the Rollout has a release"
            return CorrelationResult(None, Reason.AMBIGUOUS, detail, candidates=(ref,), namespace=ref.namespace)
        if match.reason is Reason.UNMATCHED and not match.candidates:
            return self._explain_late_alert(alert, match)
        if match.ref is None:
            return match

        self._recent[alert.fingerprint] = alert
        if len(self._recent) > _MAX_RECENT_ALERTS:
            del self._recent[next(iter(self._recent))]

        if record := self._find_failed_version(alert, self._cache.canary(match.ref)):
            detail = f"it selects only the pods of Rollback {record.name}, and {match.ref} has another version now"
            return CorrelationResult(None, Reason.NAMES_ANOTHER_VERSION, detail, namespace=match.namespace)
        return match

    def _explain_late_alert(self, alert: Alert, match: CorrelationResult) -> CorrelationResult:
        """Returns ``match`` unless the alert is about a recent rollback, whose version no longer names a canary."""
        reader = self._index.reader
        namespace = "" if reader.is_infrastructure(match.namespace) else match.namespace
        for record in self._records.latest():
            ref = record.canary
            canary = self._cache.canary(record.canary)
            is_replaced = is_page_after_promotion(record) and canary is not None and canary.revision != record.revision
            if not failed_versions.can_follow(alert, record, namespace, is_replaced=is_replaced):
                continue
            failed = failed_versions.list_versions(record, self._cache.revisions(ref))
            ended = {version for version in failed if not self._index.is_under_analysis(version, namespace)}
            if failed_versions.is_late(alert, reader, ref.name, ended, is_removed=canary is None):
                detail = f"it selects only the pods of Rollback {record.name}, which get no requests"
                return CorrelationResult(None, Reason.NAMES_ANOTHER_VERSION, detail, namespace=match.namespace)
        return match

    def find_outdated_pauses(self, canary: Canary) -> list[AlertPause]:
        """The pauses whose alert can only be about an earlier version."""
        found = []
        for pause in canary.alert_pauses:
            recorded = (one.alert for one in self._records.of_alert(pause.fingerprint))
            known = filter(None, (self._recent.get(pause.fingerprint), *recorded))
            alert = next((one for one in known if one.starts_at == pause.starts_at), None)
            if alert is not None and self._find_failed_version(alert, canary):
                found.append(pause)
        return found

    def _find_failed_version(self, alert: Alert | AlertRecord, canary: Canary | None) -> Rollback | None:
        if canary is None:
            return None
        zeroed = filter(failed_versions.has_taken_traffic, self._cache.records(canary.ref))
        earlier = (record for record in zeroed if record.revision != canary.revision)
        last = heapq.nlargest(_MAX_FAILED_VERSIONS, earlier, key=lambda one: one.started_at)
        if not last or self._cache.workload(canary) is None:
            return None
        identity = self._index.identity(canary.ref)
        revisions = self._cache.revisions(canary.ref)
        return failed_versions.find_rollback(
            alert, identity, reader=self._index.reader, rollbacks=last, revisions=revisions
        )

    def _find_match(self, alert: Alert) -> CorrelationResult:
        match = alert_expression.correlate_alert(alert.labels, alert.generator_url, self._index, self.correlate)
        is_open = match.is_inferred or match.reason in missed_alerts.REASONS or (match.ref is None and not alert.firing)
        if not is_open:
            return match

        affected = self._find_affected(alert, match.namespace)
        if affected and match.ref not in affected:
            return self._keep_earlier_match(alert, min(affected), match)
        if match.ref is None:
            return match

        missed = self._find_ambiguous(alert, match.ref)
        if missed and not affected and not (match.names_nothing and self._is_last_candidate(match.ref, missed)):
            return dataclasses.replace(
                match, ref=None, reason=Reason.AMBIGUOUS, detail=missed.detail, candidates=(match.ref,)
            )
        return self._add_other_rollback(alert, match, match.namespace) if match.names_nothing else match

    def _keep_earlier_match(self, alert: Alert, ref: CanaryRef, present: CorrelationResult) -> CorrelationResult:
        """Keeps the match of an alert with ``ref``, although other canaries have begun or ended since. Such a change
        settles no doubt about the alert."""
        canary = self._paused.get(ref)
        alone = self._correlate_among(alert, (ref,))
        is_noted = canary is not None and any(one.fingerprint == alert.fingerprint for one in canary.noted_alerts)
        detail = "the same alert has matched it before"
        kept = CorrelationResult(ref, None, detail, is_about_application=is_noted, other_owner=alone.other_owner)
        if alone.names_nothing:
            kept = self._add_other_rollback(alert, kept, alone.namespace)
        # The next release of the other service can be what keeps the alert firing. The hold stays.
        is_only_held = kept.other_rollback is not None and not any(self._records.of_alert(alert.fingerprint))
        return present if is_only_held and ref in present.candidates else kept

    def _correlate_among(self, alert: Alert, refs: Collection[CanaryRef]) -> CorrelationResult:
        return alert_expression.correlate_among(
            alert.labels, alert.generator_url, index=self._index, correlate=self.correlate, refs=refs
        )

    def _find_ambiguous(self, alert: Alert, ref: CanaryRef) -> MissedAlert | None:
        stored = (*revision.missed_alerts for revision in self._cache.revisions(ref))
        return next((one for one in stored if one.key == alert.key and one.reason == Reason.AMBIGUOUS), None)

    def _is_last_candidate(self, ref: CanaryRef, missed: MissedAlert) -> bool:
        """Whether all candidates other than ``ref`` were rolled back. A promoted version still serves, and can keep the
        alert firing."""
        is_complete = len(missed.candidates) < missed_alerts.MAX_CANDIDATES
        return is_complete and all(self._was_rolled_back(one, missed.at) for one in missed.candidates if one != ref)

    def _was_rolled_back(self, ref: CanaryRef, since: datetime.datetime) -> bool:
        zeroed = filter(_is_real_zero, self._cache.records(ref))
        return any((record.timeline.completed_at or since) >= since for record in zeroed)

    def _add_other_rollback(self, alert: Alert, match: CorrelationResult, namespace: str) -> CorrelationResult:
        """Adds the last rollback of another canary that fits the alert, and had requests in the time that it covers."""
        if match.ref is None or not alert.firing:
            return match

        since = formats.add_seconds(self._find_start(alert, match.ref), -drain_time.estimate_delay(alert))
        recent = [
            OtherRollback(record.canary, zeroed_at)
            for record in self._records.latest()
            if (zeroed_at := record.timeline.zeroed_at) and zeroed_at > since and record.canary != match.ref
            if _is_real_zero(record) and self._has_served(record)
        ]
        if not recent:
            return match

        refs = {one.canary for one in recent}
        among = self._correlate_among(alert, {match.ref, *refs})
        # Of a deleted canary, only the namespace is known.
        deleted = (ref for ref in refs if self._cache.canary(ref) is None and namespace in {"", ref.namespace})
        fitting = {among.ref, *among.candidates, *deleted}
        found = (one for one in recent if one.canary in fitting)
        return dataclasses.replace(match, other_rollback=max(found, key=lambda one: one.zeroed_at, default=None))

    def _find_start(self, alert: Alert, ref: CanaryRef) -> datetime.datetime:
        """The start of an alert. The clock of its sender can be some minutes ahead, but the alert has begun before it
        first arrived."""
        if missed := self._find_ambiguous(alert, ref):
            return min(alert.starts_at, missed.at)
        now = self._clock.now()
        return now if now < alert.starts_at < now + _MAX_CLOCK_LEAD else alert.starts_at

    def _has_served(self, record: Rollback) -> bool:
        """Whether the revision of a rollback can have had requests. False if the records show that it has failed before
        its first one."""
        revisions = [one for one in self._cache.revisions(record.canary) if one.revision == record.revision]
        if record.weights or record.originals or not revisions:
            return True
        return any(step.weight for one in revisions for step in one.weights)

    def list_unresolved(self, alert: Alert) -> list[MissedAlert]:
        """The entries that still report this alert as firing."""
        stored = (*record.missed_alerts for record in self._cache.with_missed_alerts())
        return [missed for missed in stored if missed.key == alert.key and not missed.is_resolved]

    def is_about_application(self, alert: AlertRecord) -> bool:
        match = alert_expression.correlate_alert(alert.labels, alert.generator_url, self._index, self.correlate)
        return match.is_about_application

    def find_replica_canary(self, alert: Alert) -> ReplicaCanary | None:
        """The canary Deployment without a route that an alert names, or whose pod it names."""
        subject = self._index.reader.read(alert.labels)
        workloads = self._cache.workloads(subject.namespace)
        names = {one.name for one in subject.references if one.identifies and one.name in workloads}
        if subject.refusal or not any(is_canary(workloads[name]) for name in names):
            return None
        found = find_replica_canaries(workloads.values(), self._cache.canaries(), self._cache.find_own_route)
        return next((one for one in found if one.name in names), None)

    def find_candidates(self, match: CorrelationResult) -> tuple[CanaryRef, ...]:
        """The active canaries whose owners must learn of an alert without a match."""
        return concerned_releases.find(self._cache, self._index, match)

    def _find_affected(self, alert: Alert, namespace: str) -> set[CanaryRef]:
        """The canaries that this alert pauses, or else has rolled back."""
        paused = {
            ref
            for ref in self._paused_by_fingerprint.get(alert.fingerprint, ())
            for pause in self._paused[ref].alert_pauses
            if not alert.firing or (pause.fingerprint, pause.starts_at) == alert.key
        }
        records = self._records.of_alert(alert.fingerprint)
        found = paused or {one.canary for one in records if one.alert and one.alert.starts_at == alert.starts_at}
        is_global = not namespace or namespace in self._labels.infrastructure_namespaces
        return {ref for ref in found if is_global or self._is_in(ref, namespace)}

    def _is_in(self, ref: CanaryRef, namespace: str) -> bool:
        canary = self._cache.canary(ref)
        return ref.namespace == namespace or (canary is not None and canary.workload_namespace == namespace)

    def _forget_pauses(self, ref: CanaryRef) -> None:
        known = self._paused.pop(ref, None)
        for pause in known.alert_pauses if known else ():
            discard(self._paused_by_fingerprint, pause.fingerprint, ref)

    def _find_by_route_host(self, host: str) -> set[CanaryRef]:
        services = self._routes.services_of_host(host, self._canaries_by_service.keys(), self._cache.grants)
        return {*self._canaries_by_service.get(service, ()) for service in services}

    def _find_route_services(self, namespace: str, name: str) -> set[Service]:
        routes = filter(None, (self._routes.get(RouteRef(kind, namespace, name)) for kind in ROUTE_KINDS))
        grants = self._cache.grants
        return {
            one for route in routes for one in route.services if not ownership.refuse_declaration(route, one, grants)
        }

    def _find_route_backend(self, ref: RouteRef, rule: int, place: int) -> Service | None:
        route = self._routes.get(ref)
        if route is None:
            return None
        entries = next((one.backends for one in route.rules if one.index == rule), ())
        backend = entries[place].backend if place < len(entries) else None
        if backend is None or ownership.refuse_declaration(route, backend.key, self._cache.grants):
            return None
        return backend.key

    def _find_ingress_backend(self, name: str) -> Service | None:
        services = traefik_ingresses.list_possible_services(name)
        refs = {*self._index.find_by_service(service) for service in services}
        canaries = filter(None, map(self._cache.canary, refs))
        found = {traefik_ingresses.name_backends(self._cache.ingresses(canary)).get(name) for canary in canaries}
        found.discard(None)
        service = found.pop() if len(found) == 1 else None
        if service is None:
            return None
        namespace, _ = service
        return None if self._cache.find_ingress_namesake(name, namespace) else service

    def _exists(self, namespace: str, name: str) -> bool:
        return name in self._cache.workloads(namespace) or self._routes.names_service((namespace, name))


def _is_real_zero(record: Rollback) -> bool:
    return failed_versions.has_taken_traffic(record) and not record.is_drill
