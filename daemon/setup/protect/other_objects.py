"""Gives back what Pullback has borrowed beside the canary's own object: autoscalers, replicas, Services and GitOps.

A loan stays while it keeps a rolled-back or reverted version from its users. ``Removal`` then names it.
Autoscalers and Services are found by their marks, so they also return if their canary no longer exists.
"""

import dataclasses
import functools
from collections.abc import Callable, Set

from daemon.cluster.policy import revisions
from daemon.cluster.store import Store
from daemon.follow_ups.gitops import policy as gitops
from daemon.follow_ups.gitops.clients import GitOpsClient
from daemon.follow_ups.gitops.task import write_resumption
from daemon.kubernetes.borrowing import marks
from daemon.kubernetes.borrowing.borrower import AUTOSCALERS, Borrower
from daemon.kubernetes.gitops.field_owners import FieldOwners
from daemon.kubernetes.workloads import deployments
from daemon.model import loans
from daemon.model.canary import Canary, CanaryRef
from daemon.model.gitops import GitOpsOwner
from daemon.model.resources import SERVICES, Resource
from daemon.model.rollback_status import GITOPS
from daemon.revert.suspension import name_holder
from daemon.rollback.zero_proof import describe_paths_to_pods
from daemon.setup.protect import changes
from daemon.setup.protect.changes import Change, Removal
from daemon.setup.protect.hand_back import HandBack
from daemon.traffic.ownership import USER
from daemon.util.parsing.lenient import at, text

_AFTER_FIX = "deploy the next version, and run `pullback unprotect --all`"


@dataclasses.dataclass(frozen=True, slots=True)
class OtherObjects:
    """Plans to give back the objects beside a canary's own. Each method adds its changes to ``removal``."""

    hand_back: HandBack
    removal: Removal
    is_selected: Callable[[CanaryRef], bool]

    @property
    def _store(self) -> Store:
        return self.hand_back.view.store

    def _keeps_pods_away(self, canary: Canary | None) -> bool:
        """Whether pods of a rolled-back version would get users, or have caused an outage."""
        if canary is None or not self.hand_back.is_rolled_back(canary):
            return False
        statuses = self.hand_back.view.snapshots.route_statuses(canary)
        is_closed = bool(statuses) and all(status.at_zero for status in statuses)
        is_reached = not is_closed or bool(describe_paths_to_pods(self._store, canary, statuses))
        has_outage = revisions.has_outage(revisions.find_current(self._store.revisions(canary.ref), canary))
        return self.hand_back.has_daemon or is_reached or has_outage

    # -- objects with a mark

    async def plan_autoscalers(self, namespace: str) -> None:
        by_workload = {CanaryRef(one.workload_namespace, one.workload): one for one in self._store.canaries()}
        for resource in AUTOSCALERS:
            for document in await changes.find_all(self.hand_back.client, resource, namespace):
                ref = CanaryRef(document["metadata"]["namespace"], document["metadata"]["name"])
                target = CanaryRef(ref.namespace, text(at(document, "spec", "scaleTargetRef", "name")))
                if marks.has_mark(document, loans.find_loan(resource.kind)):
                    self._plan_loan(resource, ref, by_workload.get(target))

    def plan_services(self) -> None:
        by_service = {CanaryRef(one.workload_namespace, one.canary_service): one for one in self._store.canaries()}
        for ref in (CanaryRef(spec.namespace, spec.name) for spec in self._store.all_services() if spec.is_redirected):
            self._plan_loan(SERVICES, ref, by_service.get(ref))

    def _plan_loan(self, resource: Resource, ref: CanaryRef, canary: Canary | None) -> None:
        if not self.is_selected(canary.ref if canary else ref):
            return
        loan = loans.find_loan(resource.kind)
        subject = f"{resource.kind} {ref}"
        if self._keeps_pods_away(canary):
            self.removal.unfinished.append(f"{subject} keeps a rolled-back version from its users; {_AFTER_FIX}")
            return
        borrower = Borrower(self.hand_back.client, USER, resource, namespace=ref.namespace, name=ref.name)
        self.removal.changes.append(Change(f"{subject}: restore {loan}", lambda: borrower.give_back(loan)))

    # -- objects that the records of a canary name

    def plan_replicas(self, canary: Canary) -> None:
        """Plans to restore the replicas of a Deployment that Pullback has scaled to 0.

        A manifest with an autoscaler states no replicas, so no deployment would end the 0.
        """
        workload = self._store.workload(canary)
        scale_downs = [record.finish for record in self._store.revisions(canary.ref)]
        cleanups = [record.cleanup for record in self._store.records(canary.ref)]
        replicas = max((one.scaled_from for one in (*scale_downs, *cleanups) if one is not None), default=0)
        if canary.has_controller or workload is None or workload.replicas or not replicas:
            return
        subject = f"Deployment {workload.namespace}/{workload.name}"
        if self._keeps_pods_away(canary):
            self.removal.notes.append(f"{subject} is rolled back, and keeps 0 of its {replicas} replicas")
            return
        scale = functools.partial(deployments.scale, self.hand_back.client, canary.ref, workload, replicas)
        self.removal.changes.append(Change(f"{subject}: restore spec.replicas to {replicas}", scale))

    def plan_route_fields(self, canary: Canary) -> None:
        """Plans to give up Pullback's ownership of fields of routes, if no daemon runs. A daemon does that itself, a
        second after its write."""
        for route in self._store.routes(canary):
            if route.has_own_fields and not (route.controller_owner or self.hand_back.has_daemon):
                release = functools.partial(self.hand_back.view.routes.release_fields, route.ref)
                self.removal.changes.append(Change(f"{route.ref}: give up the ownership of its fields", release))

    async def plan_gitops(self, canary: Canary, finder: FieldOwners) -> None:
        records = self._store.records(canary.ref)
        entries = (one for record in records for one in record.follow_ups if one.saved_values and one.kind in GITOPS)
        owners = {GitOpsOwner(entry.kind, *entry.name.split("/", 1)) for entry in entries}
        # Without a daemon, a record stays active after the next deployment.
        in_force = self._store.revision_rollbacks(canary)
        needed = {gitops.holder_name(record) for record in in_force if record.is_active}
        reverted = self._store.reverted_workload(canary)
        if reverted is not None and (reverted.revert or reverted.undone_revert):
            found = await finder.of_template(canary)
            owners |= {found.owner} if found is not None and not found.problem else set()
            needed |= {name_holder(canary.ref)} if reverted.revert else set()
        for owner in sorted(owners):
            await self._plan_resumption(owner, canary.ref, needed)

    async def _plan_resumption(self, owner: GitOpsOwner, ref: CanaryRef, needed: Set[str]) -> None:
        """Plans to end the suspension of a GitOps object for one canary. ``needed`` are the holders whose rollback or
        revert Git would undo."""
        client = GitOpsClient(self.hand_back.client)
        state = await client.read(owner, None)
        if state is None or state.suspension is None:
            return
        own = tuple(holder for holder in state.suspension.holders if holder.startswith((f"{ref}/", name_holder(ref))))

        async def resume() -> None:
            """Ends the suspension. Several canaries can share the object, so it is read again."""
            latest = await client.read(owner, None)
            if latest is not None and (step := gitops.plan_resumption(latest, own)):
                await write_resumption(client, latest, step)

        if not (state.is_reconciling or needed.isdisjoint(own)):
            self.removal.unfinished.append(f"{owner} stays suspended, or Git would bring a version back; {_AFTER_FIX}")
        elif own:
            self.removal.changes.append(Change(f"{owner}: end the suspension for {ref}", resume))
