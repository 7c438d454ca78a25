"""Plans the pod template of a revert together with its ConfigMaps, so that no pod keeps a mixed pair. Pure.

- A mixed pair is the pod template of one version with the ConfigMaps of another.
- Pods read most of their configuration only when they start. So a restored ConfigMap needs new pods.
- If only a few stable pods have started with other content, the revert evicts those, and restarts no others.
- If people have deployed the good version already, the revert keeps their template and only skips the steps.
- A *leftover* is content of a stopped or undone release that the stable version can still get.
"""

import dataclasses
import datetime
from collections.abc import Sequence

from msgspec.structs import replace

from daemon.model.configuration import Leftover, can_stop
from daemon.revert.policy import ChosenVersion, entries, failures, restoration
from daemon.revert.policy.entries import Entry
from daemon.revert.policy.facts import RevertFacts
from daemon.revert.policy.log import Log
from daemon.revert.policy.table import Target
from daemon.traffic.controllers.kinds import controller_of


def deploy(facts: RevertFacts, log: Log, target: Target, *, restarts: bool = False) -> ChosenVersion:
    """Plans a revert that writes the pod template and the ConfigMaps of ``target``.

    ``restarts`` says that the target needs new pods, even if no ConfigMap changes.
    """
    wanted = target.entry
    serving = log.serving
    deployed = log.deployed
    planned = restoration.plan(facts, wanted.template, serving.template)

    restarts = restarts or _needs_restart(log, wanted, planned)
    stale_pods = None
    if restarts and wanted.equals(serving):
        stale_pods = _find_stale_pods(facts, wanted, planned)
        restarts = stale_pods is None

    # If the controller has not noticed the present template, the stable one needs no promotion.
    has_noticed = facts.canary.revision != facts.canary.promoted_revision
    needs_promotion = restarts or has_noticed or not wanted.has_template_of(serving)
    is_replaced = not wanted.is_same(deployed)
    # If the revert only restarts, the present template belongs to the good version, so it may return.
    only_restarts = restarts and not is_replaced
    return ChosenVersion(
        wanted.template,
        target.evidence,
        doubt=target.doubt,
        restoration=dataclasses.replace(planned, stale_pods=stale_pods or ()),
        restarts=restarts,
        keeps_spec=wanted.has_spec_of(serving),
        is_serving=wanted.is_same(serving),
        replaced_revision=None if needs_promotion else "",
        replaced_content=deployed.template.content_hash if is_replaced else "",
        replaced_template_hash="" if only_restarts else None,
    )


def _needs_restart(log: Log, wanted: Entry, planned: restoration.Restoration) -> bool:
    """Whether the ``wanted`` template can have pods that have started with other content."""
    if wanted.has_template_of(log.serving):
        return bool(planned.writes) or not wanted.is_same(log.serving)
    has_pods = wanted.template.has_pods or wanted.has_template_of(log.deployed)
    return bool(planned.writes) and has_pods


def skip_steps(facts: RevertFacts, log: Log, target: Target) -> ChosenVersion:
    """Plans a revert that only skips the steps of a release, because people have deployed its target already.

    The template stays as it is, so that no deployment tool finds a difference. The exception is a restart, if a
    ConfigMap must be written, or if the controller cannot tell this release from the last one.
    """
    deployed = log.deployed
    serving = log.serving
    planned = restoration.plan(facts, deployed.template, serving.template)
    is_stable_template = deployed.has_template_of(serving)
    # Until Flagger has noticed a new ConfigMap, nothing in its status tells this release from the last one.
    is_unnamed = is_stable_template and not facts.canary.is_under_analysis
    if (planned.writes or is_unnamed) and deployed.is_kept:
        return deploy(facts, log, target._replace(entry=deployed), restarts=True)

    has_leftover = facts.configuration.history.leftover is not None
    is_serving = deployed.is_same(serving)
    # An undo of ConfigMaps or Secrets replaces no template. After a stopped release, only the pods of stable are bad.
    replaces_template = not is_stable_template and not (is_serving and has_leftover)
    return ChosenVersion(
        dataclasses.replace(deployed.template, template_hash=facts.state.workload.template_hash),
        target.evidence,
        doubt=target.doubt,
        is_deployed=True,
        restoration=restoration.Restoration(left=tuple(planned.suspects) if has_leftover else ()),
        replaced_revision="" if is_stable_template else log.serving_revision,
        replaced_template_hash=serving.template.template_hash if replaces_template else "",
        replaced_content=serving.template.content_hash if replaces_template and not is_serving else "",
    )


def take_leftover(facts: RevertFacts, log: Log, good: Entry, *, is_settled: bool) -> ChosenVersion | None:
    """Plans a revert that takes the content of a stopped or undone release from the ``good`` version.

    Returns None if that version has no such content. Once the ConfigMaps have other content again, the leftover counts
    only if pods can still have it, and ``is_settled`` says that nothing is about to replace the stable pods.
    """
    leftover = facts.configuration.history.leftover
    if leftover is None or not (good.is_logged and good.is_kept):
        return None
    is_in_pods = _list_remaining_pods(facts, leftover) or not leftover.is_shared
    if leftover.replaced_at is not None and not (is_in_pods and is_settled):
        return None

    # An undo that a sync has interrupted leaves content too. When that undo runs again, the content is its own.
    own = good.version.config_maps if good.is_undo else {}
    earlier = {change.name: change.before for change in leftover.changes if change.after != own.get(change.name)}
    if not earlier:
        return None

    version = replace(good.version, config_maps=good.version.config_maps | earlier)
    restored = entries.of_log(replace(good.recorded, version=version), good.template)
    evidence = "it is the last good version, but its pods can have the ConfigMaps of a later one"
    return deploy(facts, log, Target(restored, evidence, "only a person restarts the stable pods"), restarts=True)


def _find_stale_pods(facts: RevertFacts, stable: Entry, planned: restoration.Restoration) -> tuple[str, ...] | None:
    """Returns the stable pods that have started with the content that the revert takes away.

    Returns None if all pods need a restart.
    """
    leftover = facts.configuration.history.leftover
    pod_starts = facts.configuration.pod_starts
    if leftover is None or not pod_starts or planned.suspects or not leftover.is_shared:
        return None

    changed_at = _find_first_change(facts, stable, leftover)
    if planned.writes:
        stale = [pod for pod, started_at in pod_starts.items() if started_at >= changed_at]
    else:
        stale = _list_remaining_pods(facts, leftover)
    # If no such pod explains a sign of harm, the others can have read a mounted file again.
    if not stale and failures.has_any_sign(facts):
        return None
    return tuple(sorted(stale)) if _can_stop_at_once(facts, stale) else None


def _find_first_change(facts: RevertFacts, stable: Entry, leftover: Leftover) -> datetime.datetime:
    """Returns the earliest time at which the ConfigMaps can have had other content than that of ``stable``."""
    writes = (change.written_at for change in leftover.changes)
    # A release that a commit has overtaken can have had other content, of which the leftover does not know.
    releases = (template.created_at for template in facts.history if template.number > stable.template.number)
    return min([*writes, *filter(None, releases)])


def _can_stop_at_once(facts: RevertFacts, pods: Sequence[str]) -> bool:
    """Whether the revert may evict these stable pods together.

    An evicted pod stops before its successor is ready. So while requests succeed, the strategy limits their number.
    With 10 replicas and ``maxUnavailable: 2``, two pods may stop. If only 9 are ready, one may.
    """
    stable = facts.stable_workload
    missing = max(0, stable.replicas - stable.ready_replicas)
    # One may always stop if all others are ready, as in a restart by Argo Rollouts. Otherwise a single stale pod would
    # restart every pod of a workload with `maxUnavailable: 0`.
    spare = max(0, max(1, facts.state.max_unavailable) - missing)
    return can_stop(pods, stable.ready_replicas, facts.configuration.history, spare=spare)


def _list_remaining_pods(facts: RevertFacts, leftover: Leftover) -> list[str]:
    """Lists the pods of the leftover that still exist. The leader needs some seconds to notice that one is gone."""
    return sorted(set(leftover.pods).intersection(facts.configuration.pod_starts or leftover.pods))


def find_problem(facts: RevertFacts, choice: ChosenVersion) -> str:
    """Returns why the revert would not help, or would do harm. Empty if it can go on."""
    if choice.is_deployed:
        return ""
    return _describe_unrestored_content(facts, choice) or _describe_deleted_config_maps(facts, choice)


def _describe_unrestored_content(facts: RevertFacts, choice: ChosenVersion) -> str:
    """Says that only earlier content can help, and that the revert cannot restore it. Empty if that is not so."""
    planned = choice.restoration
    if not choice.keeps_spec or not planned.suspects:
        return ""

    # A restart of stable would give the content that is left to all of its pods.
    spreads_leftover = choice.restarts and facts.configuration.history.leftover is not None
    restores_nothing = bool(choice.template.identity.config_maps) and not planned.writes
    if not (spreads_leftover or restores_nothing):
        return ""
    left = "; ".join(map(str, planned.suspects))
    return f"{choice.name} needs its earlier configuration, and a revert cannot restore {left}"


def _describe_deleted_config_maps(facts: RevertFacts, choice: ChosenVersion) -> str:
    """Says that the pods cannot start without a ConfigMap that the revert cannot restore. Empty if they can start."""
    planned = choice.restoration
    missing = {f"ConfigMap {name}" for name in restoration.list_missing(facts, choice.template, planned)}
    # Flagger's primary can still start with its own copy.
    if not missing or controller_of(facts.canary).traits.copies_to_stable:
        return ""
    left = "; ".join(str(source) for source in planned.left if source.name in missing)
    return f"the pods of {choice.name} cannot start without a deleted ConfigMap, and a revert cannot restore {left}"
