"""Parses Flagger's ``Canary`` objects, and creates the webhooks for them."""

import datetime
import json
import math
from collections.abc import Mapping, Set
from typing import Any

from daemon.kubernetes import controller_clock, managed_fields
from daemon.kubernetes.borrowing import marks
from daemon.kubernetes.flagger.tracked_configs import hash_configs
from daemon.kubernetes.object_parser import object_parser
from daemon.model import annotations as model_annotations
from daemon.model import loans, suspension, webhook_copy
from daemon.model.analysis import ControllerAnalysis, TeamWebhook, describe_failures
from daemon.model.canary import Canary, CanaryPhase, CanaryRef, SkippedAnalysis
from daemon.model.controller_failure import ControllerFailure, FailureKind
from daemon.model.gate import WebhookType, find_short_webhook
from daemon.model.loans import Loan
from daemon.model.resources import CANARIES
from daemon.util.parsing import formats
from daemon.util.parsing.lenient import at, field_text, mapping, sequence, string_map

ANALYSIS_SKIPPED = "pullback.dev/analysis-skipped"
"""The annotation that holds a ``SkippedAnalysis`` as JSON."""

FAILING_CHECKS = 1_000_000_000
"""Pullback adds this to ``status.failedChecks`` to make Flagger fail a release. The rest is Flagger's own count."""

DRILL = "pullback.dev/drill"
"""Marks a ``Canary`` of ``pullback drill``. It is only valid with ``spec.suspend``, so that the alert of a drill cannot
affect a canary that Flagger controls."""

WEBHOOK_PATH = "/webhooks/flagger/"
"""The start of a webhook's path. A webhook calls Pullback if its path ends with this and its type, on any host."""

HOLD_ONLY = {"pullback": "hold-only"}
"""The ``metadata`` of a webhook that waits during a hold, but for no soak time, check or approval."""
HOLD_WEBHOOKS = (WebhookType.CONFIRM_TRAFFIC_INCREASE, WebhookType.CONFIRM_PROMOTION)

_WEBHOOK_TIMEOUTS = {
    WebhookType.ROLLBACK: "3s",
    WebhookType.CONFIRM_ROLLOUT: "3s",
    WebhookType.PRE_ROLLOUT: "6s",  # longer than gates.pre_rollout_timeout: a late answer counts as a failed check
    WebhookType.ROLLOUT: "3s",
    WebhookType.CONFIRM_TRAFFIC_INCREASE: "3s",
    WebhookType.CONFIRM_PROMOTION: "3s",
    WebhookType.POST_ROLLOUT: "3s",
    WebhookType.EVENT: "3s",
}
"""The timeout of each webhook type. Flagger calls them in turn, and the sum is less than an interval of 30 s."""

COUNTED_WEBHOOKS = frozenset({WebhookType.PRE_ROLLOUT, WebhookType.ROLLOUT})
"""The webhook types for which Flagger counts each response other than 200 as a failed check.

If Pullback does not respond, they fail a healthy canary. With the other types the canary stays at its weight.
"""

_CHECKSUM_START = 0x6C69F207
"""The state of Flagger's checksum after its constant prefix.

It is FNV-1a (32 bits) of ``(struct { TrackedConfigs *map[string]string; LastAppliedSpec string })`` and
``{TrackedConfigs:(*map[string]string)``. go-spew prints this for ``%#v`` before the values that Flagger hashes.
"""
_SAFE_DIGITS = str.maketrans("0123456789", "456789bcdf")
"""Translates decimal digits as ``rand.SafeEncodeString`` of Kubernetes does."""
_DEFAULT_WEBHOOK_SECONDS = 10.0
_DEFAULT_INTERVAL_SECONDS = 60.0
"""Flagger's default for the interval of an analysis, and for the window of a metric."""
_PHASES = {phase.value: phase for phase in CanaryPhase}


@object_parser("Canary")
def read_canary(document: Mapping[str, Any]) -> Canary:
    metadata = document["metadata"]
    spec = document.get("spec") or {}
    status = document.get("status") or {}
    analysis = spec.get("analysis") or {}
    target = spec.get("targetRef") or {}
    workload = field_text(target, "name")
    annotations = metadata.get("annotations") or {}
    configs = mapping(status.get("trackedConfigs"))
    phase = _PHASES.get(field_text(status, "phase"), CanaryPhase.UNKNOWN)
    digests = _digest_configs(configs)
    own_webhooks = list(filter(calls_pullback, _list_webhooks(analysis)))
    webhook_types = frozenset(_read_webhook_types(own_webhooks, hold_only=False))

    return Canary(
        ref=CanaryRef(metadata.get("namespace", ""), metadata["name"]),
        uid=str(metadata.get("uid", "")),
        phase=phase,
        revision=field_text(status, "lastAppliedSpec"),
        promoted_revision=field_text(status, "lastPromotedSpec"),
        status_weight=int(status.get("canaryWeight") or 0),
        workload=workload,
        workload_kind=field_text(target, "kind"),
        service=str((spec.get("service") or {}).get("name") or workload),
        provider=field_text(spec, "provider"),
        deleting=bool(metadata.get("deletionTimestamp")),
        resource_version=str(metadata.get("resourceVersion", "")),
        progress_deadline=_read_integer(spec.get("progressDeadlineSeconds")),
        skips_analysis=bool(spec.get("skipAnalysis") or analysis.get("skipAnalysis")),
        analysis_interval=field_text(analysis, "interval"),
        weight_steps=_read_weight_steps(analysis),
        is_promoted_without_users=_is_plain_blue_green(analysis),
        analysis_lookback=_read_lookback(analysis),
        uses_step_weights=bool(analysis.get("stepWeights")) and not _read_integer(analysis.get("stepWeight")),
        config_hash=hash_configs(configs),
        config_digests=digests,
        stable_config_digests=digests if phase in {CanaryPhase.INITIALIZED, CanaryPhase.SUCCEEDED} else "",
        tracked_configs=tuple(sorted(configs)),
        tracked_digests=tuple(configs.items()),
        checksum=compute_checksum(status),
        webhook_types=webhook_types,
        hold_webhook_types=frozenset(_read_webhook_types(own_webhooks, hold_only=True)) - webhook_types,
        is_drill=bool(spec.get("suspend")) and annotations.get(DRILL) == "true",
        labels=string_map(metadata.get("labels")),
        analysis=_read_failed_checks(analysis, status),
        failure=_read_failure(analysis, status),
        team_webhooks=_read_team_webhooks(analysis),
        own_webhooks=tuple(own_webhooks),
        **_read_times(document, status, phase),
        **_read_own_changes(document),
        **model_annotations.read(annotations),
    )


def _read_times(document: Mapping[str, Any], status: Mapping[str, Any], phase: CanaryPhase) -> dict[str, Any]:
    """The fields of ``Canary`` that say when Flagger has acted."""
    conditions = status.get("conditions") or [{}]
    # In other phases, Flagger also renews the time of its status while it waits.
    is_stepping = phase in {CanaryPhase.PROGRESSING, CanaryPhase.PROMOTING}
    last_step = status.get("lastTransitionTime") if is_stepping else conditions[0].get("lastUpdateTime")
    lead = controller_clock.read_lead(document)

    return {
        "analysis_started_at": controller_clock.read_time(conditions[0].get("lastTransitionTime"), lead),
        "analysis_id": field_text(conditions[0], "lastTransitionTime"),
        "stepped_at": controller_clock.read_time(last_step, lead),
        "clock_lag": controller_clock.read_lag(document),
        "status_written_at": controller_clock.read_write_time(document),
    }


def _read_own_changes(document: Mapping[str, Any]) -> dict[str, Any]:
    """The fields of ``Canary`` that tell Pullback's changes of the object from those of the team."""
    metadata = document["metadata"]
    annotations = mapping(metadata.get("annotations"))
    of_marks = marks.read_fields(document, CANARIES.kind)
    borrowed = of_marks["borrowed"]
    is_suspended = bool(at(document, *loans.SUSPEND.path))
    is_owned = is_suspended and marks.is_owned_by_team(document, loans.SUSPEND)
    copy = annotations.get(webhook_copy.ANNOTATION)

    return {
        **of_marks,
        "suspended": is_suspended and loans.SUSPEND not in borrowed,
        "suspension": suspension.read(annotations.get(suspension.ANNOTATION), borrowed),
        "declares_suspension": is_owned or marks.is_stated(document, loans.SUSPEND),
        "analysis_skipped": _read_skipped_analysis(annotations.get(ANALYSIS_SKIPPED), borrowed),
        "webhook_copy": webhook_copy.read(copy, metadata.get("namespace", ""), metadata["name"]),
        "gitops_tool": managed_fields.find_gitops_tool(document),
        "is_told_to_fail": (_read_integer(at(document, "status", "failedChecks")) or 0) >= FAILING_CHECKS,
        "has_mirror": bool(at(document, "spec", "analysis", "mirror")),
    }


def list_with_lost_webhooks(document: Mapping[str, Any]) -> list[Mapping[str, Any]]:
    """The webhooks of the ``Canary`` in their order, and then those of Pullback that a deployment has removed."""
    canary = read_canary(document)
    lost = canary.webhook_copy.find_lost(canary.own_webhooks) if canary.webhook_copy is not None else []
    return [*sequence(at(document, *loans.WEBHOOKS.path)), *lost]


def _count_failed_checks(analysis: Mapping[str, Any], status: Mapping[str, Any]) -> tuple[int, int]:
    """Returns the number of Flagger's own failed checks, and the number that ends the release."""
    failed = (_read_integer(status.get("failedChecks")) or 0) % FAILING_CHECKS
    return failed, _read_integer(analysis.get("threshold")) or 1


def _read_failure(analysis: Mapping[str, Any], status: Mapping[str, Any]) -> ControllerFailure | None:
    """Returns a failure once the failed checks reach their threshold. Flagger fails the revision one interval later."""
    failed, threshold = _count_failed_checks(analysis, status)
    return ControllerFailure(FailureKind.CHECK) if failed >= threshold else None


def _read_failed_checks(analysis: Mapping[str, Any], status: Mapping[str, Any]) -> ControllerAnalysis | None:
    failed, threshold = _count_failed_checks(analysis, status)
    if not failed:
        return None
    return ControllerAnalysis(describe_failures("Flagger's own checks have", failed, threshold), has_failures=True)


def build_webhooks(url: str, namespace: str, password: str, *, with_counted: bool = False) -> list[dict[str, Any]]:
    """Builds Pullback's entries of ``spec.analysis.webhooks`` for the canaries of a namespace.

    ``url`` is the URL of Pullback without a path. ``with_counted`` includes the types in ``COUNTED_WEBHOOKS``.
    """
    scheme, _, host = url.partition("://")
    return [
        {
            "name": f"pullback-{type_}",
            "type": type_.value,
            "url": f"{scheme}://{namespace}:{password}@{host}{WEBHOOK_PATH}{type_}",
            "timeout": timeout,
            # Otherwise Flagger posts "waiting for approval" at every interval of a soak time or a hold.
            **({"muteAlert": True} if type_ in HOLD_WEBHOOKS else {}),
        }
        for type_, timeout in _WEBHOOK_TIMEOUTS.items()
        if with_counted or type_ not in COUNTED_WEBHOOKS
    ]


def compute_checksum(status: Mapping[str, Any]) -> str:
    """The ``checksum`` in Flagger's webhooks about a ``Canary`` with this status. Empty before its first revision.

    It is not learned from webhooks, so that a webhook with a false checksum has no effect.
    """
    revision = status.get("lastAppliedSpec")
    configs = status.get("trackedConfigs")
    if not revision:
        return ""
    if isinstance(configs, dict):
        tracked = f"map[{' '.join(f'{name}:{configs[name]}' for name in sorted(configs))}]"
    else:
        tracked = "<nil>"
    checksum = _CHECKSUM_START
    for byte in f"{tracked} LastAppliedSpec:(string){revision}}}".encode():
        checksum = ((checksum ^ byte) * 0x01000193) & 0xFFFFFFFF
    return str(checksum).translate(_SAFE_DIGITS)


def write_skipped_analysis(skipped: SkippedAnalysis) -> str:
    """The value of the annotation ``ANALYSIS_SKIPPED``."""
    return json.dumps({"templateHash": skipped.template_hash, "since": formats.format_time(skipped.since)})


def _read_skipped_analysis(value: str | None, borrowed: Set[Loan]) -> SkippedAnalysis | None:
    """Parses the annotation ``ANALYSIS_SKIPPED``. Returns None if Pullback does not skip the analysis.

    A loan that the annotation does not explain belongs to no pod template, so the leader gives it back.
    """
    if not value and borrowed.isdisjoint({loans.SKIP_ANALYSIS, loans.RESUME}):
        return None
    try:
        fields = mapping(json.loads(value or "{}"))
    except TypeError, ValueError, RecursionError:
        fields = {}
    return SkippedAnalysis(
        template_hash=field_text(fields, "templateHash"),
        since=formats.parse_time(fields.get("since")) or datetime.datetime.fromtimestamp(0, datetime.UTC),
    )


def starts_without_gate(analysis: Mapping[str, Any]) -> bool:
    """Whether the analysis is an A/B test, or blue-green with a mirror.

    Before these, only the webhook ``pre-rollout`` can keep requests from the new pods.
    """
    return bool(_read_integer(analysis.get("iterations"))) and not _is_plain_blue_green(analysis)


def _read_lookback(analysis: Mapping[str, Any]) -> float | None:
    """The seconds before the first weight that Flagger's metrics can see. None if the analysis has no metrics.

    Flagger first checks its metrics one interval after the first weight. Without weights, it checks them at 0%.
    """
    windows = [_read_interval(mapping(metric)) for metric in sequence(analysis.get("metrics"))]
    if not windows:
        return None
    return max(0.0, max(windows) - _read_interval(analysis)) if _read_weight_steps(analysis) else math.inf


def _read_interval(fields: Mapping[str, Any]) -> float:
    return formats.duration_or_default(field_text(fields, "interval"), _DEFAULT_INTERVAL_SECONDS)


def _is_plain_blue_green(analysis: Mapping[str, Any]) -> bool:
    """Whether the analysis is blue-green without requests of users.

    An A/B test and a mirror have iterations too, but they give the canary requests of users.
    """
    return bool(_read_integer(analysis.get("iterations"))) and not (analysis.get("match") or analysis.get("mirror"))


def _read_weight_steps(analysis: Mapping[str, Any]) -> tuple[float, ...]:
    """The weights of the analysis: multiples of ``stepWeight`` until ``maxWeight`` (100 by default) is reached, or else
    ``stepWeights``."""
    if _read_integer(analysis.get("iterations")):
        return ()  # blue/green or A/B testing, for which Flagger ignores the steps
    step = _read_integer(analysis.get("stepWeight"))
    maximum = _read_integer(analysis.get("maxWeight")) or 100
    if step and step > 0:
        return tuple(float(min(weight, 100)) for weight in range(step, min(maximum, 100) + step, step))
    return tuple(sorted(float(weight) for weight in sequence(analysis.get("stepWeights")) if isinstance(weight, int)))


def _digest_configs(configs: Mapping[str, Any]) -> str:
    if not configs:
        return ""
    secrets = {name: value for name, value in configs.items() if name.startswith("secret/")}
    config_maps = {name: value for name, value in configs.items() if name not in secrets}
    return f"{hash_configs(config_maps)}/{hash_configs(secrets)}"


def is_hold_only(webhook: Mapping[str, Any]) -> bool:
    return webhook.get("type") in HOLD_WEBHOOKS and HOLD_ONLY.items() <= mapping(webhook.get("metadata")).items()


def _read_webhook_types(own_webhooks: list[Mapping[str, Any]], *, hold_only: bool) -> list[str]:
    return [read_webhook_type(webhook) for webhook in own_webhooks if is_hold_only(webhook) is hold_only]


def _read_team_webhooks(analysis: Mapping[str, Any]) -> tuple[TeamWebhook, ...]:
    found = []
    for webhook in _list_webhooks(analysis):
        if not calls_pullback(webhook):
            timeout = formats.duration_or_default(field_text(webhook, "timeout"), _DEFAULT_WEBHOOK_SECONDS)
            attempts = 1 + (_read_integer(webhook.get("retries")) or 0)
            found.append(TeamWebhook(field_text(webhook, "name"), read_webhook_type(webhook), attempts * timeout))
    return tuple(found)


def _list_webhooks(analysis: Mapping[str, Any]) -> list[Mapping[str, Any]]:
    return [webhook for webhook in analysis.get("webhooks") or () if isinstance(webhook, dict)]


def read_webhook_type(webhook: Mapping[str, Any]) -> str:
    # Flagger's default type is rollout.
    return str(webhook.get("type") or "rollout")


def read_webhook_url(webhook: Mapping[str, Any]) -> str:
    return field_text(webhook, "url")


def calls_pullback(webhook: Mapping[str, Any]) -> bool:
    type_ = read_webhook_type(webhook)
    url = read_webhook_url(webhook)
    return url.partition("?")[0].endswith(WEBHOOK_PATH + type_) or find_short_webhook(url) == type_


def _read_integer(value: Any) -> int | None:
    return value if isinstance(value, int) else None
