"""Gives a release back to its controller, so that it runs as before Pullback (invariants 29 and 31).

- One write ends the loans of the canary's object, and removes Pullback's webhooks and annotations.
- A hold ends. A version that is rolled back stays so: its controller learns that before it runs again.
- A daemon that keeps running also keeps what it needs for a rollback, a revert or a person's pause.
"""

import contextlib
import dataclasses

from daemon.app.cluster_view import ClusterView
from daemon.cluster.route_writer import RouteWriter
from daemon.kubernetes.borrowing.borrower import Borrower
from daemon.kubernetes.borrowing.edit import Edit
from daemon.kubernetes.canary_client import KubernetesCanaryClient
from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.flagger.canary import read_webhook_type
from daemon.kubernetes.flagger.writer import FlaggerWriter
from daemon.model import annotations, loans, protection, suspension, webhook_copy
from daemon.model.annotation_scope import split_name
from daemon.model.canary import Canary
from daemon.model.gate import WebhookType
from daemon.model.limit import TrafficLimit
from daemon.model.loans import Loan
from daemon.model.resources import CANARIES
from daemon.release.flagger import first_weight
from daemon.release.flagger.policy import rest
from daemon.setup.protect import webhooks
from daemon.setup.protect.changes import Change
from daemon.traffic.controllers.kinds import controller_of
from daemon.traffic.limit.traffic_limit import can_take_requests
from daemon.traffic.ownership import USER
from daemon.util import errors
from daemon.util.concurrency import conflicts
from daemon.util.parsing.lenient import at, mapping

_PROTECTION = (
    annotations.DETECTION,
    annotations.PROBE,
    annotations.PROTECTION,
    annotations.INSTALLATION,
    annotations.HOLD,
    annotations.REQUEST_REPEATED,
)
_FLAGGER_PROTECTION = (*_PROTECTION, annotations.HELD_AT, suspension.ANNOTATION, webhook_copy.ANNOTATION)
"""The annotations that are removed from a Canary of Flagger, which continues without Pullback's webhooks.

A Rollout keeps the annotation held-at, because a daemon needs it to let the Rollout continue.
"""


@dataclasses.dataclass(frozen=True, slots=True)
class HandBack:
    """Plans how each canary returns to its controller.

    ``daemon`` is NAMESPACE/NAME of the installation. ``has_daemon`` says that the daemon runs on, and ends what it has
    begun.
    """

    client: KubernetesClient
    view: ClusterView
    daemon: str
    has_daemon: bool

    def is_rolled_back(self, canary: Canary) -> bool:
        return self.view.snapshots.active_rollback(canary, None) is not None

    def _is_kept_by_daemon(self, canary: Canary) -> bool:
        """Whether a running daemon keeps the canary rolled back or paused.

        A rollback and a pause need no protection, so they outlast it. A hold ends even if the daemon is down.
        """
        return self.has_daemon and (self.is_rolled_back(canary) or canary.is_paused or bool(canary.active_alert_pauses))

    async def plan(self, canary: Canary) -> list[Change]:
        """Plans the change of the canary's own object, if it needs one."""
        if canary.is_by_replicas or canary.is_drill:
            return []

        edit = Edit(await self._find_borrower(canary).read())
        self._edit(canary, edit)
        kept = webhooks.read(edit.document)
        removed = [read_webhook_type(webhook) for webhook in webhooks.read(edit.stored) if webhook not in kept]
        fields = sorted({str(loan) for loan in canary.borrowed.intersection(self._list_due(canary))})
        actions = {
            f"remove {webhooks.describe(removed)}": removed,
            "switch the detection back to detection.mode": protection.is_expected(canary),
            f"restore {' and '.join(fields)}": fields,
            f"leave its release to {canary.controller}": self._needs_controller(canary),
        }
        description = "; ".join(action for action, applies in actions.items() if applies)
        if not (description or edit.as_patch()):
            return []

        subject = f"{canary.object_kind.kind} {canary.object_ref}"
        for_git = f"Remove the annotation {canary.scope.qualify(annotations.DETECTION)} from {subject}"
        change = Change(
            f"{subject}: {description or "remove Pullback's annotations"}",
            lambda: self._apply(canary),
            manifest=webhooks.build_manifest(edit.document, kept) if removed else None,
            comment=for_git if protection.is_expected(canary) else "",
        )
        return [change]

    async def _apply(self, canary: Canary) -> None:
        if _is_flagger(canary):
            await self._prepare_flagger(canary)
        elif canary.has_controller and not self._is_kept_by_daemon(canary):
            # A daemon would hold the Rollout again while it is protected.
            await self._find_borrower(canary).write(lambda edit: edit.annotate(dict.fromkeys(_PROTECTION)))
            await conflicts.retry(lambda: self._prepare_rollout(canary))
        await self._find_borrower(canary).change(lambda edit: self._edit(canary, edit))

    # -- the object

    def _edit(self, canary: Canary, edit: Edit) -> None:
        edit.give_back(*self._list_due(canary))
        present = webhooks.read(edit.stored)
        kept = [webhook for webhook in present if self._keeps_webhook(canary, webhook)]
        if kept != present:
            edit.replace(loans.WEBHOOKS, kept or None)
        scope = canary.scope.follow(mapping(at(edit.stored, "metadata", "annotations")))
        edit.annotate(scope.plan(dict.fromkeys(_FLAGGER_PROTECTION if _is_flagger(canary) else _PROTECTION)))
        if not self.has_daemon:
            names = mapping(at(edit.document, "metadata", "annotations"))
            # The hand-over removes the marks, because it needs them.
            state = [name for name in names if annotations.is_state(name) and not name.startswith(loans.MARK_PREFIX)]
            edit.annotate(dict.fromkeys(name for name in state if split_name(name)[0] not in scope.others))

    def _list_due(self, canary: Canary) -> list[Loan]:
        """The loans that end now."""
        kept: set[Loan] = set()
        if self.is_rolled_back(canary) or canary.abort_requested:
            kept.add(loans.ROLLBACK_WINDOW)
        if self.has_daemon:
            kept |= {loans.SKIP_ANALYSIS, loans.RESUME}
        if self._is_kept_by_daemon(canary):
            kept |= {loans.DEADLINE, loans.INTERVAL, loans.PAUSE}
        if self.has_daemon and canary.is_frozen:
            kept |= {loans.SUSPEND, loans.READY_THRESHOLD, loans.READY_DELAY, loans.ROLLOUT_DEADLINE}
        return [loan for loan in loans.list_loans(canary.object_kind.kind) if loan not in kept]

    def _keeps_webhook(self, canary: Canary, webhook: webhook_copy.Webhook) -> bool:
        """Whether a webhook stays in the Canary. Those of others do, and Pullback's rollback webhook does while a
        running daemon needs it to tell Flagger of an active rollback."""
        is_asked = self.has_daemon and any(record.is_active for record in self.view.store.records(canary.ref))
        if is_asked and read_webhook_type(webhook) == WebhookType.ROLLBACK:
            return True
        namespace, name = self.daemon.split("/")
        return not webhooks.is_own(webhook, f"{name}.{namespace}")

    # -- the controller

    def _needs_controller(self, canary: Canary) -> bool:
        if self._is_kept_by_daemon(canary) or not canary.has_controller:
            return canary.suspension is not None
        ended = controller_of(canary).enforce(canary, TrafficLimit(), 0.0, self.view.clock.now())
        is_held = canary.suspension is not None or canary.held_at is not None or ended.changes_controller
        return is_held or self.is_rolled_back(canary)

    def _can_stable_serve(self, canary: Canary) -> bool:
        """Whether stable can take the requests. If not, no controller may be told to remove the canary (invariant
        9)."""
        return can_take_requests(canary, self.view.store.reachable_stable(canary))

    async def _prepare_flagger(self, canary: Canary) -> None:
        """Before Flagger runs again, tells it of a rollback, or writes the weight from which it continues."""
        view = self.view
        # Also with a daemon, because it can be down. A person may lack the permission, which only it needs then.
        if self.is_rolled_back(canary) and rest.is_running(canary) and self._can_stable_serve(canary):
            try:
                await FlaggerWriter(self.client, lambda _: USER).set_failing(canary, is_failing=True)
            except errors.Rejected:
                if not self.has_daemon:
                    raise
        facts = first_weight.read_facts(view.store, view.snapshots, canary, None, is_failure_due=False)
        weight = rest.find_first_weight(facts)
        if weight is not None and facts.is_at_zero and canary.is_resting:
            # Without the permission for routes, Flagger begins at 0%. That only repeats the team's webhooks once.
            with contextlib.suppress(errors.Rejected):
                await first_weight.write(RouteWriter(view.store, view.routes), canary, weight)

    async def _prepare_rollout(self, known: Canary) -> None:
        """Aborts a version that is rolled back, and ends a hold. Raises Conflict if the Rollout has changed."""
        controller = controller_of(known)
        canaries = self._canaries
        canary = await canaries.read(known.ref)
        is_stable_ready = self._can_stable_serve(canary)
        if self.is_rolled_back(canary) and controller.needs_abort(canary, is_stable_ready=is_stable_ready):
            canary = await canaries.abort(canary.ref)
        ended = controller.enforce(canary, TrafficLimit(), 0.0, self.view.clock.now())
        if ended.changes_controller:
            await canaries.restrain(canary, ended)

    @property
    def _canaries(self) -> KubernetesCanaryClient:
        return KubernetesCanaryClient(self.client, self.view.store.canary)

    def _find_borrower(self, canary: Canary) -> Borrower:
        return self._canaries.find_borrower(canary)


def _is_flagger(canary: Canary) -> bool:
    return canary.object_kind.kind == CANARIES.kind
