"""The targets for each behavior of a new version. Each function yields those that an outcome misses."""

import itertools
from functools import partial

from tests.cluster.scenarios import (
    HARMS_BY_PODS,
    LATE_FAULTS,
    LIGHT_RATE,
    MIGRATIONS,
    REQUESTS_BEFORE_FAULT,
    RETRIED_HARMS,
    SHORT_OUTAGES,
    STEP_SECONDS,
    STEPS,
)

# Traefik applies changes up to two seconds late, and the client knows the time of an increase within a second.
INCREASE_SECONDS = 3
AT_ONCE_SECONDS = 5
HOLD_SECONDS = 120
OUTAGE_SECONDS = 120
RECOVERY_SECONDS = 130
# At 5%, the canary needs this time for a few failed requests.
VERDICT_SECONDS = 45
# Flagger reads a changed Canary within ten seconds, and the pods need five seconds to end.
REMOVAL_SECONDS = 30


def rolled_back(outcome):
    if outcome.zero_at is None or not outcome.rolled_back:
        yield "rolled back"


def zero_within(outcome, seconds, since, what):
    yield from rolled_back(outcome)
    if outcome.seconds_with_traffic(since) > seconds:
        yield f"at most {seconds} s with traffic after {what}"


def harms_at_most(requests, outcome):
    yield from rolled_back(outcome)
    if not 0 < len(outcome.failures) <= requests:
        yield f"at most {requests} requests harmed"


def held(outcome, since, what):
    if outcome.promoted or any(at > since + INCREASE_SECONDS for at in outcome.increases.values()):
        yield f"no increase after {what}"


def stopped(outcome, seconds=30):
    if outcome.failures:
        yield from zero_within(outcome, seconds, outcome.failures[0].sent, "the first failure")
    else:
        yield "the fault reaches a user"


def reset(outcome):
    """Without a router, the gateway counts both versions together. It shows few failures only at a later step."""
    yield from rolled_back(outcome) if outcome.scenario.controller == "replicas" else stopped(outcome)


def unready(outcome):
    if len(outcome.of_canary) < REQUESTS_BEFORE_FAULT or not outcome.unready_at:
        yield "the pods become unready under traffic"
    else:
        yield from zero_within(outcome, AT_ONCE_SECONDS, outcome.unready_at, "the last pod is unready")


def slow(outcome):
    yield from stopped(outcome, 60)
    for first in outcome.failures[:1]:
        yield from held(outcome, first.sent + 15, "15 s of slow answers")


def sluggish(outcome, seconds=150):
    yield from rolled_back(outcome)
    for first in outcome.of_canary[REQUESTS_BEFORE_FAULT:][:1]:
        if outcome.of_canary[-1].sent > first.sent + seconds:
            yield f"0% within {seconds} s after the first slow answer"


def late_errors(outcome):
    _, seconds = LATE_FAULTS[outcome.scenario.behavior]
    is_harmful = outcome.failures or outcome.scenario.behavior == "late-slowness"
    if not (outcome.paged_at and is_harmful) or outcome.paged_at > outcome.disturbed_at + seconds:
        yield f"a page within {seconds} s after the promoted version begins to fail"


def checkout(outcome):
    for fourth in outcome.failures[3:4]:
        yield from held(outcome, fourth.sent, "the 4th failure")
    if outcome.zero_at is None or not 0 < len(outcome.failures) <= 10:
        yield "0% by the 10th failure"


def killed(outcome):
    kills = sorted(outcome.kills.values())
    if not kills:
        yield "a container is killed"
        return
    yield from held(outcome, kills[0], "the first kill")
    second = kills[1] if len(kills) > 1 else outcome.answers[-1].sent
    yield from zero_within(outcome, AT_ONCE_SECONDS, second, "the second kill")


def crash(outcome):
    """A canary that has lost its traffic after the first crash cannot crash again until it gets traffic back."""
    for first in sorted(outcome.kills.values())[:1]:
        yield from held(outcome, first, "the first crash")
    was_at_zero = any(b.sent - a.sent > AT_ONCE_SECONDS for a, b in itertools.pairwise(outcome.of_canary))
    if not was_at_zero or any(killed(outcome)):
        yield from stopped(outcome)


def promoted(outcome):
    if not outcome.promoted:
        yield "promoted"


def ships(outcome):
    yield from promoted(outcome)
    if outcome.pages:
        yield "no page"


def ships_in_time(outcome):
    """Flagger notices the end of a hold only at its next step."""
    yield from ships(outcome)
    if outcome.answers[-1].sent - outcome.of_canary[0].sent > (len(STEPS) + 2) * STEP_SECONDS + HOLD_SECONDS:
        yield "held for two minutes in all"


def mildly_slow(outcome):
    yield from ships_in_time(outcome)
    if outcome.answers[-1].sent - outcome.of_canary[0].sent < (len(STEPS) + 1) * STEP_SECONDS:
        yield "held before the promotion"
    if not any("slow" in text for text in outcome.messages):
        yield "the chat hears of the slowness"


def undisturbed(outcome):
    yield from ships(outcome)
    if outcome.failures:
        yield "no failed request"
    longest = len(STEPS) * min(STEP_SECONDS, outcome.scenario.step_seconds) + STEP_SECONDS
    if outcome.promoted and outcome.answers[-1].sent - outcome.of_canary[0].sent > longest:
        yield "no added wait"


def paged_in_time(outcome):
    if not (outcome.failures and outcome.paged_at) or outcome.paged_at > outcome.failures[0].sent + OUTAGE_SECONDS:
        yield f"a page within {OUTAGE_SECONDS} s after the first failure"


def ends_with_its_pods(outcome):
    """Invariant 22. The rollback of slow pods waits for their first requests, so a page comes first."""
    yield from paged_in_time(outcome)
    if not outcome.rolled_back_at or (outcome.of_canary and outcome.zero_at is None):
        yield "rolled back"
    if not outcome.failures:
        yield "the outage reaches a user"
    elif outcome.rolled_back_at:
        first_request_at = outcome.of_canary[0].sent
        if outcome.rolled_back_at > max(outcome.failures[0].sent + OUTAGE_SECONDS, first_request_at + VERDICT_SECONDS):
            yield f"the rollback within {OUTAGE_SECONDS} s after the first failure, or by the canary's first requests"
        are_pods_gone = outcome.pods_gone_at and outcome.pods_gone_at <= outcome.rolled_back_at + REMOVAL_SECONDS
        if outcome.scenario.loses_its_pods and not are_pods_gone:
            yield f"no pod of the canary {REMOVAL_SECONDS} s after the rollback"


def ends_despite_retries(outcome):
    yield from ends_with_its_pods(outcome)
    if outcome.failures and outcome.failures[-1].sent > outcome.failures[0].sent + RECOVERY_SECONDS:
        yield f"the last failure within {RECOVERY_SECONDS} s after the first"


def blip(outcome):
    """The six bad seconds have the status 500. Every other failure comes from a lack of pods."""
    yield from promoted(outcome)
    if not any(answer.status == 500 for answer in outcome.failures):
        yield "the trouble reaches a user"
    if sum(answer.status != 500 for answer in outcome.failures) >= 100:
        yield "fewer than 100 requests fail by overload"


def deadlock(outcome):
    yield from stopped(outcome)
    if len(outcome.failures) >= 100:
        yield "fewer than 100 requests harmed"


def unreachable(outcome):
    """With few requests, the loss can stay unproved. The canary then waits at 0% for a person."""
    if outcome.scenario.rate > LIGHT_RATE:
        yield from stopped(outcome)
    elif outcome.zero_at is None or len(outcome.failures) > 150:
        yield "0% after at most 150 failed requests"
    elif not (outcome.rolled_back or any("waits for you" in text for text in outcome.messages)):
        yield "a rollback, or a message"


def ships_after_outage(outcome):
    yield from ships(outcome)
    if not outcome.failures:
        yield "the outage reaches a user"
        return
    began, ended = outcome.failures[0].sent, outcome.failures[-1].sent
    rises = (at for (_, before), (at, weight) in itertools.pairwise(outcome.weights) if weight > before)
    if any(began + AT_ONCE_SECONDS < at < ended for at in rises):
        yield "no increase during the outage"


def migration(outcome):
    yield from promoted(outcome)
    yield from paged_in_time(outcome)
    yield from keeps_traffic(outcome)


def bad_moments(outcome):
    yield from ships(outcome)
    yield from keeps_traffic(outcome)
    if not outcome.failures:
        yield "the trouble reaches a user"


def keeps_traffic(outcome):
    if any(weight < before < 50 for (_, before), (_, weight) in itertools.pairwise(outcome.weights)):
        yield "the canary keeps its traffic"


BY_BEHAVIOR = {
    "locks": partial(harms_at_most, 1000),
    **dict.fromkeys(("exhausts", "slow-demo", "closed"), rolled_back),
    **dict.fromkeys(SHORT_OUTAGES, ships_after_outage),
    **dict.fromkeys((*HARMS_BY_PODS, "long-dependency"), ends_with_its_pods),
    **dict.fromkeys(RETRIED_HARMS, ends_despite_retries),
    # The ejection outlasts the canary, so no request shows its end.
    "hogs-ejected": paged_in_time,
    "unreachable": unreachable,
    "bad-moments": bad_moments,
    "blip": blip,
    "wrong-port": partial(harms_at_most, 150),
    "deadlock": deadlock,
    **dict.fromkeys(MIGRATIONS, migration),
    "hotfix": ships,
    **dict.fromkeys(("errors", "hang", "ejected"), stopped),
    **dict.fromkeys(("eviction", "outage", "long-requests"), promoted),
    **dict.fromkeys(("scale-up", "stalling-start", "warm-up", "new-endpoint"), ships),
    **dict.fromkeys(("slow-start", "cold-cache"), ships_in_time),
    **dict.fromkeys(("revalidation", "rate-limit", "validation", "scanner", "assets", "declared"), ships),
    **dict.fromkeys(("forbidden", "login", "broken-off"), partial(harms_at_most, 100)),
    "cart": partial(harms_at_most, 30),
    "tail": partial(harms_at_most, 50),
    "stalls": partial(harms_at_most, 200),
    "sluggish": sluggish,
    # The endpoint gets a request every two seconds, so its hold begins later.
    "slow-cart": partial(sluggish, seconds=200),
    **dict.fromkeys(LATE_FAULTS, late_errors),
    "throttled": partial(harms_at_most, 300),
    "reset": reset,
    "unready": unready,
    "slow": slow,
    "mildly-slow": mildly_slow,
    "checkout": checkout,
    "crash": crash,
    "oom": killed,
    "undisturbed": undisturbed,
}


def loses_its_users_at_once(outcome):
    """Invariant 32. Stable's replacements are not ready yet, and the canary adds no capacity."""
    yield from rolled_back(outcome)
    if outcome.rolled_back_at and outcome.of_canary[-1].sent > outcome.rolled_back_at + AT_ONCE_SECONDS:
        yield f"no request to the canary later than {AT_ONCE_SECONDS} s after the rollback"


def keeps_its_capacity(outcome):
    """Only a pod of runtime `limited` with too many requests answers 503."""
    yield from rolled_back(outcome)
    if any(answer.status == 503 for answer in outcome.failures):
        yield "no request fails by overload"


def missed_targets(outcome):
    if outcome.overloaded:
        return ["overloaded: requests to stable failed too, so this run shows nothing; lower CLUSTER_RELEASES"]
    if not outcome.of_canary:
        return ["the new version gets traffic"]
    scenario = outcome.scenario
    if scenario.controller == "replicas" and scenario.runtime == "limited":
        return list(keeps_its_capacity(outcome))
    if scenario.controller == "replicas" and scenario.starts_slowly:
        return list(ships(outcome) if scenario.healthy else loses_its_users_at_once(outcome))
    return list(BY_BEHAVIOR[scenario.behavior](outcome))
