"""Gives a release back to its controller, so that it runs as before Pullback (invariant 29).

A hold ends. A version that is rolled back stays so: its controller learns that before it runs again.
Without a daemon, the fields that Pullback has changed for a time get their values back here.
"""

import contextlib
import dataclasses
from collections.abc import Mapping
from typing import Any

from daemon.app.cluster_view import ClusterView
from daemon.cluster.route_writer import RouteWriter
from daemon.kubernetes.canary_client import KubernetesCanaryClient
from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.flagger.adapter import FlaggerAdapter
from daemon.kubernetes.flagger.canary import read_webhook_type
from daemon.kubernetes.flagger.writer import FlaggerWriter, Patch, plan_suspension
from daemon.model import annotations, webhook_copy
from daemon.model.canary import Canary
from daemon.model.gate import WebhookType
from daemon.model.limit import TrafficLimit
from daemon.release.flagger import first_weight
from daemon.release.flagger.policy import rest
from daemon.setup.protect import webhooks
from daemon.traffic.controllers.early_pass import plan_interval
from daemon.traffic.controllers.kinds import controller_of
from daemon.traffic.controllers.progress_deadline import plan_orphan_restore
from daemon.traffic.limit.traffic_limit import can_take_requests
from daemon.traffic.ownership import USER
from daemon.util import errors

_MARKS = (annotations.DETECTION, annotations.PROTECTION, annotations.HOLD, annotations.HELD_AT)


@dataclasses.dataclass(frozen=True, slots=True)
class HandBack:
    """``service`` is NAME.NAMESPACE of the daemon. ``has_daemon``: it keeps running, and ends what it has begun."""

    client: KubernetesClient
    view: ClusterView
    service: str
    has_daemon: bool

    @property
    def _canaries(self) -> KubernetesCanaryClient:
        return KubernetesCanaryClient(self.client, self.view.store.canary)

    def is_rolled_back(self, canary: Canary) -> bool:
        return self.view.snapshots.active_rollback(canary, None) is not None

    def _can_stable_serve(self, canary: Canary) -> bool:
        """Otherwise no controller may be told to remove the canary (invariant 9)."""
        return can_take_requests(canary, self.view.store.reachable_stable(canary))

    def list_kept_webhooks(self, canary: Canary, document: Mapping[str, Any]) -> list[webhook_copy.Webhook]:
        """A running daemon tells Flagger of an active rollback through its webhook."""
        is_asked = self.has_daemon and any(record.is_active for record in self.view.store.records(canary.ref))
        return [
            webhook
            for webhook in webhooks.read(document)
            if not webhooks.is_own(webhook, self.service)
            or (is_asked and read_webhook_type(webhook) == WebhookType.ROLLBACK)
        ]

    def has_flagger_work(self, canary: Canary) -> bool:
        """Whether ``to_flagger`` has more to do than to remove webhooks."""
        is_changed = canary.analysis_skipped or canary.saved_progress_deadline or self.is_rolled_back(canary)
        return bool(canary.suspension or (is_changed and not self.has_daemon))

    async def to_flagger(self, canary: Canary) -> None:
        """One write ends the suspension, and removes the webhooks with the marks that would bring them back."""
        view, writer = self.view, FlaggerWriter(self.client, lambda _: USER)
        await self._keep_rollback(canary, writer)
        if not self.has_daemon:
            await self._restore_fields(canary)
        facts = first_weight.read_facts(view.store, view.snapshots, canary, None, is_failure_due=False)
        weight = rest.find_first_weight(facts)
        if weight is not None and facts.is_at_zero and canary.is_resting:
            # Without the permission for routes, Flagger begins at 0%. That only repeats the team's webhooks once.
            with contextlib.suppress(errors.Rejected):
                await first_weight.write(RouteWriter(view.store, view.routes), canary, weight)

        def plan(document: Mapping[str, Any]) -> Patch:
            patch = plan_suspension(document, None)
            patch.annotations |= dict.fromkeys((*_MARKS, webhook_copy.ANNOTATION))
            if (kept := self.list_kept_webhooks(canary, document)) != webhooks.read(document):
                patch.analysis["webhooks"] = kept or None
            return patch

        await writer.change(canary.ref, plan)

    async def _keep_rollback(self, canary: Canary, writer: FlaggerWriter) -> None:
        """Also with a daemon, because it can be down. A person may lack the permission, which only it needs then."""
        if not (self.is_rolled_back(canary) and rest.is_running(canary) and self._can_stable_serve(canary)):
            return
        try:
            await writer.set_failing(canary, is_failing=True)
        except errors.Rejected:
            if not self.has_daemon:
                raise

    async def _restore_fields(self, canary: Canary) -> None:
        if deadline := plan_orphan_restore(canary, ()):
            await self._canaries.restore_deadline(canary.ref, deadline.found, deadline.original)
        if canary.analysis_skipped is not None:
            await FlaggerAdapter(self.client, USER).restore_analysis(canary)
        if interval := plan_interval(canary, is_due=False):
            await self._canaries.set_interval(await self._canaries.read(canary.ref), interval.interval)

    async def to_rollout(self, canary: Canary) -> None:
        """Only without a daemon, which would hold the Rollout again. Raises Conflict if the Rollout has changed."""
        controller, canaries = controller_of(canary), self._canaries
        is_stable_ready = self._can_stable_serve(canary)
        if self.is_rolled_back(canary) and controller.needs_abort(canary, is_stable_ready=is_stable_ready):
            canary = await canaries.abort(canary.ref)
        ended = controller.enforce(canary, TrafficLimit(), 0.0, self.view.clock.now())
        if ended.changes_controller:
            canary = await canaries.restrain(canary, ended)
        await canaries.annotate(dataclasses.replace(canary, resource_version=""), dict.fromkeys(_MARKS))
