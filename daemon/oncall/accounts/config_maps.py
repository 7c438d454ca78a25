"""What to say about the ConfigMaps of a release. The texts name their keys, and never their values."""

import dataclasses
import datetime
import json
import shlex
from collections.abc import Sequence

from daemon.cluster.policy.revert_targets import find_restored
from daemon.cluster.policy.revisions import compare_tracked
from daemon.model.account import Account, Advice
from daemon.model.canary import Canary, Workload
from daemon.model.configuration import ConfigChange, can_stop, join_names
from daemon.model.revision import CanaryRevision
from daemon.model.rollback import Rollback
from daemon.model.version import ABSENT
from daemon.rollback.policy.messages import revert_command
from daemon.traffic.controllers.kinds import controller_of


def add_to_rollback(account: Account, record: Rollback, canary: Canary) -> Account:
    """Adds the ConfigMaps that the release has changed to the account of its rollback.

    A rollback takes the requests from the canary, but not its ConfigMaps from stable.
    """
    history = canary.configuration
    stopped = history.find_at(record.revision, record.started_at)
    if stopped is None or not stopped.has_new_content:
        return account
    why = f"{account.why} The release has changed {join_names(stopped.changes)}."
    is_replaced = history.is_stopped and (history.leftover is None or history.leftover.replaced_at is not None)
    if is_replaced or not any(change.is_shared for change in stopped.changes):
        return dataclasses.replace(account, why=why)
    effect = (
        _describe_deleted(stopped.changes) or "Stable reads it too, so each stable pod that starts gets the new data."
    )
    why += f" {effect}"
    return dataclasses.replace(account, why=why, advice=(advise_restore(canary), *account.advice), is_warning=True)


def describe_promoted(canary: Canary, revisions: Sequence[CanaryRevision]) -> str:
    """Says which configuration a version has changed, if it fails after its promotion. Empty if nothing shows a
    change."""
    promoted = canary.configuration.find(canary.release)
    tracked = compare_tracked(canary, revisions)
    sentences = []
    if promoted is not None and promoted.has_new_content:
        is_blocked = any(change.name in canary.configuration.obstacles for change in promoted.changes)
        remedy = "Only a commit restores that." if is_blocked else "Only a person can revert that."
        sentences.append(f"The release has changed {join_names(promoted.changes)}. {remedy}")
    elif tracked.config_maps:
        sentences.append(f"The release has changed {_name_tracked(canary, 'configmap')}, which no revert restores.")
    if tracked.secrets:
        sentences.append(f"The release has changed {_name_tracked(canary, 'secret')}, which no revert restores.")
    return " ".join(sentences)


def _name_tracked(canary: Canary, kind: str) -> str:
    names = [name for name in canary.tracked_configs if name.startswith(f"{kind}/")]
    return f"one of {join_names(names)}" if len(names) > 1 else join_names(names) or f"a {kind}"


def describe_left(canary: Canary) -> str:
    """Says that a ConfigMap still has the content of a stopped or undone release. Empty if none has."""
    leftover = canary.configuration.leftover
    if leftover is None or leftover.replaced_at is not None:
        return ""
    if deleted := _describe_deleted(leftover.changes):
        return deleted
    return f"The data of the rolled-back or undone release is still in {join_names(leftover.changes)}."


def _describe_deleted(changes: Sequence[ConfigChange]) -> str:
    names = [change.name for change in changes if change.is_shared and change.after == ABSENT]
    return f"Each stable pod that starts lacks the deleted ConfigMap {join_names(names)}." if names else ""


def add_left(account: Account, canary: Canary) -> Account:
    """Adds the configuration that a release has left behind to the news that the earlier pod template is back."""
    if not (left := describe_left(canary)):
        return account
    title = f"{account.title}, without its configuration"
    return Account(title, account.story, left, (advise_restore(canary),), is_warning=True)


def describe_commit(canary: Canary, changes: Sequence[ConfigChange]) -> str:
    """What people must commit, as the end of a sentence. Empty if nothing keeps a revert from undoing the changes."""
    obstacles = canary.configuration.obstacles
    blocked = {change.name: change for change in changes if change.name in obstacles}
    if not blocked:
        return ""
    why = obstacles[next(iter(blocked))]
    return f"commit the earlier data of {join_names(list(blocked.values()))}. No revert restores it, because {why}."


def advise_restore(canary: Canary) -> Advice:
    log = canary.configuration
    stopped = log.candidate.changes if log.candidate is not None else ()
    if commit := describe_commit(canary, (*log.left_changes, *stopped)):
        return Advice(commit[0].upper() + commit[1:])
    text = "Restore the earlier ConfigMap data, also in the stable pods."
    return Advice(text, revert_command(canary, find_restored(canary)))


def describe_pods(canary: Canary, stable: Workload | None) -> tuple[str, Advice] | None:
    """Names the stable pods that have started with the content of a stopped or undone release, and advises a step.

    Returns None if there are no such pods.
    """
    leftover = canary.configuration.leftover
    if leftover is None or not leftover.pods:
        return None
    origin = describe_left(canary) or f"The release that was taken back had changed {join_names(leftover.changes)}."
    why = f"{origin} These stable pods have started with that data: {join_names(leftover.pods)}."
    if leftover.replaced_at is None:
        return why, advise_restore(canary)
    return why, Advice("Restart them.", _build_restart(canary, leftover.pods, leftover.replaced_at, stable))


def _build_restart(canary: Canary, pods: Sequence[str], before: datetime.datetime, stable: Workload | None) -> str:
    """The command that restarts these stable pods.

    Deleted pods all stop at once, so the controller replaces them in turn if users need their capacity.
    """
    namespace = canary.workload_namespace
    if stable is not None and can_stop(pods, stable.ready_replicas, canary.configuration, spare=1):
        return f"kubectl delete pod {shlex.join(pods)} -n {namespace} --ignore-not-found"
    if not controller_of(canary).traits.revision_label:
        workload = f"deployment/{canary.stable_workload}"
        return f"kubectl rollout restart {shlex.quote(workload)} -n {namespace}"
    # Argo Rollouts replaces only the pods from before that time, so a second paste changes nothing.
    patch = json.dumps({"spec": {"restartAt": f"{before:%Y-%m-%dT%H:%M:%SZ}"}}, separators=(",", ":"))
    return f"kubectl patch rollouts.argoproj.io {canary.ref.name} -n {namespace} --type merge -p {shlex.quote(patch)}"
