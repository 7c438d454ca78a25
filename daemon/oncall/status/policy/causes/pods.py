"""The causes for a release that waits for its new pods."""

from collections.abc import Iterator

from daemon.cluster.policy.new_pods import NewPods, find_new_pods
from daemon.model.account import Account
from daemon.model.cause import Cause
from daemon.model.pod_start import StartCause
from daemon.oncall.accounts import pod_starts, words
from daemon.oncall.status.policy.canary_health import HealthState
from daemon.oncall.status.policy.causes.finding import Finding, tell
from daemon.oncall.status.policy.status_facts import StatusFacts


def find_stuck_release(facts: StatusFacts) -> Iterator[Finding]:
    pods = _find_pods(facts)
    is_current = not facts.has_failed or (pods is not None and not pods.has_begun)
    if is_current and (account := pod_starts.describe_stuck(pods, facts.record, facts.canary)):
        yield Finding(HealthState.BLOCKED, account, pods.start.since if pods and pods.start else None)


def find_starting_pods(facts: StatusFacts) -> Iterator[Finding]:
    pods = _find_pods(facts)
    if pods is None or pods.are_ready or not pods.has_begun or facts.has_failed or any(find_stuck_release(facts)):
        return
    is_told_by_others = facts.held_fix or facts.empty_routes or facts.limit.find(Cause.NO_READY_POD)
    if pods.start is not None or not is_told_by_others:
        yield Finding(None, _describe_starting(pods))


def _describe_starting(pods: NewPods) -> Account:
    # Pods that had requests can also have lost their readiness.
    weights = pods.record.weights if pods.record is not None else ()
    had_weight = not pods.is_promotion and any(step.weight for step in weights)
    state = "Not all new pods are ready" if had_weight else f"The {pod_starts.name_pods(pods)} are starting"
    if pods.start is None:
        return tell(f"{state}.")
    if pods.start.cause is StartCause.UNKNOWN:
        state = f"The {pod_starts.name_pods(pods)} are not ready"
    return tell(words.sentence(f"{state}: {pods.start.detail}"), pod_starts.inspect(pods, "Wait for the pods."))


def _find_pods(facts: StatusFacts) -> NewPods | None:
    return find_new_pods(facts.canary, facts.workload, facts.stable, facts.revisions)
