"""Plans the removal of what ``protect`` has added. The plan also works after the daemon is uninstalled.

- The teams' objects are handed back first. Then Pullback's own additions go.
- What all canaries share goes with the last protected canary.
- A gateway goes earlier if it is certain that no remaining canary needs it.
- A command that cannot see all watched namespaces leaves everything that canaries share.
- With a daemon, the plan lists what cannot end yet. Without one, it notes what becomes of each stopped release.
"""

import contextlib
import functools
from collections.abc import Callable, Collection, Iterator, Set

from daemon.app import gitops
from daemon.app.cluster_view import ClusterView
from daemon.cluster.store import Store
from daemon.kubernetes.records.freeze_client import KubernetesFreezeClient
from daemon.model import loans
from daemon.model.canary import Canary, CanaryRef
from daemon.model.freeze import NAME, describe
from daemon.model.resources import CONTROLLER_KINDS, Resource
from daemon.settings import Settings
from daemon.setup.protect import service_marks, webhooks
from daemon.setup.protect.additions import Additions
from daemon.setup.protect.changes import Change, Removal
from daemon.setup.protect.gateways import access, entries
from daemon.setup.protect.hand_back import HandBack
from daemon.setup.protect.installation import Installation
from daemon.setup.protect.other_objects import OtherObjects
from daemon.setup.protect.prometheus_operator import POD_MONITORS, PROMETHEUS_RULES, SERVICE_MONITORS
from daemon.util import errors

type Selection = Callable[[CanaryRef], bool]
"""Says whether a canary is to lose its protection."""


async def plan(
    hand_back: HandBack,
    installation: Installation | None,
    is_selected: Selection,
    *,
    settings: Settings,
    is_complete: bool,
) -> Removal:
    """Returns the changes that end the protection of the selected canaries, in their order.

    ``is_complete`` is true if the store has all watched namespaces. Otherwise, what canaries share stays.
    """
    client = hand_back.client
    store = hand_back.view.store
    daemon = hand_back.daemon
    daemon_namespace = daemon.partition("/")[0]
    # The Services are first. While they have their annotation, the daemon would write its evidence again.
    removal = Removal(list(service_marks.plan_removal(client, store, is_selected)))
    await plan_hand_back(hand_back, removal, is_selected, settings)

    gateway_namespaces: set[str] | None = set()
    if is_complete:
        gateway_namespaces = await _plan_installation(installation, removal, store, is_selected)

    additions = await Additions.read(client, daemon, (PROMETHEUS_RULES, POD_MONITORS, SERVICE_MONITORS))
    refs = set(filter(is_selected, additions.canaries))
    removal.changes += await access.plan_removal(client, daemon_namespace, gateway_namespaces)
    removal.changes += await additions.plan_rule_removal(refs)
    removal.changes += additions.plan_access_removal(refs) + additions.plan_common_removal(gateway_namespaces)
    return removal


async def _plan_installation(
    installation: Installation | None, removal: Removal, store: Store, is_selected: Selection
) -> set[str] | None:
    """Adds the changes of the installation to ``removal``. ``store`` must have all watched namespaces.

    Returns the namespaces in which no gateway is needed any more. Returns None if no protected canary remains, so that
    everything shared goes.
    """
    marked = installation.protected if installation is not None else set()
    is_last = all(map(is_selected, marked)) and not has_others(store, is_selected)
    if is_last:
        if installation is not None:
            removal.changes += await installation.plan_removal()
        return None

    are_needs_known = not has_others(store, lambda ref: is_selected(ref) or ref in marked)
    if installation is None or not are_needs_known:
        return set()
    unused, namespaces = find_unused_gateways(installation, set(filter(is_selected, marked)))
    if unused:
        removal.changes += await installation.plan_update(
            "remove the gateways that no other canary needs", lambda present: entries.remove(present, unused)
        )
    return namespaces


def has_others(store: Store, is_known: Callable[[CanaryRef], bool]) -> bool:
    """Whether a canary is protected besides the known ones.

    If it was protected through Git, no mark says which gateways it needs.
    """
    return any(canary.detection_acts and not is_known(canary.ref) for canary in store.canaries())


def find_unused_gateways(
    installation: Installation, leaving: Set[CanaryRef], also_needed: Set[str] = frozenset()
) -> tuple[set[str], set[str]]:
    """Returns the keys of the gateways that only the ``leaving`` canaries need, and the namespaces that have none left.

    Example: the leaving canaries need ``edge/a`` and ``mesh/b``, and another canary needs ``edge/c``. Then ``edge/a``
    and ``mesh/b`` are unused, and only ``mesh`` has no gateway left.
    """
    needed = installation.gateways_of(installation.protected - leaving) | also_needed
    unused = installation.gateways_of(leaving) - needed
    return unused, _list_namespaces(unused) - _list_namespaces(needed)


def _list_namespaces(gateway_keys: Set[str]) -> set[str]:
    return {key.partition("/")[0] for key in gateway_keys}


async def plan_hand_back(hand_back: HandBack, removal: Removal, is_selected: Selection, settings: Settings) -> None:
    """Adds the changes of the teams' objects to ``removal``. The daemon's own permissions are enough for them."""
    store = hand_back.view.store
    others = OtherObjects(hand_back, removal, is_selected)
    canaries = [canary for canary in store.canaries() if is_selected(canary.ref)]

    for namespace in _find_autoscaler_namespaces(store, canaries, is_selected):
        with removal.confine(f"an autoscaler in {namespace}, if it is paused,"):
            await others.plan_autoscalers(namespace)
    others.plan_services()
    if not hand_back.has_daemon:
        removal.changes += _plan_thaw(hand_back, is_selected)

    for canary in canaries:
        with removal.confine(str(canary.ref)), contextlib.suppress(errors.NotFound):
            removal.changes += await hand_back.plan(canary)
            others.plan_replicas(canary)
            others.plan_route_fields(canary)
            await others.plan_gitops(canary, gitops.build_owners(settings, hand_back.client))
        if hand_back.has_daemon:
            removal.unfinished += _describe_unfinished(canary, store)
        else:
            removal.notes += _describe_release(hand_back, canary)


def _find_autoscaler_namespaces(store: Store, canaries: Collection[Canary], is_selected: Selection) -> list[str]:
    """Returns the namespaces in which Pullback can have paused an autoscaler for a selected canary."""
    # Pullback pauses only the autoscalers of a pipeline. A deleted canary has left its records.
    of_pipelines = {canary.workload_namespace for canary in canaries if not canary.has_controller}
    of_deleted = {ref.namespace for ref in store.list_recorded() if is_selected(ref) and store.canary(ref) is None}
    return sorted(of_pipelines | of_deleted)


def _plan_thaw(hand_back: HandBack, is_selected: Selection) -> Iterator[Change]:
    """Yields the deletion of each freeze whose canaries are all selected. A freeze stays for canaries that stay.

    Without a daemon, nothing would keep a freeze, and a later installation would find it.
    """
    store = hand_back.view.store
    client = KubernetesFreezeClient(hand_back.client)
    for freeze in store.all_freezes():
        refs = [canary.ref for canary in store.canaries_in(freeze.namespace)] or [CanaryRef(freeze.namespace, "")]
        if all(map(is_selected, refs)):
            description = f"Freeze {freeze.namespace}/{NAME}: delete; its releases were {describe(freeze.requests)}"
            yield Change(description, functools.partial(client.delete, freeze.namespace))


def find_of_others(store: Store, daemon: str) -> dict[CanaryRef, str]:
    """Returns the canaries of other installations than ``daemon``, each with its installation.

    The webhooks of a canary decide first. A canary that names no installation belongs to ``daemon``.
    """
    others = {}
    for canary in store.canaries():
        named = webhooks.list_installations(canary.own_webhooks) or {canary.installation or daemon}
        if daemon not in named:
            others[canary.ref] = min(named)
    return others


def describe_unread(view: ClusterView, refused: Collection[Resource], is_selected: Selection) -> Iterator[str]:
    """Yields a text for the objects that the command could not read. They can still have webhooks or holds."""
    for resource in refused:
        if resource.kind in CONTROLLER_KINDS:
            yield f"no permission to list each {resource.kind}"
    for unreadable in view.unreadable.all():
        if unreadable.kind in CONTROLLER_KINDS and is_selected(CanaryRef(unreadable.namespace, unreadable.name)):
            yield f"cannot read {unreadable}"


def _describe_release(hand_back: HandBack, canary: Canary) -> Iterator[str]:
    """Yields what happens to a release that Pullback has stopped, when no daemon is left."""
    ref = canary.ref
    limit = hand_back.view.snapshots.limit(canary)
    stops = "; ".join(stated.detail for stated in limit.restrictions if stated.cause.traits.pages_if_promoted)
    is_stopped = canary.is_held or canary.is_paused or bool(stops)
    has_closed_rules = any(record.closed_rules for record in hand_back.view.store.revisions(ref))

    if hand_back.is_rolled_back(canary):
        yield f"{ref} stays rolled back until its next deployment"
    elif canary.has_controller and canary.is_under_analysis and is_stopped:
        yield f"{ref}: {canary.controller} now continues a release that Pullback has stopped: {stops}"
    elif has_closed_rules:
        yield f"{ref}: its routes keep the rules that Pullback has lowered, until they are deployed again"

    if loans.ROLLBACK_WINDOW in canary.borrowed and canary.abort_requested:
        yield f"{ref} lacks {loans.ROLLBACK_WINDOW} until its next deployment, because that field undoes the abort"


def _describe_unfinished(canary: Canary, store: Store) -> Iterator[str]:
    """Yields what the daemon still does for the canary, each with the way in which it ends."""
    ref = canary.ref
    for record in store.records(ref):
        if record.is_active:
            wait = "wait" if canary.has_controller else "deploy the next version"  # only a controller ends it by itself
            yield f"{ref}: a rollback is active; {wait}, or run `pullback release {ref.name} -n {ref.namespace}`"
        elif record.needs_route_restore:
            yield f"{ref}: Pullback restores the routes of {record.name} at the next release"

    if any(record.closed_rules for record in store.revisions(ref)):
        yield f"{ref}: its opt-in rules lead to stable; Pullback restores them at the next release"
    if canary.analysis_skipped is not None:
        yield f"{ref}: a revert is in progress; wait for its end"
    if not canary.has_gates and (canary.is_paused or canary.active_alert_pauses):
        yield f"{ref}: Pullback has paused it; run `pullback resume {ref.name} -n {ref.namespace} --alerts`"
