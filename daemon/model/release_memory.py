"""What the detection must remember of a release besides its verdict, so that a new leader decides as the old one.

These classes are the only description of the stored fields: ``kubernetes.verdict_fields`` derives the JSON and the
schema from them, with their docstrings. Every field needs a default, which also replaces an unreadable value.
"""

import dataclasses
import datetime
import enum

from daemon.model.measurements import Harm

OUTAGE_REQUESTS = 50
"""An outage harms at least so many more requests than usual."""
OUTAGE_SECONDS = 90.0
"""An outage that lasts this long gets a rollback or a page. The rest of the two minutes is for the first evidence and
the writes."""
LOST_SIGHT_PAGE_TIME = datetime.timedelta(minutes=5)
_LASTING_BLIND_SECONDS = 15.0
"""People hear of lost sight after this time. It is longer than one read that times out, with the pause after it."""
_DRAIN_SECONDS = 10.0
"""For this long after a rollback, the counters can still show requests from before it."""
_BURST_PART = 0.75
"""One burst explains the failures of a canary if it has this part of what exceeds stable's."""
_LONG_AGO = datetime.datetime.fromtimestamp(0, datetime.UTC)


class Source(enum.StrEnum):
    PODS = "pods"
    GATEWAYS = "gateways"


@dataclasses.dataclass(frozen=True, slots=True)
class StatusCount:
    """The answers with one status other than a plain success."""

    status: str = ""
    """The status, for example 503."""
    harm: Harm | None = None
    """What the status means for a user."""
    requests: float = 0.0
    """The number of answers with this status."""


@dataclasses.dataclass(frozen=True, slots=True)
class Bucket:
    """One step of a histogram."""

    limit: float | None = None
    """The upper limit in seconds. The last step has none."""
    requests: float = 0.0
    """The requests that took no longer than the limit."""


@dataclasses.dataclass(frozen=True, slots=True)
class Served:
    """The requests to a service, or to one of its endpoints."""

    endpoint: str = ""
    """The endpoint. Empty for all requests."""
    requests: float = 0.0
    """The number of requests. Older ones count less."""
    failed: float = 0.0
    """The requests with a server error."""
    rejected: float = 0.0
    """The requests with a client error."""
    other_rejected: float = 0.0
    """The client errors other than 401 and 404."""
    abandoned: float = 0.0
    """The requests that the client gave up."""
    seconds: float = 0.0
    """How long the requests took together."""
    statuses: tuple[StatusCount, ...] = ()
    """The statuses of the answers."""
    histogram: tuple[Bucket, ...] = ()
    """The durations of the requests."""


@dataclasses.dataclass(frozen=True, slots=True)
class StoredBaseline:
    """What one source has counted for the whole service before the release."""

    source: Source = Source.PODS
    """The source that has counted."""
    rate: float = 0.0
    """Requests per second."""
    recent: tuple[Served, ...] = ()
    """The requests of the last minutes: all of them, and then by endpoint."""
    lifetime: tuple[Served, ...] = ()
    """The requests since the start of the pods, for endpoints that had few in the last minutes."""
    is_broken: bool = False
    """The service had become far worse, so the release is a fix."""


class OutagePhase(enum.StrEnum):
    HELD = "held"
    """The weight does not rise."""
    ONLY_STABLE = "only-stable"
    """The canary answers well, so it is the way out."""
    TOLERATED = "tolerated"
    """The outage holds nothing: the release is a fix, few requests are harmed, or the outage has begun under an earlier
    revision."""
    CUT = "cut"
    """The canary has a strike, which shows whether it is the cause."""
    ROLLED_BACK = "rolled-back"
    RECOVERED = "recovered"
    """The service has recovered after the rollback."""
    UNRECOVERED = "unrecovered"
    """The service has not recovered after the rollback."""


@dataclasses.dataclass(frozen=True, slots=True)
class Symptom:
    """Which requests show the outage."""

    source: Source = Source.PODS
    """The source that counts the requests."""
    endpoint: str = ""
    """The harmed endpoint. Empty for all requests."""
    slower_than: float = 0.0
    """The seconds from which a request counts as harmed. With 0, failures count."""
    usual_share: float = 0.0
    """The harmed share before the release."""
    harmed_share: float = 0.0
    """The lowest harmed share that the outage is expected to have."""
    is_undivided: bool = False
    """The source counts both versions together."""
    usual_rate: float = 0.0
    """The harmed requests per second before the release."""


@dataclasses.dataclass(frozen=True, slots=True)
class Load:
    """Whether the good answers have jumped as an outage began."""

    source: Source = Source.PODS
    """The source that counts the answers."""
    peak_rate: float = 0.0
    """The rate of good answers per second above which traffic is a peak. 0 if the earlier rate is unknown."""
    surplus: float = 0.0
    """The good answers during the outage beyond the peak rate. Negative if there were fewer."""


@dataclasses.dataclass(frozen=True, slots=True)
class Outage:
    """The service is clearly worse than before the release."""

    phase: OutagePhase = OutagePhase.HELD
    """What Pullback does about the outage, or has found."""
    evidence: str = ""
    """What was seen."""
    symptom: Symptom = Symptom()
    """Which requests show the outage."""
    since: datetime.datetime = _LONG_AGO
    """When the harm began."""
    harmed_at: datetime.datetime = _LONG_AGO
    """When the harm was last seen."""
    changed_at: datetime.datetime = _LONG_AGO
    """When this phase began."""
    weight: float = 0.0
    """The weight of the canary when the harm began, in percent."""
    follows_weight: bool = False
    """The harm began shortly after the weight had risen."""
    stable_odds: float = 0.0
    """The log odds that stable, or the undivided service, is still harmed."""
    canary_odds: float = 0.0
    """The log odds that the canary is harmed too."""
    excess: float = 0.0
    """How many more requests than usual the outage has harmed."""
    has_waves: bool = False
    """The outage has seemed to end, and has returned at once."""
    has_pods: bool = False
    """After the rollback: pods of the canary still run."""
    load: Load = Load()
    """Whether the outage is a peak, in which the service needs the pods of the canary."""
    has_lost_pods: bool = False
    """After the rollback: the pods of the canary have been removed once. A deployment tool can have started them
    again."""

    @property
    def is_real(self) -> bool:
        """Whether the outage has harmed enough requests for a rollback. Weaker evidence can hold a release, but time
        alone does not turn it into a rollback."""
        return self.excess >= OUTAGE_REQUESTS

    @property
    def seconds(self) -> float:
        """For how long the outage has harmed users. A new leader's clock can be behind the stored start."""
        return max(0.0, (self.harmed_at - self.since).total_seconds())

    @property
    def is_peak(self) -> bool:
        return self.load.surplus > 0

    @property
    def is_overdue(self) -> bool:
        """Whether the outage must have got a rollback or a page (invariant 22)."""
        return self.is_real and self.seconds >= OUTAGE_SECONDS

    @property
    def outlasts_rollback(self) -> bool:
        """Whether the outage has harmed users after the canary had lost its requests."""
        is_later = (self.harmed_at - self.changed_at).total_seconds() >= _DRAIN_SECONDS
        return self.phase is OutagePhase.UNRECOVERED or (self.phase is OutagePhase.ROLLED_BACK and is_later)

    @property
    def needs_person(self) -> bool:
        """Whether the outage is overdue, and Pullback has neither ended the release nor found the canary well."""
        return self.is_overdue and self.phase in {OutagePhase.HELD, OutagePhase.TOLERATED}


@dataclasses.dataclass(frozen=True, slots=True)
class NeighborOutage:
    """Another service of the namespace began to fail right after the weight of the canary had risen."""

    name: str = ""
    """The name of the other service's canary object."""
    outage: Outage = Outage()
    """What is known of the other service's outage."""
    releases: tuple[str, ...] = ()
    """The names of all canaries that the outage holds. Set once it needs a person."""
    is_over: bool = False
    """The outage no longer holds the release."""


@dataclasses.dataclass(frozen=True, slots=True)
class Recovery:
    """An outage that ended while a strike kept the canary at 0%."""

    cut_at: datetime.datetime = _LONG_AGO
    """When the canary lost its traffic."""
    weight: float = 0.0
    """The weight at which the harm began, in percent."""
    is_prompt: bool = False
    """The outage ended within the usual time of a strike."""


@dataclasses.dataclass(frozen=True, slots=True)
class Sums:
    """The requests of both versions since the canary last got its traffic."""

    canary: int = 0
    """The requests of the canary."""
    canary_failed: int = 0
    """The failed requests of the canary."""
    stable: int = 0
    """The requests of stable."""
    stable_failed: int = 0
    """The failed requests of stable."""
    canary_clear: int = 0
    """The requests of the canary whose outcome some source can tell."""


@dataclasses.dataclass(frozen=True, slots=True)
class Burst:
    """Failures of the canary that were too dense for chance, and have passed."""

    at: datetime.datetime = _LONG_AGO
    """When the failures had passed."""
    failed: int = 0
    """The failed requests."""

    def explains(self, sums: Sums) -> bool:
        """Whether the canary has failed little more often than stable, apart from this burst."""
        usual = sums.canary * sums.stable_failed / max(1, sums.stable)
        return self.failed >= _BURST_PART * (sums.canary_failed - usual)


@dataclasses.dataclass(frozen=True, slots=True)
class SourceSight:
    """What a source that has measured the service shows of the canary."""

    source: Source = Source.PODS
    """The source that counts."""
    problem: str = ""
    """Why the reads of the source fail."""
    compares: bool = False
    """The source shows the results of each version."""


@dataclasses.dataclass(frozen=True, slots=True)
class CanarySight:
    """Whether Pullback can still read the canary."""

    sources: tuple[SourceSight, ...] = ()
    """What each source shows of the canary. Empty if the service was never measured."""
    expected_requests: float | None = None
    """While the canary's pods answer without counters: the requests that they should have had."""
    lost_since: datetime.datetime | None = None
    """Since when lost sight holds the release. Set only during that hold."""
    owed_seconds: float = 0.0
    """How long the reads must work until the hold for lost sight ends."""
    is_overdue: bool = False
    """The hold for lost sight has lasted five minutes, and pages."""

    @property
    def problem(self) -> str:
        return "; ".join(known.problem for known in self.sources if known.problem)

    @property
    def is_blind(self) -> bool:
        return bool(self.problem) and not any(known.compares for known in self.sources)

    @property
    def is_lasting(self) -> bool:
        """Whether more than one read has failed, so that people must hear of the hold."""
        return self.owed_seconds >= _LASTING_BLIND_SECONDS

    @property
    def evidence(self) -> str:
        """The reason for the hold."""
        return self.problem if self.is_blind else "its reads work again, but only for a few seconds so far"


@dataclasses.dataclass(frozen=True, slots=True)
class ReleaseMemory:
    """What the next leader needs to continue."""

    release: str = ""
    """The revision, with the hash of its ConfigMaps and Secrets."""
    is_fix: bool = False
    """The release is an undo, or stable was in severe trouble before the canary's first pod, and still is."""
    weight: float = 0.0
    """The last weight of the canary, in percent."""
    has_traffic: bool = False
    """Some route sends requests to the canary."""
    raised_at: tuple[datetime.datetime, ...] = ()
    """When the canary last got more traffic, oldest first."""
    has_answered: bool = False
    """The canary has answered a request of a user."""
    sums: Sums = Sums()
    """The requests of both versions. They decide whether the promotion waits for more requests."""
    untested: tuple[str, ...] = ()
    """Endpoints that have harmed users, and have given no good answer since the strike."""
    has_hung: bool = False
    """Requests hung at the last strike."""
    burst: Burst | None = None
    """The largest burst of failures. It can excuse Pullback's own alerts."""
    baselines: tuple[StoredBaseline, ...] = ()
    """What the service answered before the release. The baselines are removed when the bake ends."""
    outage: Outage | None = None
    """The present outage. Set while the service is clearly worse than its baseline."""
    recoveries: tuple[Recovery, ...] = ()
    """Earlier outages that ended at 0%, oldest first."""
    bake_ends_at: datetime.datetime | None = None
    """The end of the bake. Set while the service is compared with its baseline, after a promotion or a rollback."""
    pods_since: datetime.datetime | None = None
    """When the first pod of the canary started."""
    neighbor: NeighborOutage | None = None
    """The last outage of another service that has held the release."""
    silence: str = ""
    """The evidence, while a strike lasts because the canary answers none of the requests that sidecars route to it."""
    recovered_at: datetime.datetime | None = None
    """When harm in the bake had been over for a minute. It is removed if the harm returns."""
    sight: CanarySight = CanarySight()
    """Whether Pullback can still read the canary."""
    trouble: str = ""
    """In the bake: the evidence, while the service is clearly worse than its baseline. It need not have paged yet."""

    @property
    def burst_at(self) -> datetime.datetime | None:
        """The time of the burst, while it explains why the canary has failed more often than stable."""
        return self.burst.at if self.burst is not None and self.burst.explains(self.sums) else None

    @property
    def milestones(self) -> tuple[object, ...]:
        """The parts that must be stored as soon as they change. The others only count requests and seconds."""
        outage = self.outage and (self.outage.since, self.outage.phase, self.outage.is_real, self.outage.is_overdue)
        aftermath = self.outage and (self.outage.has_pods, self.outage.outlasts_rollback)
        traffic = self.weight, self.has_traffic, self.has_answered, self.untested, self.has_hung, self.silence
        neighbor = self.neighbor and (self.neighbor.outage.since, self.neighbor.releases, self.neighbor.is_over)
        bake = self.bake_ends_at, self.pods_since, self.recovered_at, bool(self.trouble)
        sight = self.sight.lost_since, self.sight.is_lasting, self.sight.is_overdue
        past = self.baselines, self.recoveries, self.burst_at
        return self.is_fix, traffic, past, outage, aftermath, bake, neighbor, sight
