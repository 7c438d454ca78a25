"""Accounts of a release that waits for its new pods."""

import shlex

from daemon.cluster.policy.new_pods import NewPods
from daemon.model.account import Account, Advice
from daemon.model.canary import Canary
from daemon.model.pod_start import PodStart, StartCause
from daemon.model.revision import CanaryRevision
from daemon.oncall.accounts import advice, releases, words
from daemon.traffic.controllers.kinds import controller_of

_REMEDIES = {
    StartCause.IMAGE: "Correct the image or its pull secret.",
    StartCause.CONFIGURATION: "Create what is missing, or correct the pod template.",
    StartCause.MEMORY: "Raise the memory limit, or deploy a corrected version.",
    StartCause.KILLED_BY_PROBE: "Correct the probe or give it more time, or deploy a corrected version.",
    StartCause.CRASH: "Find the error, and deploy a corrected version.",
    StartCause.REFUSED: "Change the quota or policy that refuses the pod, or the pod template.",
    StartCause.NO_NODE: "Add a node that fits, or change what the pod requests.",
    StartCause.EVICTED: "Check the node, and what the pod requests.",
    StartCause.PROBE: "Correct the probe or the version. If the start is only slow, raise progressDeadlineSeconds.",
}
_FIND_CAUSE = "Find out what delays the release."
_CAUSES_IN_LOG = frozenset({StartCause.CRASH, StartCause.MEMORY, StartCause.KILLED_BY_PROBE})


def describe_stuck(pods: NewPods | None, record: CanaryRevision | None, canary: Canary) -> Account | None:
    """The account of a stuck release. None unless the new pods have a fault, or the progress deadline has passed."""
    if pods and pods.record and pods.start and (pods.start.is_fault or canary.is_past_deadline):
        return _describe_fault(pods, pods.record, pods.start, canary)
    return _describe_overdue(record, canary) if record is not None and canary.is_past_deadline else None


def _describe_fault(pods: NewPods, record: CanaryRevision, start: PodStart, canary: Canary) -> Account:
    why = words.sentence(f"the {name_pods(pods)} do not start: {start.detail}")
    steps = [inspect(pods, _REMEDIES.get(start.cause, _FIND_CAUSE))]
    if canary.is_past_deadline:
        why += f" {_describe_deadline(canary)}"
        steps.append(_give_up(canary))
    elif not pods.has_begun:
        why += " Flagger has not begun their release."
        if not start.pod:
            steps = [Advice(f"{_REMEDIES[StartCause.CONFIGURATION]} This command shows more.", describe_object(canary))]
    elif controller_of(canary).traits.fails_at_deadline:
        why += f" If that lasts, {canary.controller} fails the release at its progress deadline."
    title = f"{canary.ref}: the pods of {words.name_version(record)} do not start"
    users = "The promotion waits." if pods.is_promotion else _describe_users(record)
    return Account(title, users, why, tuple(steps))


def _describe_overdue(record: CanaryRevision, canary: Canary) -> Account:
    """The account of a Rollout that has passed its deadline, although no new pod shows why."""
    cause = "The cause is unknown."
    stable = canary.own_stable_workload
    if stable is not None and stable.creation_failure:
        cause = f"Kubernetes refuses to create the pods of the stable ReplicaSet {stable.name}."
    return Account(
        f"{canary.ref}: the release of {words.name_version(record)} is stuck",
        _describe_users(record),
        f"{_describe_deadline(canary)} {cause}",
        (Advice(_FIND_CAUSE, describe_object(canary)), _give_up(canary)),
    )


def describe_end(record: CanaryRevision, *, is_replaced: bool) -> Account:
    version = words.name_version(record)
    title = f"the release of {version} is no longer stuck"
    why = "What has stopped it is gone."
    if is_replaced:
        title = f"the stuck release of {version} has ended"
        why = "A deployment has replaced it."
    return Account(f"{record.canary}: {title}", "", why, (Advice("You need not act."),))


def advise_after_failure(record: CanaryRevision, start: PodStart) -> Advice:
    """The step after a release whose pods did not start. The pods are gone, so only what Pullback has kept shows
    more."""
    remedy = _REMEDIES.get(start.cause, "If the pods only start slowly, raise progressDeadlineSeconds.")
    if not start.config_map:
        return Advice(remedy)
    if start.cause in _CAUSES_IN_LOG:
        remedy += f" Search your logs for pod {start.pod}."
    command = shlex.join(["kubectl", "describe", "configmap", start.config_map, "-n", record.namespace])
    return Advice(f"{remedy} This command shows the last state of the pod.", command)


def describe_object(canary: Canary) -> str:
    """The command that shows the status and the Events of the canary's ``Canary`` or ``Rollout``."""
    kind = canary.object_kind.kind.lower()
    return shlex.join(["kubectl", "describe", kind, canary.object_ref.name, "-n", canary.ref.namespace])


def name_pods(pods: NewPods) -> str:
    return "new stable pods" if pods.is_promotion else "new pods"


def _describe_users(record: CanaryRevision) -> str:
    is_at_zero = bool(record.weights) and not record.weights[-1].weight
    return "The canary is at 0%." if is_at_zero else releases.describe_share(record)


def _describe_deadline(canary: Canary) -> str:
    return f"The progress deadline has passed, and {canary.controller} has not aborted the release."


def _give_up(canary: Canary) -> Advice:
    return advice.roll_back(canary.ref, "To give this version up, roll it back.", "stuck")


def inspect(pods: NewPods, remedy: str) -> Advice:
    """Advises ``remedy``, with the command that shows why the new pods do not start."""
    start = pods.start
    shown = "more"
    if start is not None and start.cause in _CAUSES_IN_LOG:
        arguments = ["logs", start.pod, "-c", start.container, "--previous"]
        shown = "its last log"
    elif start is not None and start.pod:
        arguments = ["describe", "pod", start.pod]
    else:
        arguments = ["describe", "replicasets,pods", "-l", pods.label_selector]
    return Advice(f"{remedy} This command shows {shown}.", shlex.join(["kubectl", *arguments, "-n", pods.namespace]))
