"""Builds valid revisions, approvals and gate snapshots. A test only sets the fields that it needs."""

import dataclasses
import datetime
from typing import Any

from daemon.migrations.records import complete_revision
from daemon.model.canary import AdvanceRequest, Approval, Canary
from daemon.model.decision import GateSnapshot
from daemon.model.gate import CheckResult, CheckState, CheckStatus, GateProfile, PromotionPolicy, Stage, WebhookType
from daemon.model.revision import AnnotationRecord, CanaryRevision, RevisionPhase, WeightRecord
from daemon.traffic.limit.restrictions import LimitFacts
from daemon.traffic.limit.traffic_limit import find_limit
from tests.support.builders import samples

STAGES = (Stage(0, 900), Stage(5, 1800), Stage(25, 1800), Stage(50, 1800))
PROFILE = GateProfile(rollout=("errors",), stages=STAGES)
SOAK_END = samples.after(2700)
"""The end of the soak time at 5% in ``record()``."""


def record(**changes: Any) -> CanaryRevision:
    """Return a revision under analysis: 15 minutes at 0%, then 5%."""
    defaults: dict[str, Any] = {
        "namespace": "shop",
        "name": "podinfo-t2",
        "uid": "v-1",
        "resource_version": "20",
        "created_at": samples.after(-30),
        "canary": samples.REF,
        "template_hash": "t2",
        "images": ("registry.example:5000/podinfo:v2",),
        "revision": "rev2",
        "phase": RevisionPhase.ANALYSING,
        "attempt": 1,
        "started_at": samples.ANALYSIS_START,
        "workload_revision": "7",
        "weights": weights((0, 0), (5, 900)),
    }
    return complete_revision(CanaryRevision(**(defaults | changes)))  # as the client reads it


def weights(*entries: tuple[float, float]) -> tuple[WeightRecord, ...]:
    """Build weight records from pairs of percent and seconds after the start of the analysis."""
    return tuple(
        WeightRecord(weight, samples.after(at), str(100 + index)) for index, (weight, at) in enumerate(entries)
    )


def approval(**changes: Any) -> Approval:
    """Return an approval of this revision that is valid for one hour after the soak time at 5%."""
    defaults: dict[str, Any] = {
        "revision": "rev2",
        "by": ("ann",),
        "expires_at": SOAK_END + datetime.timedelta(hours=1),
        "key": "rev2 ann",
    }
    fields = defaults | changes
    if fields.get("used_at") is not None:
        fields.setdefault("used_by", fields["by"])
    return Approval(**fields)


def advance(to: float = 25, **changes: Any) -> AdvanceRequest:
    defaults: dict[str, Any] = {"weight": to, "revision": "rev2", "by": "ann", "raw": f"{to:g}"}
    return AdvanceRequest(**(defaults | changes))


def approved_at(at: float) -> AnnotationRecord:
    """Return a record that Pullback first read the approval at this time."""
    return AnnotationRecord(approval="rev2 ann", approval_at=samples.after(at))


def result(state: CheckState | None = CheckState.PASSED, detail: str = "0.2% <= 1%", **changes: Any) -> CheckStatus:
    """Return the status of the success criterion. State None means that its first run has not ended."""
    check_result = CheckResult(state, detail) if state is not None else None
    at = SOAK_END if state is not None else None
    return dataclasses.replace(CheckStatus("errors", check_result, at), **changes)


def staged(**changes: Any) -> Canary:
    """Return a canary whose weight increases need the confirmation of Pullback."""
    defaults: dict[str, Any] = {
        "weight_steps": (5.0, 25.0, 50.0),
        "webhook_types": frozenset({WebhookType.CONFIRM_TRAFFIC_INCREASE.value}),
    }
    return samples.canary(**(defaults | changes))


def gate_snapshot(**changes: Any) -> GateSnapshot:
    """Return a snapshot at 5% that allows an increase: soak time over, success criterion met, no approval yet.

    ``canary`` can be a dictionary of changed fields.
    """
    defaults: dict[str, Any] = {
        "now": SOAK_END,
        "profile": PROFILE,
        "record": record(),
        "weight": 5.0,
        "rollback": None,
        "fresh": True,
        "results": (result(),),
    }
    canary = changes.pop("canary", {})
    fields = defaults | changes | {"canary": staged(**canary) if isinstance(canary, dict) else canary}
    limit = find_limit(LimitFacts(fields["canary"], fields["weight"], fields["rollback"]))
    return GateSnapshot(**{"limit": limit} | fields)


def with_promotion(promotion: PromotionPolicy) -> GateProfile:
    return dataclasses.replace(PROFILE, promotion=promotion)


def promoted(number, *, at, **changes):
    """An earlier revision, which was promoted at this second."""
    names = {"name": f"podinfo-t{number}", "template_hash": f"t{number}", "revision": f"rev{number}"}
    times = {"started_at": samples.after(at - 3600), "promoted_at": samples.after(at)}
    return record(version=f"v{number}", phase=RevisionPhase.PROMOTED, **names | times | changes)
