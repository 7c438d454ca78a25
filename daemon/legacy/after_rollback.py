"""The separate accounts of a result, of pods that stay and of left content. One page has replaced them."""

from collections.abc import Sequence

from daemon.features.notices.policy.accounts import _remaining_harm, advice, canary_pods, config_maps, outages, words
from daemon.model.account import Account
from daemon.model.canary import Canary, Workload
from daemon.model.release_memory import Outage, OutagePhase
from daemon.model.revision import CanaryRevision, newest

_UNKNOWN = canary_pods.Remains()


def describe_result(
    outage: Outage,
    canary: Canary,
    *,
    can_retry: bool = True,
    remains: canary_pods.Remains = _UNKNOWN,
    revisions: Sequence[CanaryRevision] = (),
) -> Account | None:
    """Whether the rollback has ended the outage. None while that is unknown."""
    if outage.phase is OutagePhase.RECOVERED:
        return outages.describe_recovery(outage, canary, can_retry=can_retry)
    if outage.phase is not OutagePhase.UNRECOVERED:
        return describe_staying_pods(outage, canary, remains)
    stopped = _remaining_harm.StoppedRelease(newest(revisions), revisions, remains, is_last=can_retry)
    return _remaining_harm.describe(outage, canary, stopped)


def describe_staying_pods(outage: Outage, canary: Canary, remains: canary_pods.Remains) -> Account | None:
    """None unless the outage goes on, and nothing will remove the canary's pods."""
    staying = canary_pods.explain_staying(canary, remains) if outage.outlasts_rollback else None
    if staying is None:
        return None
    why, step = staying
    return Account(
        f"{canary.ref} still fails after its rollback, and the canary's pods stay",
        f"Users are affected: the service still failed at {outage.harmed_at:%H:%M:%SZ}.",
        f"{why} The pods can be the cause, even without requests.",
        (step, advice.CHECK_DEPENDENCIES),
        affects_users=True,
    )


def describe_harm(canary: Canary, stable: Workload | None) -> Account | None:
    """None unless requests have failed while stable pods have left content."""
    harm, pods = canary.configuration.left_harm, config_maps.describe_pods(canary, stable)
    if pods is None or not harm:
        return None
    why, step = pods
    title = f"{canary.ref}: stable fails with the content of a release that was taken back"
    return Account(title, words.split_evidence(f"Users are affected: {harm}"), why, (step,), affects_users=True)
