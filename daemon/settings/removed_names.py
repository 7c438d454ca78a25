"""The names of settings and chart values of the first version, each with the name that replaces it."""

from daemon.parsing.renames import Renames

# fmt: off

SETTINGS = Renames({"records": "retention", "pull": "alert_polling"}, below={
    "web": Renames({"console": "dashboard", "answer_within": "response_timeout"}),
    "kubernetes": Renames({"absent_retry": "discovery_interval"}),
    "correlation": Renames(below={"fallback": Renames(values={"refuse": "none"})}),
    "policy": Renames({"watchdog_late": "watchdog_timeout"}, below={"rules": Renames({"act": "action"})}),
    "gates": Renames({
        "answer_within": "response_timeout", "pre_rollout_within": "pre_rollout_timeout", "retry": "retry_interval",
        "recheck": "recheck_interval", "refusing_late": "closed_notice_after", "drive_every": "stage_driver_interval",
        "drive_threshold": "stage_driver_failure_threshold",
    }),
    "rollback": Renames(
        {"second_brake": "fallback", "mailbox": "queue_size", "backoff_first": "backoff_initial",
         "backoff_most": "backoff_max"},
        below={"fallback": Renames(values={"divert": "redirect", "divert-or-scale": "redirect-or-scale"})},
    ),
    "proof": Renames({"read_back": "read_interval", "read_back_after": "read_interval_after_proof"}),
    "evidence": Renames({"within": "timeout", "pods": "max_pods"}),
    "cleanup": Renames({
        "nudge": "shorten_progress_deadline", "nudge_after": "shorten_progress_deadline_after", "grace": "grace_period",
    }),
    "retention": Renames({"keep_for": "max_age", "keep": "max_per_canary", "prune_every": "interval"}),
    "lease": Renames({"retry": "retry_period"}),
    "alert_polling": Renames({"every": "interval"}),
    "lifecycle": Renames({"linger": "shutdown_delay", "drain": "drain_timeout"}),
})

CHART_VALUES = Renames(below={
    "config": SETTINGS,
    "secrets": Renames({"console": "dashboard"}),
    "service": Renames({"hookPort": "webhookPort"}),
    "people": Renames({"captain": "approver"}),
    "networkPolicy": Renames(below={"egress": Renames({"notices": "public"})}),
})
