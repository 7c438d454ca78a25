"""Plans the removal of what ``protect`` has added. It also works after the daemon is uninstalled."""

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


async def plan(
    hand_back: HandBack,
    installation: Installation | None,
    is_selected: Selection,
    *,
    settings: Settings,
    is_complete: bool,
) -> Removal:
    """``is_complete``: the store has all watched namespaces. Otherwise, what canaries share stays."""
    client = hand_back.client
    store = hand_back.view.store
    daemon = hand_back.daemon
    namespace = daemon.partition("/")[0]
    # The Services are first. While they have their annotation, the daemon would write its evidence again.
    removal = Removal(list(service_marks.plan_removal(client, store, is_selected)))
    await plan_hand_back(hand_back, removal, is_selected, settings)
    marked = installation.protected if installation is not None else set()
    is_last = all(map(is_selected, marked)) and is_complete and not has_others(store, is_selected)
    are_needs_known = is_complete and not has_others(store, lambda ref: is_selected(ref) or ref in marked)
    namespaces: set[str] | None = None if is_last else set()
    if installation is not None and is_last:
        removal.changes += await installation.plan_removal()
    elif installation is not None and are_needs_known:
        unused, namespaces = find_unused_gateways(installation, set(filter(is_selected, installation.protected)))
        if unused:
            removal.changes += await installation.plan_update(
                "remove the gateways that no other canary needs", lambda present: entries.remove(present, unused)
            )
    additions = await Additions.read(client, daemon, (PROMETHEUS_RULES, POD_MONITORS, SERVICE_MONITORS))
    refs = set(filter(is_selected, additions.canaries))
    removal.changes += await access.plan_removal(client, namespace, namespaces)
    removal.changes += await additions.plan_rule_removal(refs)
    removal.changes += additions.plan_access_removal(refs) + additions.plan_common_removal(namespaces)
    return removal


def has_others(store: Store, is_known: Callable[[CanaryRef], bool]) -> bool:
    """Whether a further canary is protected. If that was done through Git, no mark says which gateways it needs."""
    return any(one.detection_acts and not is_known(one.ref) for one in store.canaries())


def find_unused_gateways(
    installation: Installation, leaving: Set[CanaryRef], also_needed: Set[str] = frozenset()
) -> tuple[set[str], set[str]]:
    """The keys of the gateways that only the ``leaving`` canaries need, and the namespaces that have none left."""
    needed = installation.gateways_of(installation.protected - leaving) | also_needed
    unused = installation.gateways_of(leaving) - needed
    return unused, {key.partition("/")[0] for key in unused} - {key.partition("/")[0] for key in needed}


async def plan_hand_back(hand_back: HandBack, removal: Removal, is_selected: Selection, settings: Settings) -> None:
    """Adds the changes of the teams' objects. The daemon's own permissions are enough for them."""
    store = hand_back.view.store
    others = OtherObjects(hand_back, removal, is_selected)
    canaries = [canary for canary in store.canaries() if is_selected(canary.ref)]
    # Pullback pauses only the autoscalers of a pipeline. A deleted canary has left its records.
    namespaces = {canary.workload_namespace for canary in canaries if not canary.has_controller}
    namespaces |= {ref.namespace for ref in store.list_recorded() if is_selected(ref) and store.canary(ref) is None}
    for namespace in sorted(namespaces):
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


def _plan_thaw(hand_back: HandBack, is_selected: Selection) -> Iterator[Change]:
    """Nothing would keep a freeze, and a later installation would find it. It stays for canaries that stay."""
    store = hand_back.view.store
    client = KubernetesFreezeClient(hand_back.client)
    for freeze in store.all_freezes():
        refs = [canary.ref for canary in store.canaries_in(freeze.namespace)] or [CanaryRef(freeze.namespace, "")]
        if all(map(is_selected, refs)):
            description = f"Freeze {freeze.namespace}/{NAME}: delete; its releases were {describe(freeze.requests)}"
            yield Change(description, functools.partial(client.delete, freeze.namespace))


def find_of_others(store: Store, daemon: str) -> dict[CanaryRef, str]:
    """The canaries of other installations than ``daemon``, each with its installation. Webhooks decide first."""
    others = {}
    for canary in store.canaries():
        named = webhooks.list_installations(canary.own_webhooks) or {canary.installation or daemon}
        if daemon not in named:
            others[canary.ref] = min(named)
    return others


def describe_unread(view: ClusterView, refused: Collection[Resource], is_selected: Selection) -> Iterator[str]:
    """The objects that can still have Pullback's webhooks or holds, because the command could not read them."""
    yield from (f"no permission to list each {one.kind}" for one in refused if one.kind in CONTROLLER_KINDS)
    for one in view.unreadable.all():
        if one.kind in CONTROLLER_KINDS and is_selected(CanaryRef(one.namespace, one.name)):
            yield f"cannot read {one}"


def _describe_release(hand_back: HandBack, canary: Canary) -> Iterator[str]:
    """What happens to a release that Pullback has stopped, when no daemon is left."""
    ref = canary.ref
    limit = hand_back.view.snapshots.limit(canary)
    stops = "; ".join(stated.detail for stated in limit.restrictions if stated.cause.traits.pages_if_promoted)
    has_closed_rules = any(record.closed_rules for record in hand_back.view.store.revisions(ref))
    if hand_back.is_rolled_back(canary):
        yield f"{ref} stays rolled back until its next deployment"
    elif canary.has_controller and canary.is_under_analysis and (canary.is_held or canary.is_paused or stops):
        yield f"{ref}: {canary.controller} now continues a release that Pullback has stopped: {stops}"
    elif has_closed_rules:
        yield f"{ref}: its routes keep the rules that Pullback has lowered, until they are deployed again"
    if loans.ROLLBACK_WINDOW in canary.borrowed and canary.abort_requested:
        yield f"{ref} lacks {loans.ROLLBACK_WINDOW} until its next deployment, because that field undoes the abort"


def _describe_unfinished(canary: Canary, store: Store) -> Iterator[str]:
    ref = canary.ref
    for record in store.records(ref):
        if record.is_active:
            wait = "wait" if canary.has_controller else "deploy the next version"  # only a controller ends it by itself
            yield f"{ref}: a rollback is active; {wait}, or run `pullback release {ref.name} -n {ref.namespace}`"
        elif record.needs_route_restore:
            yield f"{ref}: Pullback restores the routes of {record.name} at the next release"
    if any(one.closed_rules for one in store.revisions(ref)):
        yield f"{ref}: its opt-in rules lead to stable; Pullback restores them at the next release"
    if canary.analysis_skipped is not None:
        yield f"{ref}: a revert is in progress; wait for its end"
    if not canary.has_gates and (canary.is_paused or canary.active_alert_pauses):
        yield f"{ref}: Pullback has paused it; run `pullback resume {ref.name} -n {ref.namespace} --alerts`"
