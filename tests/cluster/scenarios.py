"""What a release is made of: the behavior of the new version, its controller, and its pods."""

from dataclasses import dataclass

CONTROLLERS = ("flagger", "argo", "none")
FAULTS = ("errors", "crash", "unready", "deadlock", "reset", "slow", "checkout", "oom")
HARMS = ("forbidden", "login", "cart", "tail", "sluggish", "slow-cart", "stalls", "broken-off")
# The request that makes the promoted version fail, and the seconds within which a page must follow.
LATE_FAULTS = {
    "late-errors": ("/begin-errors", 30),
    "late-crashes": ("/exit", 30),
    "late-slowness": ("/begin-slowness", 150),
    "late-checkout": ("/begin-checkout", 90),
}
# What the shared database does to both versions while the canary gets requests.
HARMS_TO_BOTH = {"locks": "/database-fails", "exhausts": "/database-is-slow"}
# What the database does in outages whose clients try each request three times. They do not wait for a slow answer.
RETRIED_HARMS = {"hogs-retries": "/database-is-full", "hogs-timeouts": "/database-is-slow"}
# The pods of the canary exhaust the database for as long as they run: from their 40th request, or from their start.
HARMS_BY_PODS = ("hogs", "hogs-at-start", "hogs-ejected", *RETRIED_HARMS)
# Only stable fails: from the canary's 40th request, or from the start of its first pod.
MIGRATIONS = ("migration", "migration-at-start")
# The seconds for which the database fails by itself. An outage of 90 seconds ends a release.
SHORT_OUTAGES = {"dependency": 30, "minute-dependency": 60}
OUTAGES = SHORT_OUTAGES | {"long-dependency": 300}
HEALTHY = ("undisturbed", "eviction", "scale-up", "slow-start", "outage")
HARMLESS = ("revalidation", "rate-limit", "validation", "scanner", "assets", "declared", "cold-cache", "mildly-slow")
STABLE, NEW = "v1", "v2"
STEPS, STEP_SECONDS = (20, 30, 50), 30
# The pace of most teams: the default interval of Flagger, a small first weight, and pods that start slowly.
ORDINARY_STEPS, ORDINARY_STEP_SECONDS, ORDINARY_START_SECONDS = (5, 25, 50), 60, 70
SHORT_STEP_SECONDS = 10
SLOW_START_SECONDS = 30
REQUESTS_PER_SECOND = 25
REQUESTS_BEFORE_FAULT = 40
DISTURBANCE_AFTER_SECONDS = 15
# A comparison with the past needs requests from before the release.
PAST_SECONDS = 40
# A quiet service has longer steps and a longer past, by this factor.
QUIET_RATE, QUIET_STRETCH = 1, 3
LIGHT_RATE = 15


@dataclass(frozen=True)
class Scenario:
    behavior: str
    controller: str
    pods: int = 1
    runtime: str = "single"
    loses_leader: bool = False
    stable_behavior: str = ""
    is_internal: bool = False
    """Only another service in the mesh calls this one."""
    pullback_has_sidecar: bool = False
    rate: int = REQUESTS_PER_SECOND
    has_slow_probes: bool = False
    """The readiness probe has the default period of Kubernetes, so a pod that hangs stays ready for half a minute."""
    is_sudden: bool = False
    """The release begins right after `protect`, so Pullback knows almost no past."""
    backend: str = ""
    """NAME@GATEWAY of another service, which this one calls for each request."""
    has_ordinary_pace: bool = False
    has_short_steps: bool = False
    has_replicas: bool = False
    """The manifest has `replicas`, so its pods start before Flagger notices them."""
    starts_slowly: bool = False
    """The pods of both versions need half a minute until they are ready."""
    is_throttled: bool = False
    """The pods have a low CPU limit. Those of the runtime `jvm` always have one."""

    def __str__(self):
        marks = {
            self.runtime: self.runtime != "single",
            "leader": self.loses_leader,
            "internal": self.is_internal,
            "sidecar": self.pullback_has_sidecar,
            "quiet": self.is_quiet,
            "slowprobes": self.has_slow_probes,
            "sudden": self.is_sudden,
            "ordinary": self.has_ordinary_pace,
            "shortsteps": self.has_short_steps,
            "early": self.has_replicas,
            "slowstart": self.starts_slowly,
            "throttled": self.is_throttled,
            "light": self.rate == LIGHT_RATE,
        }
        return "-".join([self.behavior, self.controller, f"{self.pods}pod", *filter(marks.get, marks)])

    @property
    def healthy(self):
        return (
            self.behavior in {*HEALTHY, *HARMLESS, "stalling-start", "warm-up", "new-endpoint", "long-requests"}
            or self.ships_through_harm
        )

    @property
    def ships_through_harm(self):
        return self.behavior in {*SHORT_OUTAGES, *MIGRATIONS, "hotfix", "blip", "bad-moments"}

    @property
    def harms_stable(self):
        return self.ships_through_harm or self.behavior in {*HARMS_TO_BOTH, *HARMS_BY_PODS, *OUTAGES}

    @property
    def has_outage(self):
        return self.harms_stable or self.behavior in {*LATE_FAULTS, "outage"}

    @property
    def loses_its_pods(self):
        """A rollback in an outage removes them. Without a controller they stay, because Traefik's route needs them."""
        return self.harms_stable and self.controller != "none"

    @property
    def first_canary_pods(self):
        """Without a router, the first step replaces one of the ``pods``."""
        return 1 if self.controller == "replicas" else self.pods

    @property
    def has_retries(self):
        return self.behavior in RETRIED_HARMS

    @property
    def is_quiet(self):
        return self.rate == QUIET_RATE

    @property
    def stretch(self):
        return QUIET_STRETCH if self.is_quiet else 1

    @property
    def step_seconds(self):
        return SHORT_STEP_SECONDS if self.has_short_steps else STEP_SECONDS * self.stretch

    @property
    def seconds(self):
        """The longest time that the client watches, from the first answer of the new version."""
        if self.has_ordinary_pace:
            return 720
        if self.is_quiet or self.behavior == "blip":
            return 480
        if self.behavior in SHORT_OUTAGES:
            return OUTAGES[self.behavior] + 300
        return 330 if self.healthy or self.behavior in {"checkout", "slow-cart", "stalls", *LATE_FAULTS} else 210
