"""Adds and removes Pullback's webhooks in a Flagger ``Canary``. Other webhooks stay as they are."""

import urllib.parse
from collections.abc import Mapping, Sequence
from typing import Any

from daemon.doctor.flagger_config import webhook_type
from daemon.kubernetes import flagger
from daemon.kubernetes.client import KubernetesClient
from daemon.model.annotations import HELD_AT, HOLD, PROTECTION
from daemon.model.gate import WebhookType
from daemon.model.resources import CANARIES
from daemon.model.route import PatchOperation
from daemon.ownership import USER
from daemon.parsing.lenient import at, mapping, sequence
from daemon.protect.changes import Change

Webhook = Mapping[str, Any]

_STATE_ANNOTATIONS = (
    "kubectl.kubernetes.io/",
    "paused-by.pullback.dev/",
    "resolved.pullback.dev/",
    PROTECTION,
    HOLD,
    HELD_AT,
)


def read(canary: Mapping[str, Any]) -> list[Webhook]:
    return list(sequence(at(canary, "spec", "analysis", "webhooks")))


def is_own(webhook: Webhook, service: str) -> bool:
    """``service`` is NAME.NAMESPACE of the daemon. Other services also have short paths such as ``/rollback``."""
    url = urllib.parse.urlsplit(flagger.read_webhook_url(webhook))
    return flagger.WEBHOOK_PATH in url.path or f"{url.hostname}.".startswith(f"{service}.")


def describe_repeated(present: Sequence[Webhook], service: str) -> str:
    """A note on the team's own ``pre-rollout`` webhooks. Empty if there are none."""
    hooks = (hook for hook in present if webhook_type(hook) == WebhookType.PRE_ROLLOUT and not is_own(hook, service))
    names = ", ".join(str(hook.get("name")) for hook in hooks)
    return names and (
        f"its pre-rollout webhooks ({names}) can run again after a strike, because Flagger calls them at each "
        "interval while the weight is 0; they must be safe to repeat"
    )


def describe_helm_release(canary: Mapping[str, Any], *, gates: bool) -> str:
    """A warning for a ``Canary`` that Helm deploys. Empty for any other."""
    release = str(canary["metadata"].get("annotations", {}).get("meta.helm.sh/release-name", ""))
    loss = "without checks, soak times or an approval" if gates else "although Pullback holds them"
    return release and (
        f"the next helm upgrade of {release} can remove the webhooks, and Flagger then promotes versions {loss}; "
        "add the webhooks to the chart (-o yaml prints them)"
    )


def add(
    present: Sequence[Webhook],
    service: str,
    url: str,
    namespace: str,
    password: str,
    *,
    gates: bool,
    with_pre_rollout: bool = False,
) -> list[Webhook]:
    """Also gives Pullback's existing webhooks the current credentials. Without ``gates``, it adds only holds."""
    built: dict[str, dict[str, Any]] = {
        one["type"]: one for one in flagger.build_webhooks(url, namespace, password, with_counted=True)
    }
    for one in () if password else built.values():
        one["url"] = one["url"].replace(f"{namespace}:@", "")
    if gates:
        missing = built.keys() - ({WebhookType.ROLLOUT} if with_pre_rollout else flagger.COUNTED_WEBHOOKS)
        present = [one for one in present if not (is_own(one, service) and flagger.is_hold_only(one))]
    else:
        missing = {WebhookType.ROLLBACK, *flagger.HOLD_WEBHOOKS}
        for type_ in flagger.HOLD_WEBHOOKS:
            built[type_]["metadata"] = dict(flagger.HOLD_ONLY)
    webhooks = []
    for webhook in present:
        own = built.get(webhook_type(webhook)) if is_own(webhook, service) else None
        if own is None:
            webhooks.append(webhook)
            continue
        missing.discard(own["type"])
        is_outdated = password and f"//{namespace}:{password}@" not in str(webhook.get("url"))
        muted = {"muteAlert": True, **webhook} if "muteAlert" in own else webhook
        webhooks.append({**muted, "url": own["url"]} if is_outdated else muted)
    return [*webhooks, *(one for type_, one in built.items() if type_ in missing)]


def plan(client: KubernetesClient, canary: Mapping[str, Any], wanted: Sequence[Webhook]) -> list[Change]:
    present, metadata, analysis = read(canary), canary["metadata"], canary["spec"].get("analysis")
    if list(wanted) == present:
        return []
    written = [webhook_type(one) for one in wanted if one not in present]
    types = written or [webhook_type(one) for one in present if one not in wanted]
    changed = {key: value for key, value in mapping(analysis).items() if key != "webhooks"}
    changed |= {"webhooks": list(wanted)} if wanted else {}
    namespace, name = metadata["namespace"], metadata["name"]

    async def apply() -> None:
        operations = [
            PatchOperation("test", "/spec/analysis", analysis),
            PatchOperation("add", "/spec/analysis", changed),
        ]
        patched = await client.patch(USER, CANARIES, namespace, name, operations)
        await client.release_fields(USER, CANARIES, namespace, name, document=patched)

    annotations = {
        key: one for key, one in metadata.get("annotations", {}).items() if not key.startswith(_STATE_ANNOTATIONS)
    }
    kept = {"namespace": namespace, "name": name, "labels": metadata.get("labels"), "annotations": annotations}
    manifest = {
        "apiVersion": CANARIES.api_version,
        "kind": CANARIES.kind,
        "metadata": {key: value for key, value in kept.items() if value},
        "spec": {**canary["spec"], "analysis": changed},
    }
    action = f"{'set' if written else 'remove'} the webhook{'s' if len(types) > 1 else ''} {', '.join(types)}"
    if not set(written).isdisjoint(flagger.HOLD_WEBHOOKS):
        action += "; its releases then wait while Pullback does not run"
    if WebhookType.PRE_ROLLOUT in written:
        action += "; Flagger counts a refusal of pre-rollout, or a missing answer, as a failed check"
    return [Change(f"Canary {namespace}/{name}: {action}", apply, manifest)]
