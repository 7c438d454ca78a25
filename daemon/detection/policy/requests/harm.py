"""Finds out whether users get something worse from the canary than from stable, in total and by endpoint. Pure."""

import dataclasses
import math
import re
from collections.abc import Callable, Container, Iterable, Iterator, Mapping
from typing import NamedTuple

from daemon.detection.policy.requests.denials import Denial, Denials
from daemon.detection.policy.requests.durations import count_slow_answers
from daemon.detection.policy.requests.harm_run import Context, Level, Rule, Run, Watch, rate
from daemon.detection.policy.requests.persistence import Tally, log_ratio
from daemon.detection.policy.requests.sequential import Counts
from daemon.detection.policy.rules import RuleName
from daemon.model.measurements import (
    MAX_ENDPOINTS,
    DetectionLimits,
    EndpointCounters,
    Harm,
    RequestCounters,
    add_statuses,
    count_harmed,
)

_RULE_NAMES = {
    Harm.FAILED: RuleName.FAILURES,
    Harm.ABANDONED: RuleName.CLIENTS_GIVE_UP,
    Harm.REFUSED: RuleName.REFUSALS,
    Harm.THROTTLED: RuleName.ONLY_429,
    Harm.SLOW: RuleName.LATE_ANSWERS,
}
_FAILED_SECONDS = 10.5
"""A healthy canary can fail requests for so long, for example while it connects to its database again."""
_REFUSED_SECONDS = 7.0
"""A healthy canary can refuse requests for so long."""
_ABANDONED_SECONDS = 6.0
"""A healthy canary can let requests hang for so long."""
_SLOW_PART = 0.6
"""A healthy canary can answer late for this part of ``latency_warm_up``."""
_TOLERANCE = 0.02
"""Clients cause many refusals and departures themselves, so the canary may have this share more than stable."""
_SLOW_TOLERANCE = 0.01
"""Every service has a few late answers, so the canary may have this share more than stable."""
_MOST = 0.5
"""More than this share is "most" in every rule of this module."""
FAILS_FAR_MORE = 0.25
"""If the error share of stable is higher by this much, that explains a difference in the durations, because errors
are fast."""
_NEARLY_ALL = 0.95
"""The share of 429 from which throttling is harm. Clients can cause many by themselves, but a canary that gives no
other answer serves nobody."""
_CAN_BE_INTENDED = frozenset({Harm.REFUSED, Harm.THROTTLED, Harm.SLOW})
_ASSET = re.compile(r"/(assets|static|_next|_nuxt)/|\.(m?js|css|map|woff2?|ttf|png|jpe?g|gif|svg|webp|avif|wasm)$")
_MORE_UNMATCHED = 3.0
"""The log-likelihood ratio that shows more refusals without an endpoint. Every site gets some."""
_LOST_ROUTE = 6.0
"""The log-likelihood ratio that shows a lost route, from the refusals without an endpoint together with an endpoint's
silence."""
_MILD_SHARE = 0.15
"""Below this share of failures, most users are well, and one bad moment of a pod can explain them."""
_ALL = ""
_NO_WATCH = Watch()
_NO_REQUESTS = EndpointCounters(_ALL, 0.0, 0.0)

type Rules = Mapping[Harm, Rule]


class Sign(NamedTuple):
    """A difference between canary and stable. ``is_from_start`` is true if it began with the first requests."""

    text: str
    level: Level
    is_latency: bool = False
    is_from_start: bool = False
    is_unproved: bool = False
    """Whether nothing proves that the requests go to the canary at all. If they do, all of them fail."""
    seconds: float = math.inf
    """The time since the difference began. Infinite if it has no known beginning."""
    can_be_burst: bool = False
    """Whether the sign lasts by the number of its failures, which a few bad seconds of all pods can reach too."""
    is_mild: bool = False
    """Whether the sign is about failures, and most requests succeed."""
    rule: str = ""
    """The ``RuleName`` of the rule that reports the sign. Only a sign of an outside program has none."""
    harmed_seconds: float = 0.0
    """The time from the first request that is known to be harmed until the last one."""
    false_alarm: float = 0.0
    """The highest probability that a healthy revision shows such a sign. 0 if it is unknown."""
    is_older_trouble: bool = False
    """Whether the sign is about a fix, and the trouble before that fix has never ended."""


def build_rules(limits: DetectionLimits, burst_seconds: float = 0.0) -> Rules:
    """Returns the rule for each kind of harm. ``burst_seconds`` is how long a lost pod explains errors."""
    return {
        Harm.FAILED: Rule(2.0, limits.tolerance, max(_FAILED_SECONDS, burst_seconds), has_retries=True),
        # Some clients always leave early, and more of them leave a version that is a little slower.
        Harm.ABANDONED: Rule(10.0, _TOLERANCE, max(_ABANDONED_SECONDS, burst_seconds)),
        Harm.REFUSED: Rule(2.0, _TOLERANCE, _REFUSED_SECONDS, least=_MOST),
        Harm.THROTTLED: Rule(2.0, _TOLERANCE, _REFUSED_SECONDS, least=_NEARLY_ALL),
        Harm.SLOW: Rule(2.0, _SLOW_TOLERANCE, _SLOW_PART * limits.latency_warm_up),
    }


def describe_counts(counts: Counts, outcome: str = "failed") -> str:
    """The numbers of both versions in words."""
    return (
        f"{counts.canary_failed:,} of {counts.canary:,} requests {outcome} on the canary, "
        f"{counts.stable_failed:,} of {counts.stable:,} on stable"
    )


def is_mild(counts: Counts) -> bool:
    return counts.canary_failed < _MILD_SHARE * counts.canary


def _round(canary: Tally, stable: Tally) -> Counts:
    return Counts(*(round(number) for number in (*canary, *stable)))


def count_refused(counters: RequestCounters) -> float:
    return max(count_harmed(counters.statuses, Harm.REFUSED), counters.rejected - counters.other_rejected)


def tally_harms(counters: RequestCounters, usual_seconds: float, *, is_stable: bool) -> dict[Harm, Tally]:
    counts = {Harm.FAILED: counters.failed, Harm.ABANDONED: counters.abandoned, Harm.REFUSED: count_refused(counters)}
    counts[Harm.THROTTLED] = max(0.0, counters.rejected - counters.abandoned - counts[Harm.REFUSED])
    found = {harm: (counters.requests, min(count, counters.requests)) for harm, count in counts.items()}
    return found | {Harm.SLOW: count_slow_answers(counters, usual_seconds, at_most=is_stable)}


def _widen(one: EndpointCounters) -> RequestCounters:
    abandoned = count_harmed(one.statuses, Harm.ABANDONED)
    return RequestCounters(one.requests, one.failed, duration=one.duration, abandoned=abandoned, statuses=one.statuses)


def _narrow(one: RequestCounters) -> EndpointCounters:
    return EndpointCounters(
        name=_ALL, requests=one.requests, failed=one.failed, statuses=one.statuses, duration=one.duration
    )


def _error_share(one: EndpointCounters) -> float:
    return rate((one.requests, one.failed + count_harmed(one.statuses, Harm.REFUSED)))


def _find_unmatched(counters: RequestCounters) -> EndpointCounters:
    """The refusals without an endpoint. Frameworks count the requests to a lost route in this way."""
    statuses = counters.statuses
    for one in counters.endpoints:
        statuses = statuses if one.name in {"/_", "/__"} else add_statuses(statuses, one.statuses, -1)  # /* and /**
    refusals = tuple(one for one in statuses if one[0].harm is Harm.REFUSED)
    return EndpointCounters(_ALL, count_harmed(refusals, Harm.REFUSED), 0.0, refusals)


@dataclasses.dataclass(frozen=True, slots=True)
class _Scope:
    """The comparison of all requests, or of those to one endpoint."""

    canary: EndpointCounters = _NO_REQUESTS
    stable: EndpointCounters = _NO_REQUESTS
    watches: Mapping[Harm, Watch] = frozendict()

    def add(self, canary: RequestCounters, stable: RequestCounters, rules: Rules, context: Context) -> _Scope:
        all_stable = self.stable.add(_narrow(stable))
        watches = {}
        usual = all_stable.duration / (all_stable.requests or math.inf)
        new = tally_harms(canary, usual, is_stable=False)
        old = tally_harms(stable, usual, is_stable=True)
        new[Harm.SLOW] = new[Harm.SLOW][0], min(new[Harm.SLOW][1], context.most_slow)
        for harm, rule in rules.items():
            if harm in self.watches or new[harm][1] or old[harm][1]:
                watch = self.watches.get(harm) or Watch((self.canary.requests, 0.0), (self.stable.requests, 0.0))
                watches[harm] = watch.add(new[harm], old[harm], rule, context)
        return _Scope(self.canary.add(_narrow(canary)), all_stable, watches)

    def find_watch(self, harm: Harm) -> Watch:
        """Returns the watch of this harm, or an empty one if neither version has had it."""
        return self.watches.get(harm, _NO_WATCH)

    def count_harmed(self, harm: Harm) -> float:
        """Returns the canary's requests with this harm in the present run."""
        run = self.find_watch(harm).run
        return run.canary[1] if run else 0.0

    def name_status(self, harm: Harm) -> str:
        of_status = None if harm is Harm.THROTTLED else harm
        counts = {status.name: count for status, count in self.canary.statuses if status.harm is of_status}
        return max(counts, key=counts.__getitem__, default="")

    def describe_status(self, harm: Harm) -> str:
        return f" (status {status})" if (status := self.name_status(harm)) else ""

    @property
    def has_repeated_harm(self) -> bool:
        return any(one.level is not None and self.count_harmed(harm) > 1 for harm, one in self.watches.items())

    @property
    def has_worked(self) -> bool:
        """Whether the canary has given an answer without harm."""
        return all(one.canary[1] < self.canary.requests for one in self.watches.values())

    @property
    def works_on_stable(self) -> bool:
        return bool(self.stable.requests) and _error_share(self.stable) < _MOST

    @property
    def is_missing(self) -> bool:
        """Whether the canary has refused each of its requests, and it has had some."""
        return self.works_on_stable and 0 < self.canary.requests <= count_harmed(self.canary.statuses, Harm.REFUSED)


@dataclasses.dataclass(frozen=True, slots=True)
class Harms:
    """What one source has counted. ``endpoints`` are at most ``MAX_ENDPOINTS``. The ``untested`` ones harmed users
    before the last restart, and have given no good answer since."""

    total: _Scope = _Scope()
    endpoints: Mapping[str, _Scope] = frozendict()
    untested: frozenset[str] = frozenset()
    unmatched: tuple[float, float] = (0.0, 0.0)
    """The refusals of canary and stable that have no endpoint."""
    denials: Denials = dataclasses.field(default_factory=Denials)
    struck: frozenset[str] = frozenset()
    """The endpoints that harmed users before a restart, also if they have given good answers since."""

    def restart(self, unanswered: Iterable[str] = ()) -> Harms:
        """Begins the comparison anew. It keeps how often stable has failed, so that the first failures of the canary
        meet a known rate."""
        stable = self.total.stable
        before = self.total.find_watch(Harm.FAILED)
        total = _Scope(watches={Harm.FAILED: Watch(stable=(stable.requests, stable.failed), refuting=before.refuting)})
        harmful = {name for name, one in self.endpoints.items() if one.has_repeated_harm}
        denials = self.denials.restart(stable.requests, stable.statuses)
        untested = self.untested.union(harmful, unanswered)
        return Harms(total, untested=untested, denials=denials, struck=self.struck | untested)

    def add(
        self,
        canary: RequestCounters,
        stable: RequestCounters,
        rules: Rules,
        context: Context,
        sample_sizes: Mapping[str, float] | None = None,
    ) -> Harms:
        """Adds one interval. An endpoint that fails takes the place of one that does not.

        ``sample_sizes``: by endpoint, if ``stable`` is an estimate from so many earlier requests.
        """
        denials = self.denials.add(canary, stable, context)
        seen = self.total.canary.requests + canary.requests, self.total.stable.requests + stable.requests
        context = context._replace(ratio=min(context.ratio, seen[0] / max(1.0, seen[1])))

        new, old = ({one.name: one for one in version.endpoints} for version in (canary, stable))
        known = dict(self.endpoints)
        unmatched = (_find_unmatched(canary), _find_unmatched(stable))
        all_unmatched = self.unmatched[0] + unmatched[0].requests, self.unmatched[1] + unmatched[1].requests
        if all_unmatched[0] > 0:
            lost = self._find_lost_routes((seen[0], all_unmatched[0]), (seen[1], all_unmatched[1]), context.ratio)
            for name in lost - new.keys():
                new[name] = unmatched[0]
                old[name] = old.get(name, _NO_REQUESTS).add(unmatched[1])

        most_slow = math.floor(count_slow_answers(canary, 0.0, at_most=True)[1]) if canary.duration else math.inf
        # All endpoints share one probability of a false alarm.
        shared = context._replace(needed=context.needed + math.log(len(known) or 1), most_slow=most_slow)
        for name in new | old:
            served = _widen(new.get(name, _NO_REQUESTS))
            baseline = _widen(old.get(name, _NO_REQUESTS))
            is_real = name in self.untested or any(count_refused(one) < one.requests for one in (served, baseline))
            if name not in known and served.failed and len(known) >= MAX_ENDPOINTS:
                del known[min(reversed(known), key=lambda one: known[one].count_harmed(Harm.FAILED))]
            if name in known or (is_real and len(known) < MAX_ENDPOINTS):
                own = shared._replace(sample_size=sample_sizes.get(name, math.inf)) if sample_sizes else shared
                if own.is_after_strike and name not in self.struck:
                    # The strike has no evidence against this endpoint, so it needs all of its own.
                    own = own._replace(is_after_strike=False)
                known[name] = known.get(name, _Scope()).add(served, baseline, rules, own)

        untested = self.untested.difference(name for name in new if name not in known or known[name].has_worked)
        total = self.total.add(canary, stable, rules, context)
        return Harms(
            total, endpoints=known, untested=untested, unmatched=all_unmatched, denials=denials, struck=self.struck
        )

    def _find_lost_routes(self, canary: Tally, stable: Tally, ratio: float) -> set[str]:
        """The endpoints to which the refusals without an endpoint belong. The tallies have all requests, and these.

        Every site gets requests for unknown paths, and a rare endpoint can get no request by chance. So an endpoint
        without requests is lost only if the canary has clearly more of these refusals, about as many as it lacks.
        """
        lost = {name for name, scope in self.endpoints.items() if scope.is_missing}
        of_refusals = log_ratio(canary, stable)
        surplus = canary[1] - rate(stable) * canary[0]
        if of_refusals < _MORE_UNMATCHED:
            return lost
        on_stable = {
            name: scope.stable.requests
            for name, scope in self.endpoints.items()
            if scope.works_on_stable and not scope.canary.requests and _MOST * ratio * scope.stable.requests <= surplus
        }
        needed = _LOST_ROUTE + math.log(len(self.endpoints) or 1) - of_refusals
        return lost | {name for name, requests in on_stable.items() if requests * math.log1p(ratio) >= max(1, needed)}

    def find(
        self,
        now: float,
        limits: DetectionLimits,
        application: Harms,
        describe: Callable[[Counts, str], str] = describe_counts,
        kinds: Container[Harm] = frozenset(Harm),
    ) -> Iterator[Sign]:
        """Yields a sign for each present harm, in total and by endpoint. ``application`` is the source that knows the
        endpoints. ``kinds`` selects the harms."""
        for name, scope in ((_ALL, self.total), *self.endpoints.items()):
            for harm, watch in scope.watches.items():
                if harm not in kinds or watch.run is None or watch.level is None or not watch.is_current(now):
                    continue
                run = watch.run
                if _is_harmless(
                    name, scope, harm=harm, run=run, limits=limits, has_new_assets=self.denials.can_be_renamed_assets
                ):
                    continue
                if not name and (watch.level < Level.CLEAR or application.excuses(harm, run, limits)):
                    continue

                counts = _round(run.canary, run.stable)
                text = describe(counts, f"to {name} {harm.words}" if name else harm.words)
                has_hung = harm is Harm.SLOW and scope.count_harmed(Harm.ABANDONED) > _MOST * run.canary[1]
                text += scope.describe_status(Harm.ABANDONED if has_hung else harm)
                text += "" if name else application.describe_endpoint(harm, counts)
                sign = Sign(text, watch.level, harm is Harm.SLOW, run.is_from_start, seconds=now - run.began_at)
                yield sign._replace(
                    is_mild=harm is Harm.FAILED and is_mild(counts), rule=_RULE_NAMES[harm], harmed_seconds=run.seconds
                )

        # A gateway cannot tell which denials were declared. The comparison of each endpoint still finds the others.
        if Harm.REFUSED in kinds and not limits.intended_changes:
            yield from self._find_denials(now, application)

    def _find_denials(self, now: float, application: Harms) -> Iterator[Sign]:
        for kind, watch in self.denials.find():
            if watch.run is None or watch.level is None or watch.level < Level.CLEAR or not watch.is_current(now):
                continue
            run = watch.run
            if kind is Denial.MISSING and application.lacks_assets(run):
                continue
            counts = _round(run.canary, run.stable)
            text = f"{describe_counts(counts, Harm.REFUSED)} (status {kind.name_status(self.total.canary.statuses)})"
            text += application.describe_endpoint(Harm.REFUSED, counts)
            yield Sign(
                text,
                watch.level,
                is_from_start=run.is_from_start,
                seconds=now - run.began_at,
                rule=RuleName.DENIALS,
                harmed_seconds=run.seconds,
            )

    def end_run(self, endpoint: str, harm: Harm) -> Harms:
        """Ends the run of one harm, so that later harm begins a new one. An empty ``endpoint`` means all requests."""
        scope = self.endpoints[endpoint] if endpoint else self.total
        if (watch := scope.watches.get(harm)) is None:
            return self
        ended = dataclasses.replace(watch, run=None, level=None)
        scope = dataclasses.replace(scope, watches={**scope.watches, harm: ended})
        if endpoint:
            return dataclasses.replace(self, endpoints={**self.endpoints, endpoint: scope})
        return dataclasses.replace(self, total=scope)

    def lacks_assets(self, run: Run) -> bool:
        """Whether static files explain most of the missing pages that the canary has beyond stable's in this run."""
        assets = (scope for name, scope in self.endpoints.items() if _ASSET.search(name))
        missing = sum(Denial.MISSING.count(scope.canary.statuses) for scope in assets)
        # The pods can have been read less recently than the gateway.
        missing = max(missing, rate((self.total.canary.requests, missing)) * run.canary[0])
        return missing > _MOST * (run.canary[1] - rate(run.stable) * run.canary[0])

    def describe_waits(self, limits: DetectionLimits) -> str:
        """The requests since the last restart that were given up or very late. Empty unless stable has far fewer."""
        for harm in (Harm.ABANDONED,) if self.is_slow_by_intent(limits) else (Harm.ABANDONED, Harm.SLOW):
            watch = self.total.find_watch(harm)
            if watch.is_clear_overall(build_rules(limits)[harm]):
                return describe_counts(_round(watch.canary, watch.stable), harm.words)
        return ""

    def find_untested(self, limits: DetectionLimits) -> list[Sign]:
        """Returns a suspicion for each endpoint that has harmed users, and has given no good answer since. A rare
        endpoint can get no request for a whole step, which must not count as its recovery."""
        names = (one for one in sorted(self.untested) if not (limits.intends(one) or _ASSET.search(one)))
        texts = (f"{name} has harmed users, and has given no good answer since" for name in names)
        return [Sign(text, Level.SUSPECTED, rule=RuleName.UNTESTED_ENDPOINT) for text in texts]

    def excuses(self, harm: Harm, run: Run, limits: DetectionLimits) -> bool:
        """Whether endpoints that may change have most of the requests of this run."""
        return sum(one.count_harmed(harm) for one in self._list_excused(harm, limits)) > _MOST * run.canary[1]

    def is_slow_by_intent(self, limits: DetectionLimits) -> bool:
        intended = sum(one.canary.duration for one in self._list_excused(Harm.SLOW, limits))
        return limits.intends(_ALL) or intended > _MOST * self.total.canary.duration

    def _list_excused(self, harm: Harm, limits: DetectionLimits) -> list[_Scope]:
        added = self._find_added() if harm is Harm.SLOW else ()
        return [one for name, one in self.endpoints.items() if name in added or _may_change(name, one, harm, limits)]

    def _find_added(self) -> set[str]:
        """The endpoints that only the canary serves: a slow answer is better than none. Unless stable turns their
        requests away, they can be its own endpoints under new names."""
        added = {name for name, one in self.endpoints.items() if not one.works_on_stable}
        share = rate((self.total.canary.requests, sum(self.endpoints[name].canary.requests for name in added)))
        return added if self.repaired_share > _MOST * share else set()

    @property
    def repaired_share(self) -> float:
        """How many more of its requests stable fails or refuses."""
        return _error_share(self.total.stable) - _error_share(self.total.canary)

    def describe_endpoint(self, harm: Harm, counts: Counts) -> str:
        """A note on the endpoint that has most of this harm, but not most of the requests. Empty if none has."""
        for name, one in self.endpoints.items():
            is_minor = one.canary.requests < _MOST * self.total.canary.requests
            if is_minor and one.count_harmed(harm) > _MOST * counts.canary_failed:
                return f"; mostly requests to {name}"
        return ""

    def describe_failures(self, *, with_hung: bool) -> str:
        """Returns a note on the most frequent status of the failures. ``with_hung`` is true if most of them are
        requests whose clients gave up."""
        return self.total.describe_status(Harm.ABANDONED if with_hung else Harm.FAILED)


def _may_change(name: str, scope: _Scope, harm: Harm, limits: DetectionLimits) -> bool:
    if harm is Harm.REFUSED and scope.name_status(harm) in {"404", "4xx"} and _ASSET.search(name):
        return True
    return harm in _CAN_BE_INTENDED and limits.intends(name)


def _is_harmless(
    name: str, scope: _Scope, harm: Harm, run: Run, limits: DetectionLimits, *, has_new_assets: bool
) -> bool:
    if harm in _CAN_BE_INTENDED and not scope.works_on_stable:
        return True
    # If the names of assets change, each version lacks those of the other, and both refuse equally many requests.
    is_mutual = run.stable[1] >= _MOST**2 * run.canary[1] or (has_new_assets and not name)
    is_mutual = is_mutual and rate(scope.watches[harm].canary) < 1 - _TOLERANCE
    return (is_mutual and scope.name_status(harm) == "404") or _may_change(name, scope, harm, limits)
