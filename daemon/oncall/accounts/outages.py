"""The accounts of harm that is not the canary's alone: to stable, to both versions, or to another service."""

import dataclasses
from collections.abc import Sequence

from daemon.cluster.policy.revisions import read_verdict
from daemon.model.account import Account, Advice
from daemon.model.canary import Canary, CanaryRef, Workload
from daemon.model.cause import Cause
from daemon.model.limit import TrafficLimit
from daemon.model.release_memory import NeighborOutage, Outage, OutagePhase
from daemon.model.revision import CanaryRevision, newest
from daemon.model.rollback import Rollback, Trigger
from daemon.oncall.accounts import advice, canary_pods, releases, remaining_harm, words
from daemon.rollback.policy.messages import pullback_command
from daemon.traffic.controllers.kinds import controller_of

CHECK_DEPENDENCIES = advice.CHECK_DEPENDENCIES
START_PODS = Advice("Start the pods, correct the labels of the subset, or remove the rule.")
_MAX_PROBLEMS = 3
_CANNOT_TELL = "The gateway counts both versions together, so Pullback cannot tell whether the canary fails too."


def read_outage(record: CanaryRevision | None) -> Outage | None:
    return read_verdict(record).memory.outage


def describe_harm(outage: Outage, other_service: str = "") -> str:
    users = f"Users of {other_service}" if other_service else "Users"
    return words.split_evidence(f"{users} are affected: {outage.evidence}")


# -- during the release


def describe_restricted(outage: Outage, canary: Canary) -> Account | None:
    """The account of an outage that holds the release, or has caused a strike. None for any other outage."""
    if outage.phase is OutagePhase.HELD:
        state = "is held"
        why = "The canary or a dependency can be the cause."
        if not controller_of(canary).can_stop(canary):
            state = "is under suspicion"
            why = f"{why} {releases.NOT_HELD}"
    elif outage.phase is OutagePhase.CUT:
        state = "has a strike"
        why = "The canary has a strike, which shows whether it is the cause."
    else:
        return None

    return Account(
        f"{canary.ref} {state}, because the whole service is worse than before the release",
        describe_harm(outage),
        f"{why} If the outage lasts, Pullback rolls the canary back or pages you.",
        (CHECK_DEPENDENCIES, advice.roll_back(canary.ref, "If the canary is the cause, roll it back now.", "outage")),
        affects_users=True,
    )


def describe_lasting(record: CanaryRevision, canary: Canary) -> Account | None:
    """The account of an outage during the release that Pullback has not ended in time. None if there is none."""
    memory = read_verdict(record).memory
    if (outage := memory.outage) is None or not outage.needs_person or not canary.is_under_analysis:
        return None

    first = CHECK_DEPENDENCIES
    if outage.is_peak:
        doubt = "The requests jumped as it began, so the service may need the canary's pods."
        first = Advice("Add pods to both versions, or limit the requests.")
    elif outage.phase is OutagePhase.TOLERATED and memory.is_fix:
        doubt = "The release counts as a fix, so the outage does not stop it. The canary can still be the cause."
    elif outage.phase is OutagePhase.TOLERATED and outage.symptom.is_undivided:
        doubt = f"{_CANNOT_TELL} A hold would not show it either, so the outage no longer holds the release."
    elif outage.phase is OutagePhase.TOLERATED:
        doubt = "It began before this version, which may be its fix."
    elif not memory.raised_at:
        doubt = "The canary has had no request yet. Its pods can be the cause, or the way out after a migration."
    elif outage.symptom.is_undivided:
        doubt = _CANNOT_TELL
    else:
        doubt = "Pullback has no evidence that users would be better off without the canary."

    return Account(
        f"{canary.ref} fails during its release, and was not rolled back",
        describe_harm(outage),
        f"The outage began at {outage.since:%H:%M:%SZ}. {doubt}",
        (
            first,
            advice.roll_back(
                canary.ref, "If the canary is the cause, and stable works without it, roll it back.", "outage"
            ),
            *advice.finish(canary, "If it is a fix, or has run a migration, finish the release."),
        ),
        affects_users=True,
    )


def describe_broken_stable(outage: Outage, record: CanaryRevision, canary: Canary, limit: TrafficLimit) -> Account:
    outlook = releases.describe_outlook(limit, "It")
    course = f"but its release waits. {outlook} The canary" if outlook else "so its release continues. It"
    steps: tuple[Advice, ...] = (Advice("Wait while the promotion replaces the pods that fail."),)
    if canary.is_under_analysis:
        steps = advice.finish(canary, "Do not roll back. To end the harm sooner, finish the release.")
    return Account(
        f"{canary.ref}: stable fails, and {words.name_version(record)} does not",
        describe_harm(outage),
        f"The canary answers well, {course} can be the cause, for example by a migration.",
        steps,
        affects_users=True,
    )


def describe_neighbor(neighbor: NeighborOutage, release: CanaryRef, canary: Canary, limit: TrafficLimit) -> Account:
    """The account of another service that fails since ``release`` got more traffic.

    The advice for ``release`` comes first. ``canary`` and ``limit`` belong to that release.
    """
    is_held = controller_of(canary).can_stop(canary)
    names = sorted({release.name, *neighbor.releases}, key=lambda name: (name != release.name, name))
    if len(names) == 1:
        subject = short_subject = f"the canary of {names[0]}"
    else:
        subject = f"the canaries of {', '.join(names)}"
        short_subject = f"{len(names)} canaries"

    steps = []
    for ref in (CanaryRef(release.namespace, name) for name in names):
        steps.append(advice.roll_back(ref, f"If {ref.name} breaks {neighbor.name}, roll it back.", "breaks-its-caller"))
        if is_held or ref != release:
            steps.append(Advice("Otherwise, resume its release.", pullback_command("resume", ref)))

    if not is_held:
        course = f"does not roll back. Nothing holds the weight of {release.name}."
    elif any(obstacle.cause is not Cause.SUSPICION for obstacle in limit.obstacles):
        course = f"only holds the weight. {releases.describe_outlook(limit, f'The release of {release.name}')}"
    else:
        course = f"only holds the weight, until {neighbor.name} is well or you decide."

    return Account(
        f"{release.namespace}/{neighbor.name} fails since {short_subject} got more traffic",
        describe_harm(neighbor.outage, neighbor.name),
        f"It began at {neighbor.outage.since:%H:%M:%SZ}, right after {subject} got more traffic. That can be a "
        f"coincidence, so Pullback {course}",
        tuple(steps),
        affects_users=True,
    )


def describe_empty_routes(ref: CanaryRef, problems: Sequence[str], step: Advice = START_PODS) -> Account:
    return Account(
        f"{ref}: a route leads to no ready pod",
        "The requests of a route fail.",
        f"{'; '.join(problems[:_MAX_PROBLEMS])}.",
        (step,),
        affects_users=True,
    )


def advise_on_stable(canary: Canary, stable: Workload | None) -> Advice:
    """The step for a route that leads to no ready stable pod.

    If stable has ready pods, or none are wanted, the fault is in a manifest.
    """
    if stable is None or stable.ready_replicas or not stable.replicas:
        return START_PODS
    return Advice("Find out why no stable pod is ready.", canary_pods.list_pods(canary_pods.select(stable), canary))


# -- after a rollback


def describe_recovery(outage: Outage, canary: Canary, *, can_retry: bool) -> Account:
    retry = advice.retry(canary, "If the cause was not this version", is_rollback_active=False)
    return Account(
        f"{canary.ref} has recovered after its rollback",
        _say_recovered(outage),
        "It is as well as before the release.",
        (advice.DEPLOY_FIX, retry) if can_retry else (),
    )


def _say_recovered(outage: Outage) -> str:
    return f"The service had recovered by {outage.changed_at:%H:%M:%SZ}."


def put_into_past(account: Account, outage: Outage, record: Rollback) -> Account:
    """Tells the cause of a rollback by the detection in the past tense.

    The reason of the detection is in the present tense, and guesses at what the requests have shown since.
    """
    past = words.split_evidence(f"before the rollback, {outage.evidence}")
    return dataclasses.replace(account, why=past) if record.trigger is Trigger.DETECTION else account


def add_to_rollback(
    account: Account,
    outage: Outage,
    record: Rollback,
    canary: Canary,
    workload: Workload | None,
    revisions: Sequence[CanaryRevision],
) -> Account:
    """Adds an outage to the account of a rollback. Stable was harmed too, so 0% alone does not mean that users are
    well."""
    if outage.phase is OutagePhase.TOLERATED and not outage.is_real:
        return account

    past = put_into_past(account, outage, record)
    remains = canary_pods.Remains(workload, record.cleanup)
    if outage.phase is OutagePhase.RECOVERED:
        return dataclasses.replace(past, users=f"{account.users} {_say_recovered(outage)}")
    if outage.phase is OutagePhase.UNRECOVERED:
        stopped = remaining_harm.StoppedRelease(newest(revisions), revisions, remains)
        result = remaining_harm.describe(outage, canary, stopped)
        return dataclasses.replace(result, why=f"{result.why} {past.story}")

    why = account.why
    steps = [CHECK_DEPENDENCIES, *remaining_harm.ship(canary, is_rollback_active=not record.is_finished)]
    if outage.symptom.is_undivided and outage.follows_weight:
        # Behind one counter, every faulty canary looks like this. If the outage goes on, its result names the way out.
        steps = list(account.advice)
    if staying := canary_pods.explain_staying(canary, remains):
        reason, removal = staying
        why = f"{why} {reason}"
        steps = [removal, *steps]

    progress = "was rolled back" if record.timeline.zeroed_at else "is being rolled back"
    return Account(
        f"{canary.ref}: {words.name_version(record)} {progress} in an outage of the whole service",
        f"Users can still be affected: Pullback has not seen the service recover yet. {account.users}",
        why,
        tuple(steps),
        affects_users=True,
    )
