"""Adds and removes Pullback's webhooks in a Flagger ``Canary``. Other webhooks stay as they are."""

import re
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from daemon.kubernetes.borrowing.edit import Edit
from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.flagger.canary import (
    COUNTED_WEBHOOKS,
    HOLD_ONLY,
    HOLD_WEBHOOKS,
    WEBHOOK_PATH,
    build_webhooks,
    calls_pullback,
    is_hold_only,
    read_webhook_url,
)
from daemon.kubernetes.flagger.writer import FlaggerWriter
from daemon.model import annotations, loans, webhook_copy
from daemon.model.canary import CanaryRef
from daemon.model.gate import WebhookType
from daemon.model.resources import CANARIES
from daemon.model.webhook_copy import Webhook, WebhookCopy
from daemon.setup.doctor.flagger_config import webhook_type
from daemon.setup.protect.changes import Change
from daemon.traffic.ownership import USER
from daemon.util import errors
from daemon.util.parsing.lenient import at, mapping, sequence
from daemon.util.parsing.urls import split_url

_SERVICE_HOST = re.compile(r"(?P<name>[^.]+)\.(?P<namespace>[^.]+)(\.svc(\..*)?)?")


def read(canary: Mapping[str, Any]) -> list[Webhook]:
    return list(sequence(at(canary, "spec", "analysis", "webhooks")))


def is_own(webhook: Webhook, service: str) -> bool:
    """Whether the webhook calls the daemon, whose NAME.NAMESPACE is ``service``.

    A short path such as ``/rollback`` is not enough, because other services have it too.
    """
    url = split_url(read_webhook_url(webhook))
    return WEBHOOK_PATH in url.path or f"{url.hostname}.".startswith(f"{service}.")


def list_installations(own: Iterable[Webhook]) -> set[str]:
    """NAMESPACE/NAME of the installations whose Services these webhooks call. Other hosts name none."""
    hosts = (split_url(read_webhook_url(webhook)).hostname or "" for webhook in own)
    return {f"{found['namespace']}/{found['name']}" for found in filter(None, map(_SERVICE_HOST.fullmatch, hosts))}


def add(
    present: Sequence[Webhook],
    service: str,
    url: str,
    namespace: str,
    password: str,
    *,
    gates: bool,
    with_pre_rollout: bool,
) -> list[Webhook]:
    """Returns the present webhooks with those of Pullback added. Pullback's existing webhooks get the current
    credentials.

    Without ``gates``, it adds only the rollback webhook and those for holds.
    """
    built: dict[str, dict[str, Any]] = {
        one["type"]: one for one in build_webhooks(url, namespace, password, with_counted=True)
    }
    for one in () if password else built.values():
        one["url"] = one["url"].replace(f"{namespace}:@", "")

    if gates:
        missing = built.keys() - ({WebhookType.ROLLOUT} if with_pre_rollout else COUNTED_WEBHOOKS)
        present = [one for one in present if not (is_own(one, service) and is_hold_only(one))]
    else:
        missing = {WebhookType.ROLLBACK, *HOLD_WEBHOOKS}
        for type_ in HOLD_WEBHOOKS:
            built[type_]["metadata"] = dict(HOLD_ONLY)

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
    """Plans to set the webhooks of a Canary. The same write stores the copy from which the daemon restores them after a
    deployment."""
    present = read(canary)
    ref = CanaryRef(canary["metadata"]["namespace"], canary["metadata"]["name"])
    if list(wanted) == present:
        return []

    def write(edit: Edit) -> None:
        if read(edit.stored) != present:
            raise errors.Conflict(f"the webhooks of the Canary {ref} have changed")
        copy = WebhookCopy(tuple(filter(calls_pullback, wanted)))
        edit.annotate({webhook_copy.ANNOTATION: copy.dump(ref.namespace, ref.name)})
        edit.replace(loans.WEBHOOKS, list(wanted))

    written = [webhook_type(one) for one in wanted if one not in present]
    action = f"set {describe(written)}"
    if not set(written).isdisjoint(HOLD_WEBHOOKS):
        action += "; its releases then wait while Pullback does not run"
    if WebhookType.PRE_ROLLOUT in written:
        action += "; Flagger counts a refusal of pre-rollout, or a missing answer, as a failed check"
    writer = FlaggerWriter(client, lambda _: USER)
    return [Change(f"Canary {ref}: {action}", lambda: writer.change(ref, write), build_manifest(canary, wanted))]


def describe(types: Sequence[str]) -> str:
    return f"the webhook{'s' if len(types) > 1 else ''} {', '.join(types)}"


def build_manifest(canary: Mapping[str, Any], wanted: Sequence[Webhook]) -> dict[str, Any]:
    """The ``Canary`` for Git, without what Pullback stores in it, and with the team's value of each borrowed field."""
    edit = Edit(canary)
    edit.give_back(*loans.list_loans(CANARIES.kind))
    edit.replace(loans.WEBHOOKS, list(wanted) or None)
    metadata = canary["metadata"]
    kept = {
        "namespace": metadata["namespace"],
        "name": metadata["name"],
        "labels": metadata.get("labels"),
        "annotations": {name: one for name, one in mapping(metadata.get("annotations")).items() if _is_for_git(name)},
    }
    return {
        "apiVersion": CANARIES.api_version,
        "kind": CANARIES.kind,
        "metadata": {key: value for key, value in kept.items() if value},
        "spec": edit.document["spec"],
    }


def _is_for_git(annotation: str) -> bool:
    is_state = annotations.is_state(annotation) and annotation not in {annotations.DETECTION, annotations.PROBE}
    return not (is_state or annotation.startswith("kubectl.kubernetes.io/"))
