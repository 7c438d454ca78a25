"""Plans the removal of what ``protect`` has added. It also works after the daemon is uninstalled."""

import dataclasses
from collections.abc import Callable, Iterator, Set

from daemon.app.cluster_view import ClusterView
from daemon.cluster.store import Store
from daemon.kubernetes.canary_client import KubernetesCanaryClient
from daemon.kubernetes.client import KubernetesClient
from daemon.model import annotations, protection
from daemon.model.canary import Canary, CanaryRef
from daemon.model.resources import CANARIES
from daemon.setup.doctor.flagger_config import webhook_type
from daemon.setup.protect import service_marks, webhooks
from daemon.setup.protect.additions import Additions
from daemon.setup.protect.changes import Change
from daemon.setup.protect.gateways import access, entries
from daemon.setup.protect.hand_back import HandBack
from daemon.setup.protect.installation import Installation
from daemon.setup.protect.prometheus_operator import POD_MONITORS, PROMETHEUS_RULES, SERVICE_MONITORS
from daemon.traffic.controllers.kinds import controller_of

_DETECTION_OFF = "switch the detection back to detection.mode"


@dataclasses.dataclass(slots=True)
class Removal:
    """``unfinished``: what the daemon must still restore before it is uninstalled."""

    changes: list[Change] = dataclasses.field(default_factory=list)
    unfinished: list[str] = dataclasses.field(default_factory=list)


async def plan(
    client: KubernetesClient,
    view: ClusterView,
    installation: Installation | None,
    daemon: str,
    is_selected: Callable[[CanaryRef], bool],
    *,
    is_complete: bool,
) -> Removal:
    """``daemon`` is NAMESPACE/NAME of the installation, also if it no longer exists. ``is_complete``: the store
    has all watched namespaces. Otherwise, what canaries share stays."""
    store, (namespace, name) = view.store, daemon.split("/")
    hand_back = HandBack(client, view, f"{name}.{namespace}", has_daemon=installation is not None)
    # The Services are first. While they have their annotation, the daemon would write its evidence again.
    removal = Removal(list(service_marks.plan_removal(client, store, is_selected)))
    for canary in (one for one in store.canaries() if is_selected(one.ref)):
        removal.unfinished += _describe_unfinished(canary, store) if hand_back.has_daemon else ()
        removal.changes += await plan_canary(hand_back, canary)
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


async def plan_canary(hand_back: HandBack, canary: Canary) -> list[Change]:
    """The changes of the canary's own object."""
    if controller_of(canary).traits.polls_gates:
        return await _plan_flagger(hand_back, canary)
    is_held = canary.held_at is not None or hand_back.is_rolled_back(canary)
    if canary.has_controller and is_held and not hand_back.has_daemon:
        description = f"{canary.object_kind.kind} {canary.object_ref}: leave its release to {canary.controller}"
        return [Change(description, lambda: hand_back.to_rollout(canary), comment=_describe_for_git(canary))]
    if canary.is_by_replicas or not protection.is_expected(canary):
        return []
    canaries = KubernetesCanaryClient(hand_back.client, {canary.ref: canary}.get)
    # The daemon needs the annotation held-at of a Rollout to let it continue.
    names = [annotations.DETECTION, annotations.PROTECTION, *([annotations.HOLD] if canary.hold else [])]
    return [Change(
        f"{canary.object_kind.kind} {canary.object_ref}: {_DETECTION_OFF}",
        lambda: canaries.annotate(dataclasses.replace(canary, resource_version=""), dict.fromkeys(names)),
        comment=_describe_for_git(canary),
    )]  # fmt: skip


async def _plan_flagger(hand_back: HandBack, canary: Canary) -> list[Change]:
    document = await hand_back.client.get(CANARIES, canary.ref.namespace, canary.ref.name)
    (document["metadata"].get("annotations") or {}).pop(annotations.DETECTION, None)
    kept, is_marked = hand_back.list_kept_webhooks(canary, document), protection.is_expected(canary)
    removed = [webhook_type(webhook) for webhook in webhooks.read(document) if webhook not in kept]
    actions = {
        f"remove {webhooks.describe(removed)}": removed,
        _DETECTION_OFF: is_marked,
        "leave its release to Flagger": hand_back.has_flagger_work(canary),
    }
    description = "; ".join(action for action, applies in actions.items() if applies)
    if not (description or canary.webhook_copy):
        return []
    return [Change(
        f"Canary {canary.ref}: {description or 'forget its webhooks'}",
        lambda: hand_back.to_flagger(canary),
        manifest=webhooks.build_manifest(document, kept) if removed else None,
        comment=_describe_for_git(canary) if is_marked else "",
    )]  # fmt: skip


def _describe_for_git(canary: Canary) -> str:
    return f"Remove the annotation {annotations.DETECTION} from {canary.object_kind.kind} {canary.object_ref}"


def _describe_unfinished(canary: Canary, store: Store) -> Iterator[str]:
    ref = canary.ref
    for record in store.records(ref):
        is_paused = record.cleanup is not None and any(one.restored_at is None for one in record.cleanup.autoscalers)
        if record.is_active:
            wait = "wait" if canary.has_controller else "deploy the next version"  # only a controller ends it by itself
            yield f"{ref}: a rollback is active; {wait}, or run `pullback release {ref.name} -n {ref.namespace}`"
        elif is_paused or record.needs_route_restore:
            yield f"{ref}: Pullback restores the routes and autoscalers of {record.name} at the next release"
    if any(one.closed_rules for one in store.revisions(ref)):
        yield f"{ref}: its opt-in rules lead to stable; Pullback restores them at the next release"
    if canary.analysis_skipped is not None:
        yield f"{ref}: a revert is in progress; wait for its end"
    if not canary.has_gates and (canary.is_paused or canary.active_alert_pauses):
        yield f"{ref}: Pullback has paused it; run `pullback resume {ref.name} -n {ref.namespace} --alerts`"
