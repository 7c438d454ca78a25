"""The traffic limit of a canary, and the restrictions that it consists of (invariant 18)."""

import dataclasses
import datetime
import enum

from daemon.model.weights import exceeds


class Cause(enum.StrEnum):
    """Why the traffic is restricted, the most important first."""

    ROLLBACK = "rollback"
    NO_READY_POD = "no-ready-pod"
    STRIKE = "strike"
    PERSON = "person"
    ALERT = "alert"
    LOST_SIGHT = "lost-sight"
    """Pullback has measured the service, and cannot read the canary now."""
    SUSPICION = "suspicion"
    FEW_REQUESTS = "few-requests"
    """The promotion waits for evidence."""
    NO_SAMPLE = "no-sample"
    """The detection is behind."""
    RETURN = "return"
    """After a strike, a canary whose steps nobody repeats must first serve requests again for a time."""
    FAILED_CHECK = "failed-check"
    PENDING_CHECK = "pending-check"
    STAGE = "stage"
    """The profile enforces the stages of the stage driver."""
    PROMOTED = "promoted"
    """The canary's pods end, because stable takes over their version. Those of the next revision are not ready yet."""


PROMOTED_WHILE_HELD = "promoted-while-held"
"""The key of the timeline entry about a promotion that the limit has not prevented."""


@dataclasses.dataclass(frozen=True, slots=True)
class Restriction:
    """What one feature demands. ``ends`` completes the sentence "The release continues"."""

    cause: Cause
    release: str
    detail: str
    ends: str
    max_weight: float | None = None
    """None for the weight at which the restriction began."""
    closes_opt_in: bool = False
    """Header, cookie and mirror rules lead to stable."""
    closes_gates: bool = True
    """False if the gates must run, because their own checks and soak times end the restriction."""
    since: datetime.datetime | None = None


@dataclasses.dataclass(frozen=True, slots=True)
class TrafficLimit:
    """How much traffic a canary may have now."""

    restrictions: tuple[Restriction, ...] = ()
    """The most important first."""
    weight: float | None = None
    """The highest weight. None if no request must move, whatever the weight is."""
    closes_opt_in: bool = False
    kept_weight: float | None = None
    """The weight of the restrictions that state none."""

    @property
    def blocker(self) -> Restriction | None:
        """The restriction that keeps the release from its next step."""
        return next((one for one in self.restrictions if one.closes_gates), None)

    @property
    def obstacles(self) -> tuple[Restriction, ...]:
        """The restrictions that a release without a problem does not have. It continues when all have ended."""
        usual = {Cause.STAGE, Cause.PROMOTED}
        return tuple(restriction for restriction in self.restrictions if restriction.cause not in usual)

    @property
    def keeps_opt_in_closed(self) -> bool:
        """Also while stable cannot take further requests."""
        return any(one.closes_opt_in for one in self.restrictions)

    def find(self, *causes: Cause) -> Restriction | None:
        return next((one for one in self.restrictions if one.cause in causes), None)

    def permits(self, weight: float) -> bool:
        return self.weight is None or not exceeds(weight, self.weight)

    def permits_stage(self, weight: float) -> bool:
        """Whether the stage driver may set this weight. That write moves the restriction of the stage with it."""
        others = (one.max_weight for one in self.restrictions if one.cause is not Cause.STAGE)
        return all(one is not None and not exceeds(weight, one) for one in others)
