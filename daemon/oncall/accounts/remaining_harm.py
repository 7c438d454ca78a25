"""The account of harm after a rollback. The requests have shown it, and what Pullback knows only explains it.

A known cause comes first, with its own step. Without one, the account names what else can be the cause.
"""

import shlex
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from daemon.cluster.policy.revert_targets import find_restored
from daemon.cluster.policy.revisions import read_verdict
from daemon.model.account import Account, Advice
from daemon.model.canary import Canary, Workload
from daemon.model.release_memory import Outage
from daemon.model.revision import CanaryRevision
from daemon.model.verdict import JUDGED_REQUESTS, VerdictState
from daemon.oncall.accounts import advice, canary_pods, config_maps, failed_builds, recent_promotion, words
from daemon.rollback.policy.messages import revert_command

_GOOD_FAILED_SHARE = 0.02
"""The largest share of failed requests that a good version has: the usual errors of many services. A version with more
is no way out."""


class StoppedRelease(NamedTuple):
    """A release that was rolled back, and what is known of the service since. ``record`` is the record of that
    release."""

    record: CanaryRevision | None = None
    revisions: Sequence[CanaryRevision] = ()
    remains: canary_pods.Remains = canary_pods.Remains()
    stable: Workload | None = None
    is_last: bool = True
    """Whether no other release has followed."""


def describe(outage: Outage, canary: Canary, stopped: StoppedRelease) -> Account:
    causes = list(_list_known_causes(canary, stopped))
    steps = [step for _, step in causes]
    why = " ".join(cause for cause, _ in causes)
    if canary.is_releasing and not stopped.is_last:
        # A revert or a restart would be about that release now.
        why = f"{why} Another release is under way, and has not ended the harm yet.".strip()
        steps = [*advise_sooner_end(canary), advice.CHECK_DEPENDENCIES]
    elif not causes:
        why, steps = _guess(outage, canary, stopped)
    users = words.split_evidence(f"Users are affected: since {outage.since:%H:%M:%SZ}, {outage.evidence}")
    return Account(f"{canary.ref} still fails after its rollback", users, why, tuple(steps), affects_users=True)


def advise_sooner_end(canary: Canary) -> tuple[Advice, ...]:
    """Advises how to end the harm sooner, for a release that runs while users are harmed."""
    if not canary.is_under_analysis or canary.analysis_skipped is not None:
        return (Advice("Wait while the promotion replaces the stable pods."),)
    if canary.is_way_back:
        skip = revert_command(canary, find_restored(canary))
        return (Advice("To end the harm sooner, skip the remaining steps.", skip),)
    return advice.finish(canary, "If this release is the fix, finish it to end the harm sooner.")


def _list_known_causes(canary: Canary, stopped: StoppedRelease) -> Iterator[tuple[str, Advice]]:
    yield from _explain_failed_stable(stopped)
    yield from filter(None, [config_maps.describe_pods(canary, stopped.stable)])
    yield from failed_builds.list_causes(canary)
    yield from filter(None, [canary_pods.explain_staying(canary, stopped.remains)])
    yield from _explain_shrunk_stable(canary, stopped)


def _explain_failed_stable(stopped: StoppedRelease) -> Iterator[tuple[str, Advice]]:
    """Yields the cause and the step if the stable Deployment has got the version that was rolled back.

    A pipeline can go on after the rollback. Flagger creates a deleted primary again from the failed template.
    """
    record = stopped.record
    stable = stopped.stable
    if record is None or stable is None or not stopped.is_last:
        return
    # After a release of only ConfigMaps, stable has had these images all along.
    has_changed = record.stable_content not in {"", stable.content_hash}
    if has_changed and stable.has_images_of(record):
        why = f"The stable Deployment {stable.name} has got the version that was rolled back."
        yield why, Advice("Give that Deployment the last good image again, or release a fix.")


def _explain_shrunk_stable(canary: Canary, stopped: StoppedRelease) -> Iterator[tuple[str, Advice]]:
    """Yields the cause and the step if stable has fewer pods than it had during the release.

    An autoscaler takes pods from stable while the canary has a part of the requests.
    """
    record = stopped.record
    stable = stopped.stable
    if record is None or stable is None:
        return
    before = max((step.stable_pods for step in record.weights), default=0)
    if stable.replicas < before:
        name = f"rollouts.argoproj.io/{canary.ref.name}" if canary.own_stable_workload else f"deployment/{stable.name}"
        scale = f"kubectl scale {shlex.quote(name)} -n {canary.workload_namespace} --replicas={before}"
        why = (
            f"Stable has shrunk from {before} to {stable.replicas} pods during the release, and has all requests again."
        )
        yield why, Advice("Give it those pods back. If it has an autoscaler, raise its minimum too.", scale)


def _guess(outage: Outage, canary: Canary, stopped: StoppedRelease) -> tuple[str, list[Advice]]:
    """The explanation and the steps if no cause of the harm is known.

    Leftover configuration is a suspect, because a ConfigMap that is mounted as a volume changes in pods that keep
    running.
    """
    steps = [advice.CHECK_DEPENDENCIES]
    workload = stopped.remains.workload
    if stopped.remains.is_replaced:
        why = "Another deployment has followed, and has not helped yet."
    elif outage.has_pods:
        why = "The canary's pods still run, and can be the cause."
        steps.insert(0, canary_pods.advise_removal(canary, workload))
    else:
        why = (
            "The canary's pods are gone. The cause may be a dependency, or something that the release has left behind."
        )
        steps += ship(canary, is_rollback_active=False) if stopped.is_last and _was_good(stopped.record) else ()

    if promotion := recent_promotion.explain(outage, canary, stopped.revisions):
        suspicion, revert = promotion
        why = f"{suspicion} {why}"
        steps.insert(steps.index(advice.CHECK_DEPENDENCIES), revert)
    if left := config_maps.describe_left(canary):
        why = f"{left} {why}"
        steps = [config_maps.advise_restore(canary), *steps]
    return why, steps


def _was_good(record: CanaryRevision | None) -> bool:
    """Whether the canary's own requests show that the version was good.

    A verdict that fails only for an outage says nothing against those requests.
    """
    verdict = read_verdict(record)
    sums = verdict.memory.sums
    is_blamed = verdict.state in {VerdictState.FAILING, VerdictState.SUSPECT} and verdict.memory.outage is None
    return not is_blamed and sums.canary_clear >= max(JUDGED_REQUESTS, sums.canary_failed / _GOOD_FAILED_SHARE)


def ship(canary: Canary, *, is_rollback_active: bool) -> tuple[Advice, ...]:
    """Advises how to release the rolled-back version after all.

    Stable does not recover by itself from a migration, or from a fault that the new version corrects.
    """
    condition = "If this version is a fix, or has run a migration"
    retry = advice.retry(canary, condition, is_rollback_active=is_rollback_active)
    return (retry, *advice.finish(canary, "Then, to skip its steps, finish the release."))
