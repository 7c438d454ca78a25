"""Decides when denials, missing pages and redirects are harm although most requests still succeed. Pure.

``Watch`` finds out whether the canary gives more of them than stable. They are harm only if they replace good answers,
so three other explanations must fail first:

- A scanner stays on the canary. Then the canary has more requests than its weight means, and all of its good answers.
- The canary has only changed the status of an error, for example from 500 to 404.
- The names of assets have changed. Then each version lacks those of the other, and stable's 404 rise by as many.
"""

import dataclasses
import enum
import math
from collections.abc import Iterator, Mapping
from typing import NamedTuple

from daemon.detection.policy.requests.harm_run import Context, Routing, Rule, Run, Watch, rate
from daemon.detection.policy.requests.persistence import Tally
from daemon.model.measurements import Harm, RequestCounters, Statuses

_RULE = Rule(times=1.5, tolerance=0.01, seconds=7.0)
_CERTAIN = 5.0
"""The log-likelihood ratio of "the denials replace good answers" to "they come in addition" that makes them harm."""
_ENOUGH_DENIALS = 24
_ENOUGH_SECONDS = 15.0
"""Random routing hides a lack of 10% in a thousand requests. But a proxy rarely keeps a scanner on one version, so
after this many denials and this time, the more likely explanation counts."""
_LEAST_SHARE = 0.75
"""With less of its weight's requests, the canary probably gets other kinds of requests than stable."""
_DEVIATIONS = 2.5
_DEVIATIONS_AGAIN = 1.75
"""After a strike, so many standard deviations rule out renamed assets. The strike has had evidence of its own."""
_MUTUAL_PART = 2 / 3
_MOST = 0.5


class Denial(enum.Enum):
    """A kind of denial, with its statuses. Each kind is compared by itself. Otherwise, the usual 404 and redirects of a
    site would hide new 403."""

    DENIED = frozenset({"401", "402", "403", "405", "407", "419", "421", "451", "grpc7", "grpc16"})
    MISSING = frozenset({"404", "410", "grpc5"})
    REDIRECTED = frozenset({"301", "302", "303", "307", "308"})

    def count(self, statuses: Statuses) -> float:
        return sum(count for status, count in statuses if _KINDS.get(_spell(status.name)) is self)

    def name_status(self, statuses: Statuses) -> str:
        """Returns the most frequent status of this kind."""
        counts = {status.name: count for status, count in statuses if _KINDS.get(_spell(status.name)) is self}
        return max(counts, key=counts.__getitem__, default="")


_KINDS = {name: kind for kind in Denial for name in kind.value} | {
    **dict.fromkeys(("unauthorized", "forbidden", "methodnotallowed"), Denial.DENIED),
    **dict.fromkeys(("grpcpermissiondenied", "grpcunauthenticated"), Denial.DENIED),
    **dict.fromkeys(("notfound", "gone", "grpcnotfound"), Denial.MISSING),
}


def _spell(status: str) -> str:
    return status.lower().replace(" ", "").replace("_", "").replace("statuscode", "")


class _Sums(NamedTuple):
    """The sums of one run of denials. ``expected`` are the canary's requests by its weight.

    The squares are those of each interval's deviation from the weight, with and without the denials. The smaller sum
    estimates the variance of the routing, which is far lower at a gateway that takes turns.
    """

    expected: float = 0.0
    squares: float = 0.0
    squares_without: float = 0.0
    other_errors_of_canary: float = 0.0
    other_errors_of_stable: float = 0.0
    intervals: int = 0
    coincidences: float = 0.0
    """For each denial of the canary, the requests of stable in the same interval."""


class _Watched(NamedTuple):
    watch: Watch
    sums: _Sums
    are_replacing: bool = False
    are_assets: bool = False


@dataclasses.dataclass(frozen=True, slots=True)
class Denials:
    """Compares each kind of denial between the versions. ``usually_missing`` has the requests of stable and its missing
    pages, while the canary had no weight."""

    watched: Mapping[Denial, _Watched] = frozendict()
    canary_requests: float = 0.0
    stable_requests: float = 0.0
    usually_missing: Tally = (0.0, 0.0)

    def restart(self, stable_requests: float, stable_statuses: Statuses) -> Denials:
        """Begins the comparison anew. The arguments are all that stable has served since the last restart."""
        if self.stable_requests:
            return Denials()  # the canary has had a weight, so stable can have lacked its assets
        return Denials(usually_missing=(stable_requests, Denial.MISSING.count(stable_statuses)))

    def add(self, canary: RequestCounters, stable: RequestCounters, context: Context) -> Denials:
        """Adds one interval. Without a weight, nothing tells how many good answers the canary should have."""
        if context.routing is Routing.UNKNOWN or context.ratio == math.inf:
            return self

        watched = {}
        for kind in Denial:
            new = canary.requests, min(canary.requests, kind.count(canary.statuses))
            old = stable.requests, min(stable.requests, kind.count(stable.statuses))
            if kind not in self.watched and not (new[1] or old[1]):
                continue
            first = _Watched(Watch((self.canary_requests, 0.0), (self.stable_requests, 0.0)), _Sums())
            watch, sums, *_ = self.watched.get(kind, first)
            watch = watch.add(new, old, _RULE, context)
            if watch.run is None:
                watched[kind] = _Watched(watch, _Sums())
                continue

            sums = _add_to_sums(sums, kind, canary=canary, stable=stable, ratio=context.ratio)
            is_renamed = kind is Denial.MISSING and _can_be_renamed_assets(
                watch.run, sums, self.usually_missing, context
            )
            is_replacing = not is_renamed and _replaces_good_answers(watch.run, sums, context.routing)
            watched[kind] = _Watched(watch, sums, is_replacing, is_renamed)

        requests = self.canary_requests + canary.requests, self.stable_requests + stable.requests
        return Denials(watched, *requests, self.usually_missing)

    @property
    def can_be_renamed_assets(self) -> bool:
        return Denial.MISSING in self.watched and self.watched[Denial.MISSING].are_assets

    def find_unrefuted(self) -> Watch | None:
        """Returns the watch of statuses such as 401 and 403, while it has a run. Missing pages and redirects are left
        out, because they come in bursts on healthy sites too."""
        watched = self.watched.get(Denial.DENIED)
        return watched.watch if watched is not None and watched.watch.run is not None else None

    def find(self) -> Iterator[tuple[Denial, Watch]]:
        """Yields the kinds of denial that replace good answers, each with its watch."""
        return ((kind, watched.watch) for kind, watched in self.watched.items() if watched.are_replacing)


def _add_to_sums(sums: _Sums, kind: Denial, canary: RequestCounters, stable: RequestCounters, ratio: float) -> _Sums:
    expected = ratio * max(0.0, stable.requests - stable.bypassed)
    surplus = canary.requests - expected
    excess = kind.count(canary.statuses) - ratio * kind.count(stable.statuses)
    return _Sums(
        expected=sums.expected + expected,
        squares=sums.squares + surplus**2,
        squares_without=sums.squares_without + (surplus - excess) ** 2,
        other_errors_of_canary=sums.other_errors_of_canary + _count_other_errors(canary, kind),
        other_errors_of_stable=sums.other_errors_of_stable + _count_other_errors(stable, kind),
        intervals=sums.intervals + 1,
        coincidences=sums.coincidences + kind.count(canary.statuses) * stable.requests,
    )


def _count_other_errors(counters: RequestCounters, kind: Denial) -> float:
    """Counts the failures and the refusals of other kinds, without redirects. A redirect is the good answer to a form,
    so a 403 in its place is harm."""
    refused = sum(count for status, count in counters.statuses if status.harm is Harm.REFUSED)
    others = refused - sum(own.count(counters.statuses) for own in {kind, Denial.REDIRECTED})
    return counters.failed + others


def _replaces_good_answers(run: Run, sums: _Sums, routing: Routing) -> bool:
    requests, denied = run.canary
    excess = denied - rate(run.stable) * requests
    repaired = rate((run.stable[0], sums.other_errors_of_stable)) * requests - sums.other_errors_of_canary
    if repaired > _MOST * excess:
        return False
    variance = 1 + min(sums.squares, sums.squares_without)
    if requests < _LEAST_SHARE * sums.expected - _DEVIATIONS * math.sqrt(variance):
        return False
    # A scanner would make the surplus as large as the excess. Replaced answers leave it at 0.
    surplus = requests - sums.expected
    likelihood = excess * (excess / 2 - surplus) / variance
    has_waited = routing is Routing.BY_REQUEST and excess >= _ENOUGH_DENIALS and run.seconds >= _ENOUGH_SECONDS
    return likelihood >= (0.0 if has_waited else _CERTAIN)


def _can_be_renamed_assets(run: Run, sums: _Sums, usually_missing: Tally, context: Context) -> bool:
    """Whether stable can have as many more missing pages as the canary."""
    usual = min(rate(usually_missing), rate(run.stable))
    on_canary, on_stable = (missing - usual * requests for requests, missing in (run.canary, run.stable))
    if on_stable >= _MUTUAL_PART * on_canary:
        return True
    # A page asks for all its assets at once. So stable's 404 come in a few bursts, which can all be still to come.
    # The requests that stable gets together with a 404 of the canary, beyond its mean, show the size of such a burst.
    burst = max(0.0, sums.coincidences / run.canary[1] - run.stable[0] / sums.intervals)
    of_usual = usual * run.stable[0] + usual * (run.stable[0] - run.canary[0]) ** 2 / max(1.0, usually_missing[0])
    variance = run.canary[1] + (1 + burst) * on_canary + of_usual
    deviations = _DEVIATIONS_AGAIN if context.is_after_strike else _DEVIATIONS
    return on_canary - on_stable < deviations * math.sqrt(variance)
