"""Judges a canary against stable by its pods, the proxy and the application (invariant 16). Pure."""

import dataclasses

from daemon.detection.policy.pods.states import PodHistory
from daemon.detection.policy.pods.stuck import Silences
from daemon.detection.policy.requests import comparison
from daemon.detection.policy.requests.comparison import Comparison
from daemon.detection.policy.requests.harm import Sign
from daemon.detection.policy.requests.harm_run import Level
from daemon.detection.policy.rules import RuleName
from daemon.model.measurements import DetectionLimits
from daemon.model.verdict import JUDGED_REQUESTS, CanaryVerdict, VerdictState


@dataclasses.dataclass(frozen=True, slots=True)
class Sources:
    """All evidence about a canary. ``requests`` are those that the proxy and the application have counted."""

    pods: PodHistory
    requests: Comparison
    has_traffic: bool = True
    """Whether some route sends requests to the canary. Otherwise, its requests are not those of users."""
    awaits_weight: bool = False
    """Whether the canary is at 0%, and needs an open gate to leave it."""
    problem: str = ""
    """Why the requests cannot be compared now."""
    is_silent: bool = False
    """Whether the ``problem`` is lost sight, which holds the release."""
    inherited: str = ""
    """The suspicion of the previous leader, while this one has not measured for long enough to repeat it."""
    is_fix: bool = False
    """Whether stable is known to be broken, so that its speed is no standard (invariant 15)."""
    is_crash_final: bool = False
    """Whether the crashes in ``pods`` end the release, although no pod has crashed twice."""
    silences: Silences = dataclasses.field(default_factory=Silences)
    probes: tuple[Sign, ...] = ()
    """What Pullback's own requests show. Their good answers are no part of ``requests``."""


def find_signs(sources: Sources, limits: DetectionLimits) -> list[Sign]:
    """Returns the signs of all sources, the strongest first. A failed read ends none of them."""
    signs = []
    if sources.has_traffic:
        signs = comparison.find_signs(sources.requests, limits)
        signs += () if sources.awaits_weight else sources.requests.harms.find_untested(limits)
        if sources.problem and sources.is_silent:
            # No new request can end a sign, so time alone must not turn it into a further strike or a rollback.
            signs = [sign._replace(level=min(sign.level, Level.SUSPECTED)) for sign in signs]
            signs.append(Sign(sources.problem, Level.SUSPECTED, rule=RuleName.LOST_SIGHT))
    # A stuck pod cannot be read either, and it is stuck also at 0%.
    signs += sources.silences.find()
    signs += sources.probes
    signs += [Sign(sources.inherited, Level.DIFFERENT, rule=RuleName.EARLIER_SUSPICION)] if sources.inherited else []
    return sorted((one for one in signs if not (one.is_latency and sources.is_fix)), key=lambda one: -one.level)


def combine(
    by_pods: CanaryVerdict | None, signs: list[Sign], sources: Sources, limits: DetectionLimits
) -> CanaryVerdict:
    """The worst result of all sources. No source can excuse what another one shows."""
    is_lasting = bool(signs) and signs[0].level is Level.LASTING
    if by_pods is not None and (by_pods.state is VerdictState.FAILING or not is_lasting):
        return by_pods
    if signs:
        state = VerdictState.FAILING if is_lasting else VerdictState.SUSPECT
        is_empty = by_pods is not None and by_pods.has_no_ready_pod
        sign = signs[0]
        return CanaryVerdict(
            state,
            sign.text,
            has_no_ready_pod=is_empty,
            is_latency=sign.is_latency,
            rule=sign.rule,
            false_alarm=sign.false_alarm,
        )

    requests = sources.requests
    if not sources.has_traffic:
        return CanaryVerdict(VerdictState.UNKNOWN, sources.problem or "no route sends requests to the canary")

    undecided = comparison.describe_undecided(requests, limits)
    awaits = bool(undecided)
    if not sources.problem and (unreached := comparison.describe_unreached(requests)):
        return CanaryVerdict(VerdictState.UNKNOWN, unreached, is_lasting=True, awaits_evidence=awaits)
    if (reason := sources.problem or _explain_ignorance(requests)) or not requests.seconds:
        return CanaryVerdict(VerdictState.UNKNOWN, reason, awaits_evidence=awaits)
    if awaits:
        evidence = f"{undecided}; these are too few requests for a decision"
        return CanaryVerdict(VerdictState.UNKNOWN, evidence, awaits_evidence=True)
    return CanaryVerdict(VerdictState.HEALTHY, comparison.describe_health(requests, limits))


def _explain_ignorance(requests: Comparison) -> str:
    if requests.total.canary < JUDGED_REQUESTS and requests.seconds:
        count = f"fewer than {JUDGED_REQUESTS} requests" if requests.total.canary else "no request"
        return f"the canary has completed {count}"
    if unclear := comparison.describe_unclear(requests):
        return unclear
    if 2 * requests.total.canary_failed > requests.total.canary:
        return "most requests have failed, also on stable"
    return ""
