"""The fields and values of records in earlier releases, each with the name that replaces it."""

from daemon.migrations.renames import Renames

# fmt: off

# The custom resource definitions keep the old fields, because the API server drops unknown ones.

TRIGGERS = {"Operator": "Manual", "Flagger": "Controller"}

REASONS = {
    "operator-asks": "rollback-requested", "rollback-in-force": "rollback-active",
    "resolved-never-undoes": "resolved-keeps-rollback", "heartbeat": "watchdog",
    "signal-older-than-revision": "alert-older-than-revision", "promotion-under-way": "promotion-in-progress",
    "stable-is-gone": "stable-not-ready", "promotion-broke": "promotion-failed", "write-refused": "write-rejected",
    "cannot-know": "state-unknown",
}
_CONDITION_REASONS = {old.title().replace("-", ""): new.title().replace("-", "") for old, new in REASONS.items()}

EVENTS = {
    "second-brake": "fallback-used", "raised-again": "drift-corrected", "raised-by-gitops": "gitops-drift",
    "gitops-stopped": "gitops-suspended", "gitops-goes-on": "gitops-resumed", "evidence-kept": "evidence-stored",
    "cleanup-trouble": "cleanup-failed",
}
_REPLIES = {f"remark-{old}": f"reply-{EVENTS.get(old, old)}" for old in (*EVENTS, "escalated", "follow-up-failed")}
_NOTICES = Renames(
    {"due": "pending", "said": "delivered", "refused": "rejected", "begun": "inFlight", "problem": "error",
     "refusedAt": "rejectedAt"},
    below=dict.fromkeys(("pending", "delivered", "rejected", "inFlight"), Renames(values=EVENTS | _REPLIES)),
)

ROLLBACK = Renames(below={
    "spec": Renames({"signal": "alert"}, below={"trigger": Renames(values=TRIGGERS)}),
    "status": Renames({"holds": "driftCorrections"}, below={
        "conditions": Renames(below={
            "type": Renames(values={"SecondBrake": "FallbackApplied"}), "reason": Renames(values=_CONDITION_REASONS),
        }),
        "evidence": Renames({"keptAt": "storedAt"}),
        "cleanup": Renames({"template": "templateHash", "nudge": "deadlineOverride", "scalers": "autoscalers"}, below={
            "state": Renames(values={
                "Nudged": "DeadlineShortened", "Overtaken": "Superseded", "Trouble": "ManualAction",
            }),
        }),
        "followUps": Renames({"undo": "savedValues"}, below={
            "state": Renames(values={"Lent": "Suspended", "ByHand": "ManualAction"}),
        }),
        "notices": _NOTICES,
    }),
})

ORIGINAL = Renames(below={
    "field": Renames(values={"destination": "backend", "backendRef": "backend"}),
    "replacedWith": Renames({"destination": "backend", "backendRef": "backend", "matches": "match"}),
})
"""The renames within an entry of ``status.originals`` of a ``Rollback``."""

OUTAGE_PHASES = {"shared": "cut"}
"""The phases of an outage before schema version 8."""
_OUTAGE = Renames(below={"phase": Renames(values=OUTAGE_PHASES)})
_MEMORY = Renames(below={"outage": _OUTAGE, "neighbor": Renames(below={"outage": _OUTAGE})})

CANARY_REVISION = Renames(below={
    "spec": Renames({"template": "templateHash"}),
    "status": Renames(
        {"run": "attempt", "began": "startedAt", "configs": "configHash", "acts": "annotations",
         "dropped": "droppedEntries"},
        below={
            "checks": Renames(below={"verdict": Renames(below={"memory": _MEMORY})}),
            "gates": Renames({"refusingSince": "closedSince"}, below={"reason": Renames(values=REASONS)}),
            "timeline": Renames({"last": "lastAt"}, below={"kind": Renames(values={"act": "action"})}),
            "notices": _NOTICES,
        },
    ),
})
