"""Compares the requests of a canary with those of stable, and finds a canary that is worse.

``harm`` and ``silence`` find large faults in a few requests, the sequential test finds a small excess of failures, and
``slowness`` compares the mean durations. Each of them reports *signs*, and ``probation`` decides what follows.
"""

import dataclasses
import math
from collections.abc import Iterator, Sequence

from daemon.detection.policy.requests import outcomes, persistence, recent_load, sequential
from daemon.detection.policy.requests.availability import Backlog, Completions
from daemon.detection.policy.requests.given_up import GivenUp
from daemon.detection.policy.requests.harm import (
    FAILS_FAR_MORE,
    Harms,
    Sign,
    build_rules,
    count_refused,
    describe_counts,
    is_mild,
)
from daemon.detection.policy.requests.harm_run import Context, Level, Routing, rate
from daemon.detection.policy.requests.lost_pods import LostPods
from daemon.detection.policy.requests.outcomes import OutcomeTest
from daemon.detection.policy.requests.persistence import Allowance, Tallies
from daemon.detection.policy.requests.recent_load import ByPod, Load
from daemon.detection.policy.requests.sequential import NO_REQUESTS, Counts
from daemon.detection.policy.requests.silence import Silence
from daemon.detection.policy.requests.slow_endpoints import SlowEndpoints
from daemon.detection.policy.requests.slowness import Slowness
from daemon.detection.policy.requests.unanswered import NO_ANSWER, Unanswered, count_hung, with_only_closed
from daemon.detection.policy.requests.uncounted import Uncounted
from daemon.detection.policy.rules import RuleName
from daemon.model.measurements import (
    NO_COUNTERS,
    DetectionLimits,
    GatewayInterval,
    Harm,
    PodInterval,
    RequestCounters,
    TrafficSplit,
    add_up,
    count_harmed,
)
from daemon.model.verdict import JUDGED_REQUESTS
from daemon.util.parsing.formats import describe_duration

_FAILURES_PART = 0.7
"""The share of ``false_alarm`` for the test on the failures that the pods count. It finds the rarest faults."""
_GATEWAY_PART = 0.2
"""The share of ``false_alarm`` for the test on the failures that the gateways count."""
_OTHER_PART = 0.02
"""The share of ``false_alarm`` for each of the five kinds of harm. All shares add up to 1."""
_BURST_SECONDS = 5.0
"""A healthy pod can fail for so long."""
_LONG_BURST_SECONDS = 10.0
"""A lost pod can cause failures for so long."""
_EVICTION_SECONDS = 15.0
"""How long a gateway can count errors for a pod that has gone, including the time for which clients wait."""
_WARM_UP_RATE = 10.0
"""Requests fill caches, time does not. Below so many requests per second, a warm-up takes longer."""
_MAX_STRETCH = 10.0
"""A warm-up takes at most so many times as long, or a quiet canary would be excused for hours."""
_RELATIVE_TOLERANCE = 0.5
"""The errors of a flaky service vary, so its canary may also have this part of stable's failures more."""
_TIMES_ABANDONED = 3.0
"""Some clients always leave early. Only so many times stable's share of them counts as failures."""
_MORE_REJECTED = 0.03
"""Clients cause most rejections, so only a share that is so much higher is reported."""
_SIGNIFICANT = 12.0
"""The log-likelihood ratio for a report of more rejections. It holds nothing, so it must be certain to be worth a
message."""
_FEW_REQUESTS = 300
"""Below so many requests, any excess of failures delays the promotion."""
_MANY_REQUESTS = 3000
"""From so many requests, the test has had its chance, and no excess delays the promotion."""
_NOTABLE = 2.0
"""Between ``_FEW_REQUESTS`` and ``_MANY_REQUESTS``, an excess with this log-likelihood ratio delays the promotion."""
_GOES_ON = 0.1
"""An excess has ended if the recent share of failures is below this part of the overall one."""
_TROUBLE = 0.02
"""Stable has trouble of its own if it fails or delays this share of its requests."""
_MIN_SECONDS = 2.0
"""The median time to a finding with very many requests."""
_MIN_SECONDS_OF_ONE_POD = 8.0
"""The median time to a finding with very many requests to a single pod, whose bad moment must first have time to
pass."""
_FEW_FAILURES = 0.15
"""Below this share, failures at a gateway can be the retries of a few bad requests."""
_MOST = 0.6
"""Two sources count the same requests if one has this part of the other's. They are read at different times."""
_BUSY_RATE = 75.0
"""From so many requests per second, a few bad seconds of a canary look like proof."""
_NEARLY_ALL = 0.8
"""One pod with this part of a canary's failures is their cause. If this part of its answers is late, too few are left
to be the first ones."""
_HISTOGRAM_MEMORY_SECONDS = 300.0
"""Stable's usual duration comes from about this time, so that it follows the load."""
_UNREAD_SECONDS = 60.0
"""How long a difference between pods stands while only gateways are read."""
_UNREACHED_SECONDS = 20.0
"""A canary can count as unreached after this time: twice the time in which proxies learn a weight."""
_RATE_MEMORY_SECONDS = 30.0
"""The request rates come from about this time, so that they follow a new weight."""
_LONGEST_REQUEST_SECONDS = 120.0
"""No request gets more time than this to complete, or a histogram of streams would excuse every hang."""
_DAY_SECONDS = 86_400.0
"""The longest time to a finding that the status names. No release lasts so long."""
_SUSPICIOUS_RISE = 1.0
"""If the evidence of the test has risen so far, the canary is read more often."""
_HISTOGRAM_SECONDS = 15.0
"""How long the first durations can be missing. Envoy updates its histograms every five seconds, they are read as often,
and the first answers take seconds too."""
_SLOW_START_SECONDS = 1.0
"""If its clients give up from the start, a canary whose answers take longer on average is slow, and not silent."""
_FAST_SECONDS = 8.0
"""A canary was fast if it had hardly any late answer for so long. A late answer is counted only when it ends."""
_RARELY = 0.01
"""A canary that was fast has had at most this share of late answers."""


@dataclasses.dataclass(frozen=True, slots=True)
class Comparison:
    """All that is known of the requests of one revision. ``histogram`` is stable's, of the last minutes."""

    failures: OutcomeTest = dataclasses.field(default_factory=OutcomeTest)
    total: Counts = NO_REQUESTS
    seconds: float = 0.0
    failed_by_pod: ByPod = ()
    """The failed requests of each canary pod in the last seconds."""
    histogram: RequestCounters = NO_COUNTERS
    rates: tuple[float, float] = (0.0, 0.0)
    """Requests per second of canary and stable in the last seconds."""
    gateway_failures: OutcomeTest = dataclasses.field(default_factory=OutcomeTest)
    completions: Completions = dataclasses.field(default_factory=Completions)
    loads: tuple[Load, Load] = (Load(), Load())
    interval: float = 0.0
    """The usual seconds between two measurements."""
    independent_pods: int = 0
    read_ratio: float = 1.0
    """The fraction of the canary's pods that is read, divided by that of stable's."""
    backlog: Backlog = dataclasses.field(default_factory=Backlog)
    served_by_pod: ByPod = ()
    """All requests of each canary pod."""
    counted: tuple[Load, Load] = (Load(), Load())
    """The recent requests of canary and stable by the gateways if they are used, and otherwise the same as
    ``loads``."""
    slowness: Slowness = dataclasses.field(default_factory=Slowness)
    gateway_slowness: Slowness = dataclasses.field(default_factory=Slowness)
    lost_pods: LostPods = dataclasses.field(default_factory=LostPods)
    pods_read_at: float = 0.0
    """When the pods were last read, on the scale of ``seconds``."""
    gateway_read_at: float = 0.0
    """When the gateways were last read, on the scale of ``seconds``."""
    harms: Harms = dataclasses.field(default_factory=Harms)
    gateway_harms: Harms = dataclasses.field(default_factory=Harms)
    silence: Silence = dataclasses.field(default_factory=Silence)
    rejected: Counts = NO_REQUESTS
    clear_requests: tuple[float, float] = (0.0, 0.0)
    """The requests of the canary whose outcome the pods and the gateways know."""
    is_by_gateway: bool = False
    """Whether the gateways count most requests of the canary, so that the sums are theirs."""
    is_after_strike: bool = False
    has_hung: bool = False
    """Whether users waited in vain, or for seconds, for the requests that the canary still had at its strike."""
    unanswered: Unanswered = dataclasses.field(default_factory=Unanswered)
    slow_endpoints: SlowEndpoints = dataclasses.field(default_factory=SlowEndpoints)
    uncounted: Uncounted = dataclasses.field(default_factory=Uncounted)
    given_up: tuple[GivenUp, GivenUp] = (GivenUp(), GivenUp())

    def restart(self, *, is_after_strike: bool) -> Comparison:
        """Begins the comparison anew for a canary that gets its traffic, or loses it."""
        return Comparison(
            harms=self.harms.restart(self.unanswered.list_harmful()),
            gateway_harms=self.gateway_harms.restart(),
            silence=self.silence.restart(),
            slowness=self.slowness.restart(),
            gateway_slowness=self.gateway_slowness.restart(),
            uncounted=self.uncounted.restart(),
            is_after_strike=is_after_strike,
            has_hung=is_after_strike and bool(describe_waits(self, DetectionLimits())),
        )

    @property
    def is_suspicious(self) -> bool:
        """Whether evidence rises now."""
        has_run = any(one.level for harms in (self.harms, self.gateway_harms) for one in harms.total.watches.values())
        rise = max(self.failures.rise, self.gateway_failures.rise)
        return has_run or self.completions.is_suspected or rise > _SUSPICIOUS_RISE

    @property
    def evidence(self) -> float:
        """The evidence of the sequential tests. Independent requests reach 1000 in 1 of 1000 healthy revisions."""
        return max(self.failures.evidence.value * _FAILURES_PART, self.gateway_failures.evidence.value * _GATEWAY_PART)


def add_interval(
    before: Comparison,
    canary: Sequence[PodInterval],
    stable: Sequence[PodInterval],
    seconds: float,
    limits: DetectionLimits,
    gateway: GatewayInterval | None = None,
    *,
    split: TrafficSplit | None = None,
    pod_seconds: float | None,
) -> Comparison:
    """Adds what the pods of both versions served in the same ``seconds``, and what ``gateway`` sent to them. Without
    ``split``, the number of completed requests is not compared with the weight.

    Pods can be read less often than gateways. Then most intervals have no pods, and ``pod_seconds`` is the time that
    their counters cover.
    """
    of_pods = (_total(canary), _total(stable))
    now = before.seconds + seconds
    if canary and stable and limits.min_share:
        before, of_pods = _add_given_up(before, of_pods, pod_seconds or seconds)
    uncounted, gateway = _add_uncounted(
        before, served=of_pods[0], gateway=gateway, seconds=seconds, split=split if limits.min_share else None
    )
    is_by_gateway = _is_by_gateway(before, of_pods[0], gateway, split)
    added = dataclasses.replace(before, seconds=now, is_by_gateway=is_by_gateway, uncounted=uncounted)
    if canary or stable or (gateway and now - before.pods_read_at > _UNREAD_SECONDS):
        covered = (pod_seconds or seconds) if canary or stable else now - before.pods_read_at
        added = _add_pods(
            before=added, canary=canary, stable=stable, sums=of_pods, seconds=covered, limits=limits, split=split
        )

    sums = (gateway.canary, gateway.stable) if gateway and added.is_by_gateway else of_pods
    served, baseline = (_with_hung_as_failed(one, added, limits) for one in sums)
    added = _add_answers(
        before=added,
        sums=sums,
        read=(len(canary), len(stable)),
        seconds=seconds,
        split=split,
        limits=limits,
        gateway=gateway,
    )

    kept = min(math.exp(-seconds / _RATE_MEMORY_SECONDS), before.seconds / now)
    recent = math.exp(-seconds / recent_load.MEMORY_SECONDS)
    rejected = (round(count) for one in sums for count in (one.requests, _count_rejected(one)))
    return dataclasses.replace(
        _add_gateway(before=added, gateway=gateway, seconds=seconds, limits=limits, split=split),
        total=before.total + to_counts(served, baseline),
        rejected=before.rejected + Counts(*rejected),
        rates=(
            before.rates[0] * kept + served.requests / seconds * (1 - kept),
            before.rates[1] * kept + baseline.requests / seconds * (1 - kept),
        ),
        counted=(before.counted[0].add(served, 1, recent), before.counted[1].add(baseline, 1, recent))
        if added.is_by_gateway
        else added.loads,
        interval=before.interval * kept + seconds * (1 - kept),
    )


def _add_given_up(
    before: Comparison, sums: tuple[RequestCounters, RequestCounters], seconds: float
) -> tuple[Comparison, tuple[RequestCounters, RequestCounters]]:
    usual_seconds = before.loads[1].mean
    of_canary, canary = before.given_up[0].add(sums[0], seconds, usual_seconds)
    of_stable, stable = before.given_up[1].add(sums[1], seconds, usual_seconds)
    return dataclasses.replace(before, given_up=(of_canary, of_stable)), (canary, stable)


def _add_uncounted(
    before: Comparison,
    served: RequestCounters,
    gateway: GatewayInterval | None,
    seconds: float,
    split: TrafficSplit | None,
) -> tuple[Uncounted, GatewayInterval | None]:
    ratio = _find_ratio(split)
    # Traefik counts nothing for a Service without pods.
    if gateway is None or not gateway.applies_weight or ratio == math.inf or before.lost_pods.is_loss_recent:
        return before.uncounted.restart(), gateway
    stable = before.gateway_harms.total.stable
    usual_seconds = stable.duration / (stable.requests or math.inf)
    uncounted = before.uncounted.add(served.requests, gateway, ratio, seconds)
    return uncounted.complete(served.requests, gateway, before.rates[1], usual_seconds)


def _count_rejected(counters: RequestCounters) -> float:
    return max(counters.rejected - counters.abandoned, count_refused(counters))


def _with_hung_as_failed(counters: RequestCounters, known: Comparison, limits: DetectionLimits) -> RequestCounters:
    """Once the pods are warm, a few requests without an answer weigh as much as a few errors."""
    watch = known.gateway_harms.total.find_watch(Harm.ABANDONED)
    # If as many clients leave stable, they need not be those whose requests were slow.
    if rate(watch.canary) <= _TIMES_ABANDONED * rate(watch.stable):
        return counters
    if min(known.seconds, known.lost_pods.seconds_since_change) < build_rules(limits)[Harm.SLOW].seconds:
        return counters
    return dataclasses.replace(counters, failed=counters.failed + count_hung(counters, known.counted[1].mean))


def _is_by_gateway(
    before: Comparison, of_pods: RequestCounters, gateway: GatewayInterval | None, split: TrafficSplit | None
) -> bool:
    if gateway is None:
        return False
    sent = before.gateway_harms.total.canary.requests + gateway.canary.requests
    if gateway.applies_weight and (ratio := _find_ratio(split)) < math.inf:
        # Traefik does not count an answer that breaks off, and the application counts it as a success.
        sent = max(sent, ratio * (before.gateway_harms.total.stable.requests + gateway.stable.requests))
    return 2 * sent >= before.harms.total.canary.requests + of_pods.requests or not before.pods_read_at


def _add_answers(
    before: Comparison,
    sums: tuple[RequestCounters, RequestCounters],
    read: tuple[int, int],
    seconds: float,
    split: TrafficSplit | None,
    *,
    limits: DetectionLimits,
    gateway: GatewayInterval | None,
) -> Comparison:
    """Compares the number of answers with the weight. ``read``: the numbers of pods in this interval."""
    if split is None:
        return dataclasses.replace(before, completions=Completions(), lost_pods=LostPods(), silence=Silence())
    if not (before.is_by_gateway or all(read)):
        return before

    new = max(0.0, sums[0].requests - sums[0].abandoned)
    old = max(0.0, sums[1].requests - sums[1].abandoned - sums[1].bypassed)
    lost_pods = before.lost_pods.add(split, read[0], (new, old), seconds)
    scales = (1.0, 1.0) if before.is_by_gateway else (split.canary_pods / read[0], split.stable_pods / read[1])

    completions = Completions()
    silence = Silence()
    # A gateway that has never counted a canary without known pods may use another name for it.
    if (
        split.weight < 100
        and limits.min_share
        and all(scales)
        and (all(read) or before.total.canary or lost_pods.ready)
    ):
        if split.weight:
            completions = before.completions.add(new * scales[0], old * scales[1], seconds, split.weight)
        if not lost_pods.is_loss_recent:  # Traefik counts nothing for a Service without pods
            is_binding = split.is_binding and not before.is_by_gateway
            applies_weight = gateway is not None and gateway.applies_weight and before.is_by_gateway
            silence = before.silence.add(
                *sums,
                seconds,
                split.weight,
                is_binding=is_binding,
                applies_weight=applies_weight,
                has_detour=split.has_detour,
            )

    ratio = scales[1] / (scales[0] or math.inf)
    return dataclasses.replace(before, completions=completions, lost_pods=lost_pods, silence=silence, read_ratio=ratio)


def _add_harms(
    harms: Harms,
    known: Comparison,
    sums: tuple[RequestCounters, RequestCounters],
    limits: DetectionLimits,
    ratio: float,
    *,
    routing: Routing,
    has_retries: bool = True,
) -> Harms:
    rules = dict(build_rules(limits, _EVICTION_SECONDS * known.lost_pods.is_loss_recent))
    rules[Harm.FAILED] = rules[Harm.FAILED]._replace(has_retries=has_retries)
    if _is_slow_start(known, limits):
        rules[Harm.ABANDONED] = rules[Harm.ABANDONED]._replace(seconds=rules[Harm.SLOW].seconds)
    elif _has_become_late(harms, known, limits):
        rules[Harm.SLOW] = rules[Harm.SLOW]._replace(seconds=rules[Harm.ABANDONED].seconds)

    cluster = max(known.failures.clusters.size, known.gateway_failures.clusters.size)
    needed = math.log(_threshold(limits, _OTHER_PART))
    context = Context(
        now=known.seconds,
        ratio=ratio,
        cluster=cluster,
        needed=needed,
        is_after_strike=known.is_after_strike,
        routing=routing,
    )
    return harms.add(*sums, rules, context)


def _find_ratio(split: TrafficSplit | None) -> float:
    """The requests of the canary for each one of stable. Infinite if it is unknown."""
    return split.weight / (100 - split.weight) if split is not None and 0 < split.weight < 100 else math.inf


def _is_slow_start(known: Comparison, limits: DetectionLimits) -> bool:
    sources = known.slowness, known.gateway_slowness
    if any(source.is_slow_start(limits) for source in sources):
        return True
    if known.seconds >= build_rules(limits)[Harm.SLOW].seconds:
        return False
    # Envoy's histograms come seconds after its counters, and can lack the requests whose clients gave up.
    sent = (known.gateway_harms if known.is_by_gateway else known.harms).total.canary
    has_answered = sent.requests > count_harmed(sent.statuses, Harm.ABANDONED)
    awaits_durations = (
        has_answered and known.seconds < _HISTOGRAM_SECONDS and not any(source.latest for source in sources)
    )
    return awaits_durations or _are_endpoints_slow_from_start(known.harms)


def _are_endpoints_slow_from_start(harms: Harms) -> bool:
    """Whether clients have given up from the start, while the endpoints answer slowly. An application also counts the
    answers for which its clients, and so its sidecar, have not waited."""
    served = [scope.canary for scope in harms.endpoints.values()]
    watch = harms.total.find_watch(Harm.ABANDONED)
    is_from_start = watch.run is not None and watch.run.is_from_start
    requests = sum(endpoint.requests for endpoint in served)
    return is_from_start and sum(endpoint.duration for endpoint in served) > _SLOW_START_SECONDS * requests


def _can_warm_up(known: Comparison, limits: DetectionLimits) -> bool:
    """Whether a canary that was fast has a reason to be slow now: a new pod, or more than its share of the load."""
    has_new_pod = known.lost_pods.seconds_since_change < limits.latency_warm_up
    return has_new_pod or bool(recent_load.describe_overload(*known.loads))


def _has_become_late(harms: Harms, known: Comparison, limits: DetectionLimits) -> bool:
    """Whether the canary's first very late answers came after many fast ones. That is no warm-up."""
    watch = harms.total.find_watch(Harm.SLOW)
    if (run := watch.run) is None:
        return False
    has_waited = not run.is_from_start and run.began_at >= _FAST_SECONDS
    # If only some answers are late, the first seconds show just the others. If nearly all are, none were on their way.
    has_turned = rate(run.canary) >= _NEARLY_ALL and (known.slowness.began_fast or known.gateway_slowness.began_fast)
    was_fast = watch.canary[1] - run.canary[1] <= _RARELY * run.earlier_requests
    return (has_waited or has_turned) and was_fast and not _can_warm_up(known, limits)


def _add_pods(
    before: Comparison,
    canary: Sequence[PodInterval],
    stable: Sequence[PodInterval],
    sums: tuple[RequestCounters, RequestCounters],
    seconds: float,
    limits: DetectionLimits,
    *,
    split: TrafficSplit | None,
) -> Comparison:
    so_far = dict(before.served_by_pod)
    so_far |= {pod.pod: so_far.get(pod.pod, 0.0) + pod.counters.requests for pod in canary}
    canary = [_with_age(pod, so_far[pod.pod]) for pod in canary]
    backlog = before.backlog.add(canary, stable, seconds)

    failed = failures_by_location(canary, stable)
    failures = before.failures.add(
        canary=failed,
        stable=_failures(stable),
        seconds=seconds,
        allowance=_failure_allowance(canary, limits),
        threshold=_threshold(limits, _FAILURES_PART),
    )

    recent = math.exp(-seconds / recent_load.MEMORY_SECONDS)
    ratio = _find_ratio(split)
    if split is not None and split.canary_pods and split.stable_pods and canary and stable:
        ratio *= len(canary) / split.canary_pods * split.stable_pods / len(stable)
    is_by_request = split is not None and split.is_binding and not split.has_detour
    routing = Routing.BY_REQUEST if is_by_request else Routing.BY_CONNECTION

    return dataclasses.replace(
        before,
        failures=failures,
        harms=_add_harms(before.harms, known=before, sums=sums, limits=limits, ratio=ratio, routing=routing),
        clear_requests=(before.clear_requests[0] + sums[0].requests - sums[0].unclear, before.clear_requests[1]),
        slowness=before.slowness.add(*sums, seconds),
        slow_endpoints=before.slow_endpoints.add(*sums, seconds, before.harms),
        failed_by_pod=recent_load.add_by_pod(
            before.failed_by_pod, {pod.pod: pod.counters.failed for pod in canary}, seconds
        ),
        histogram=recent_load.decayed(before.histogram, sums[1], math.exp(-seconds / _HISTOGRAM_MEMORY_SECONDS)),
        loads=(before.loads[0].add(sums[0], len(canary), recent), before.loads[1].add(sums[1], len(stable), recent)),
        independent_pods=len(failed),
        backlog=backlog,
        unanswered=before.unanswered.add_served(*sums) if before.is_by_gateway else Unanswered(),
        served_by_pod=tuple(so_far.items()),
        pods_read_at=before.seconds,
    )


def _burst_seconds(lost_pods: LostPods, gateway: GatewayInterval | None) -> float:
    if lost_pods.is_loss_recent:
        return _EVICTION_SECONDS
    return _LONG_BURST_SECONDS if gateway and gateway.has_lost_pod else _BURST_SECONDS


def _with_age(pod: PodInterval, served: float) -> PodInterval:
    age = max(served / _WARM_UP_RATE, pod.seconds_serving / _MAX_STRETCH)
    return dataclasses.replace(pod, seconds_serving=age) if age < pod.seconds_serving < math.inf else pod


def failures_by_location(canary: Sequence[PodInterval], stable: Sequence[PodInterval]) -> Tallies:
    """Canary pods that share a node without a stable pod count as one, because the node can make all of them fail."""
    compared = {"", *(pod.node for pod in stable)}
    return persistence.merge(
        {pod.pod if pod.node in compared else f"node {pod.node}": (pod.counters.requests, _failed(pod.counters))}
        for pod in canary
    )


def _failures(pods: Sequence[PodInterval]) -> Tallies:
    return {pod.pod: (pod.counters.requests, _failed(pod.counters)) for pod in pods}


def _add_gateway(
    before: Comparison,
    gateway: GatewayInterval | None,
    seconds: float,
    limits: DetectionLimits,
    split: TrafficSplit | None,
) -> Comparison:
    """Adds one interval of the gateways. They do not tell which pod has failed, so each version counts as one pod."""
    test = before.gateway_failures
    if gateway is None:
        return before

    new, old = (_with_hung_as_failed(one, before, limits) for one in (gateway.canary, gateway.stable))
    canary = [PodInterval("", new, gateway.seconds_serving)]
    stable = [PodInterval("", old)]
    allowance = _failure_allowance(canary, limits, _burst_seconds(before.lost_pods, gateway))
    has_retries = not _are_connections_lost(before.loads[0], before.counted[0])
    allowance = dataclasses.replace(allowance, has_retries=has_retries)

    sums = (gateway.canary, gateway.stable)
    threshold = _threshold(limits, _GATEWAY_PART)
    unanswered = before.unanswered.add_sent(sums, before.counted[1].mean, before.seconds)
    are_closed = not has_retries and before.gateway_harms.total.name_status(Harm.FAILED) in NO_ANSWER
    if are_closed and not has_stable_trouble(before):
        # The ordinary errors of an application excuse no closed connection. The counters of the pods compare those.
        sums = with_only_closed(gateway.canary), with_only_closed(gateway.stable)

    return dataclasses.replace(
        before,
        gateway_failures=test.add(
            canary=_failures(canary),
            stable=_failures(stable),
            seconds=seconds,
            allowance=allowance,
            threshold=threshold,
        ),
        gateway_harms=_add_harms(
            harms=before.gateway_harms,
            known=before,
            sums=sums,
            limits=limits,
            ratio=_find_ratio(split),
            routing=Routing.BY_REQUEST,
            has_retries=has_retries,
        ),
        gateway_slowness=before.gateway_slowness.add(*sums, seconds),
        clear_requests=(before.clear_requests[0], before.clear_requests[1] + sums[0].requests - sums[0].unclear),
        gateway_read_at=before.seconds,
        unanswered=Unanswered() if before.lost_pods.is_loss_recent else unanswered,
    )


def _are_connections_lost(at_pods: Load, at_gateway: Load) -> bool:
    """Whether most recent failures of the canary are known only to the gateway. A request that a client repeats in
    vain fails in the application, so these failures are no retries."""
    is_read = at_pods.requests >= _MOST * (at_gateway.requests - at_gateway.failed)
    return is_read and at_pods.failed < _MOST * at_gateway.failed


def find_signs(comparison: Comparison, limits: DetectionLimits) -> list[Sign]:
    """Returns the signs of all rules about requests, the strongest first."""
    signs = [*_find_errors(comparison, limits), *_find_hangs(comparison, limits), *_find_slowness(comparison, limits)]
    for harms in (comparison.harms, comparison.gateway_harms):
        signs += harms.find(comparison.seconds, limits, comparison.harms)
    if comparison.counted[1].error_share - comparison.counted[0].error_share >= FAILS_FAR_MORE:
        signs = [one for one in signs if not one.is_latency]
    return sorted(signs, key=lambda one: -one.level)


def describe_waits(comparison: Comparison, limits: DetectionLimits) -> str:
    """What shows that a silent canary did get requests, and that their users waited. Empty if nothing does."""
    return comparison.gateway_harms.describe_waits(limits) or comparison.harms.describe_waits(limits)


def has_stable_trouble(comparison: Comparison) -> bool:
    """Whether the pods of stable have recently failed, or been slow."""
    peak = max(comparison.harms.total.find_watch(harm).peak.rate for harm in (Harm.FAILED, Harm.SLOW))
    stable = comparison.loads[1]
    return peak > _TROUBLE or stable.failed > _TROUBLE * stable.requests or stable.error_share > FAILS_FAR_MORE


def can_be_one_busy_pod(comparison: Comparison) -> bool:
    """Whether the failures can be those of one pod, with so many requests that a few bad seconds look like proof."""
    canary_rate, _ = comparison.rates
    *others, worst = sorted(failed for _, failed in comparison.failed_by_pod) or [0.0]
    return canary_rate >= _BUSY_RATE and worst >= _NEARLY_ALL * (worst + max(others, default=0.0))


def describe_unclear(comparison: Comparison) -> str:
    """Why the counted failures say nothing about the canary. Empty if some source knows most outcomes."""
    if 2 * max(comparison.clear_requests) < comparison.total.canary:
        return "the request metrics do not tell a success from an exception or a failed gRPC call"
    return ""


def needs_more_requests(comparison: Comparison, limits: DetectionLimits) -> bool:
    """Whether the canary has failed more often than stable, on too few requests for a decision."""
    total = comparison.total
    allowed = total.stable, total.stable_failed + limits.tolerance * total.stable
    excess = persistence.log_ratio((total.canary, total.canary_failed), allowed)
    if total.canary < _FEW_REQUESTS:
        return excess > 0
    recent = comparison.counted[0]
    goes_on = recent.failed * total.canary > _GOES_ON * total.canary_failed * recent.requests
    return total.canary < _MANY_REQUESTS and excess > _NOTABLE and goes_on


def describe_undecided(comparison: Comparison, limits: DetectionLimits) -> str:
    """The failures or denials that need more requests for a decision. Empty if there are none."""
    if needs_more_requests(comparison, limits):
        return describe_counts(comparison.total)
    if limits.intended_changes:
        return ""  # no number of denials would stop this release
    for harms in (comparison.gateway_harms, comparison.harms):
        if (watch := harms.denials.find_unrefuted()) is None:
            continue
        denied = Counts(*map(round, (*watch.canary, *watch.stable)))
        allowed = denied.stable, denied.stable_failed + limits.tolerance * denied.stable
        if denied.canary < _FEW_REQUESTS and persistence.log_ratio(watch.canary, allowed) > _NOTABLE:
            return describe_counts(denied, Harm.REFUSED)
    return ""


def describe_harmless(comparison: Comparison, limits: DetectionLimits) -> str:
    """A difference that holds nothing, and that people should know. Empty if there is none."""
    counts = comparison.rejected
    allowed = counts.stable, counts.stable_failed + _MORE_REJECTED * counts.stable
    if persistence.log_ratio((counts.canary, min(counts.canary, counts.canary_failed)), allowed) >= _SIGNIFICANT:
        return describe_counts(counts, "got a client error or a redirect")
    if not limits.intended_changes:
        return ""
    signs = find_signs(comparison, dataclasses.replace(limits, intended_changes=()))
    return next((f"{one.text}; this change is intended" for one in signs if one.level >= Level.CLEAR), "")


def _find_errors(comparison: Comparison, limits: DetectionLimits) -> Iterator[Sign]:
    for test, harms in (
        (comparison.failures, comparison.harms),
        (comparison.gateway_failures, comparison.gateway_harms),
    ):
        if (found := test.difference) is not None:
            if test is comparison.gateway_failures and _is_left_to_pods(found.counts, comparison):
                found = found._replace(is_confirmed=False)
            notes = recent_load.describe_pod(comparison.failed_by_pod)
            is_independent = found.is_confirmed and not (notes or found.is_clustered or test.clusters.has_bursts)
            status = harms.describe_failures(with_hung=test.lifetime.canary_failed > 2 * harms.total.canary.failed)
            notes = status + comparison.harms.describe_endpoint(Harm.FAILED, found.counts) + notes
            level = Level.LASTING if found.is_confirmed else Level.SUSPECTED
            sign = Sign(describe_counts(found.counts) + notes, level, can_be_burst=True, rule=RuleName.RARE_FAILURES)
            yield sign._replace(
                is_mild=is_mild(found.counts),
                harmed_seconds=found.seconds,
                false_alarm=limits.false_alarm if is_independent else 0.0,
            )


def _is_left_to_pods(at_gateway: Counts, comparison: Comparison) -> bool:
    """Whether the failures are few, and the pods count them too. Only pods show that they are retries of a few."""
    are_few = at_gateway.canary_failed < _FEW_FAILURES * at_gateway.canary
    return are_few and comparison.loads[0].failed > _MOST * comparison.counted[0].failed


def describe_unreached(comparison: Comparison) -> str:
    """Why a canary has none of the requests that its weight means. Empty if it has them, or if it may lose them."""
    if comparison.seconds < _UNREACHED_SECONDS or not _may_be_unreached(comparison):
        return ""
    if not (comparison.completions.is_suspected or _find_silence(comparison)):
        return ""
    return (
        f"the canary has completed {comparison.total.canary:,} requests, and stable {comparison.total.stable:,}; "
        "callers probably keep their connections to stable, or bypass the route"
    )


def describe_lasting_silence(comparison: Comparison) -> str:
    """Describes the silence of a canary to which sidecars route, once more time is unlikely to prove that it loses
    requests. Empty until then."""
    sign = _find_silence(comparison) if comparison.silence.is_undecidable else None
    return sign.text if sign is not None and sign.is_unproved else ""


def _may_be_unreached(comparison: Comparison) -> bool:
    """Whether the canary can lack requests only because no caller has connected to it. A Service divides connections,
    and not requests, and no hold makes a caller connect again."""
    if comparison.is_by_gateway or comparison.total.canary >= JUDGED_REQUESTS:
        return False
    has_harmed = comparison.is_after_strike or comparison.has_hung
    return not (has_harmed or comparison.backlog.requests or comparison.silence.suggests_loss)


def _usual_seconds(comparison: Comparison) -> float:
    return max(_request_seconds(comparison.histogram), comparison.counted[1].mean)


def _find_silence(comparison: Comparison) -> Sign | None:
    return comparison.silence.find(
        _usual_seconds(comparison),
        comparison.read_ratio,
        has_backlog=bool(comparison.backlog.requests),
        has_hung=comparison.has_hung,
        answers=comparison.total.canary,
        has_proxy=comparison.is_by_gateway,
    )


def _find_hangs(comparison: Comparison, limits: DetectionLimits) -> Iterator[Sign]:
    if _may_be_unreached(comparison):
        return
    completions = comparison.completions
    backlog = comparison.backlog
    if silence := _find_silence(comparison):
        yield silence._replace(level=Level.CLEAR) if _is_slow_start(comparison, limits) else silence
    if backlog.shows_hang(completions, _usual_seconds(comparison), limits.min_share):
        text = f"{completions.describe()}; {backlog.requests:,.0f} are in progress"
        yield Sign(text, Level.LASTING, rule=RuleName.STUCK_REQUESTS)
    elif completions.is_suspected or (comparison.is_by_gateway and completions.lacks_share(limits.min_share)):
        yield Sign(completions.describe(), Level.DIFFERENT, rule=RuleName.FEW_ANSWERS)
    if limits.min_share and comparison.is_by_gateway and (text := comparison.lost_pods.describe_silence()):
        yield Sign(text, Level.SUSPECTED, rule=RuleName.SILENT_POD)
    yield from comparison.unanswered.find(limits.tolerance)


def _find_slowness(comparison: Comparison, limits: DetectionLimits) -> Iterator[Sign]:
    for source in (comparison.slowness, comparison.gateway_slowness):
        if (text := source.describe()) and not comparison.harms.is_slow_by_intent(limits):
            is_harm = source.is_extreme(limits, is_overloaded=bool(recent_load.describe_overload(*comparison.loads)))
            if source.has_become_slow(limits) and not _can_warm_up(comparison, limits):
                is_harm = True
                text = f"{text}; it was fast at first, so this is no warm-up"
            elif is_harm:
                text += "; the canary does not improve"
            level, rule = (Level.LASTING, RuleName.EXTREMELY_SLOW) if is_harm else (Level.DIFFERENT, RuleName.SLOWER)
            yield Sign(text, level, is_latency=True, rule=rule)
    yield from comparison.slow_endpoints.find(limits)


def find_far_slower(comparison: Comparison, limits: DetectionLimits) -> Iterator[Sign]:
    """Slowness that is harm, once the canary has had its time to warm up."""
    sources = (comparison.slowness, comparison.pods_read_at), (comparison.gateway_slowness, comparison.gateway_read_at)
    has_new_pod = comparison.lost_pods.seconds_since_gain < limits.latency_warm_up
    for source, read_at in sources:
        if has_new_pod and source.began_fast and not source.stays_far_slower:
            # A hold takes a Rollout back to its pause, which removes this pod. The next one would be cold again.
            continue
        if source.is_far_slower and read_at == comparison.seconds and not comparison.harms.is_slow_by_intent(limits):
            text = f"{source.describe()}, after {describe_duration(limits.longest_hold)} to warm up"
            level = Level.LASTING if source.stays_far_slower else Level.SUSPECTED
            yield Sign(text, level, is_latency=True, rule=RuleName.FAR_SLOWER)
    yield from comparison.slow_endpoints.find_lasting(limits)


def _request_seconds(histogram: RequestCounters) -> float:
    """The time in which stable completes half of its requests. 0 without a histogram."""
    half = recent_load.timed_requests(histogram) / 2
    return min(next((limit for limit, count in histogram.buckets if count >= half), 0.0), _LONGEST_REQUEST_SECONDS)


def seconds_to_detection(
    canary_rate: float,
    stable_rate: float,
    limits: DetectionLimits,
    failure_probability: float = 0.05,
    *,
    interval: float = 0.0,
    canary_pods: int = 2,
) -> float:
    """Expected time until a canary that fails this part of its requests is found, at these requests per second.

    ``interval``: the seconds between two measurements.
    """
    seconds = sequential.seconds_to_decision(
        canary_rate=canary_rate,
        stable_rate=stable_rate,
        failure_probability=failure_probability,
        tolerance=limits.tolerance,
        threshold=_threshold(limits, _FAILURES_PART),
    )
    shortest = _MIN_SECONDS if canary_pods > 1 else _MIN_SECONDS_OF_ONE_POD
    return max(seconds, shortest, interval * math.ceil(1 / outcomes.MAX_PART)) + interval / 2


def _threshold(limits: DetectionLimits, part: float) -> float:
    return 1 / (limits.false_alarm * part)


def _total(pods: Sequence[PodInterval]) -> RequestCounters:
    return add_up(pod.counters for pod in pods)


def to_counts(served: RequestCounters, baseline: RequestCounters) -> Counts:
    return Counts(round(served.requests), _failed(served), round(baseline.requests), _failed(baseline))


def _failed(counters: RequestCounters) -> int:
    return min(round(counters.failed), round(counters.requests))


def _failure_allowance(
    canary: Sequence[PodInterval], limits: DetectionLimits, burst_seconds: float = _BURST_SECONDS
) -> Allowance:
    """The tolerance is the average over the requests: the test is valid for requests with different probabilities."""
    requests = sum(pod.counters.requests for pod in canary)
    cold = sum(pod.counters.requests * max(0.0, 1 - pod.seconds_serving / limits.warm_up) for pod in canary)
    warm_up = limits.warm_up_tolerance * cold / requests if requests else 0.0
    return Allowance(limits.tolerance + warm_up, burst_seconds, relative=_RELATIVE_TOLERANCE, warm_up=warm_up)


def describe_health(comparison: Comparison, limits: DetectionLimits) -> str:
    """What is known while nothing is found, and how fast a fault would be found."""
    expected = seconds_to_detection(
        *comparison.rates, limits, interval=comparison.interval, canary_pods=comparison.independent_pods
    )
    speed = "there are too few requests to find a fault"
    if expected < _DAY_SECONDS:
        speed = f"a canary that fails 5% of its requests is found in about {describe_duration(expected)}"
    return f"{describe_counts(comparison.total)}; at this rate {speed}"
