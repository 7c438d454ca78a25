"""Plans the pod template together with its ConfigMaps, so that no pod keeps a mixed pair. Pure."""

import dataclasses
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
    """``restarts``: it needs new pods, even if no ConfigMap changes."""
    wanted = target.entry
    serving = log.serving
    deployed = log.deployed
    planned = restoration.plan(facts, wanted.template, serving.template)
    is_serving = wanted.is_same(serving)
    is_stable_template = wanted.has_template_of(serving)
    # Pods read most of their configuration only when they start.
    has_pods = wanted.template.has_pods or is_stable_template or wanted.has_template_of(deployed)
    restarts |= (bool(planned.writes) and has_pods) or (is_stable_template and not is_serving)
    stale_pods = _find_stale_pods(facts, wanted, planned) if restarts and wanted.equals(serving) else None
    restarts &= stale_pods is None
    # If the controller has not noticed the present template, the stable one needs no promotion.
    needs_promotion = restarts or not is_stable_template or facts.canary.revision != facts.canary.promoted_revision
    is_replaced = not wanted.is_same(deployed)
    return ChosenVersion(
        wanted.template,
        target.evidence,
        doubt=target.doubt,
        restoration=dataclasses.replace(planned, stale_pods=stale_pods or ()),
        restarts=restarts,
        keeps_spec=wanted.has_spec_of(serving),
        is_serving=is_serving,
        replaced_revision=None if needs_promotion else "",
        replaced_content=deployed.template.content_hash if is_replaced else "",
        # Otherwise the present template belongs to the good version, so it may return.
        replaced_template_hash=None if is_replaced or not restarts else "",
    )


def skip_steps(facts: RevertFacts, log: Log, target: Target) -> ChosenVersion:
    """The template stays as people have deployed it, so that no deployment tool finds a difference."""
    deployed = log.deployed
    serving = log.serving
    has_leftover = facts.configuration.history.leftover is not None
    planned = restoration.plan(facts, deployed.template, serving.template)
    is_stable_template = deployed.has_template_of(serving)
    is_serving = deployed.is_same(serving)
    # Until Flagger has noticed a new ConfigMap, nothing in its status tells this release from the last one.
    is_unnamed = is_stable_template and not facts.canary.is_under_analysis
    if (planned.writes or is_unnamed) and deployed.is_kept:
        return deploy(facts, log, target._replace(entry=deployed), restarts=True)
    # An undo of ConfigMaps or Secrets replaces no template. After a stopped release, only the pods of stable are bad.
    replaced = None if is_stable_template or (is_serving and has_leftover) else serving.template
    return ChosenVersion(
        dataclasses.replace(deployed.template, template_hash=facts.state.workload.template_hash),
        target.evidence,
        doubt=target.doubt,
        is_deployed=True,
        restoration=restoration.Restoration(left=tuple(planned.suspects) if has_leftover else ()),
        replaced_revision="" if is_stable_template else log.serving_revision,
        replaced_template_hash=replaced.template_hash if replaced is not None else "",
        replaced_content=replaced.content_hash if replaced is not None and not is_serving else "",
    )


def take_leftover(facts: RevertFacts, log: Log, good: Entry, *, is_settled: bool) -> ChosenVersion | None:
    """Takes the content of a stopped or undone release from the ``good`` version. None if it has none."""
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
    """The stable pods that have started with the content that the revert takes away. None if all need a restart."""
    leftover = facts.configuration.history.leftover
    starts = facts.configuration.pod_starts
    if leftover is None or not starts or planned.suspects or not leftover.is_shared:
        return None
    # A release that a commit has overtaken can have had other content, of which the leftover does not know.
    releases = (template.created_at for template in facts.history if template.number > stable.template.number)
    first_at = min([*(change.written_at for change in leftover.changes), *filter(None, releases)])
    stale = (
        [pod for pod in starts if starts[pod] >= first_at] if planned.writes else _list_remaining_pods(facts, leftover)
    )
    # If no such pod explains a sign of harm, the others can have read a mounted file again.
    is_explained = stale or not failures.has_any_sign(facts)
    return tuple(sorted(stale)) if is_explained and _can_stop_at_once(facts, stale) else None


def _can_stop_at_once(facts: RevertFacts, pods: Sequence[str]) -> bool:
    """An evicted pod stops before its successor is ready. While requests succeed, the strategy limits their number."""
    stable = facts.stable_workload
    missing = max(0, stable.replicas - stable.ready_replicas)
    # One may always stop if all others are ready, as in a restart by Argo Rollouts. Otherwise a single stale pod would
    # restart every pod of a workload with `maxUnavailable: 0`.
    spare = max(0, max(1, facts.state.max_unavailable) - missing)
    return can_stop(pods, stable.ready_replicas, facts.configuration.history, spare=spare)


def _list_remaining_pods(facts: RevertFacts, leftover: Leftover) -> list[str]:
    """The leader needs some seconds to notice that one is gone."""
    return sorted(set(leftover.pods).intersection(facts.configuration.pod_starts or leftover.pods))


def find_problem(facts: RevertFacts, choice: ChosenVersion) -> str:
    """Why the revert would not help, or would do harm. Empty if it can go on."""
    planned = choice.restoration
    if choice.is_deployed:
        return ""
    # A restart of stable would give the content that is left to all of its pods.
    needs_all = choice.restarts and facts.configuration.history.leftover is not None
    needs_any = choice.template.identity.config_maps and not planned.writes
    if choice.keeps_spec and planned.suspects and (needs_all or needs_any):
        left = "; ".join(map(str, planned.suspects))
        return f"{choice.name} needs its earlier configuration, and a revert cannot restore {left}"
    missing = {f"ConfigMap {name}" for name in restoration.list_missing(facts, choice.template, planned)}
    # Flagger's primary can still start with its own copy.
    if missing and not controller_of(facts.canary).traits.copies_to_stable:
        left = "; ".join(str(left) for left in planned.left if left.name in missing)
        return f"the pods of {choice.name} cannot start without a deleted ConfigMap, and a revert cannot restore {left}"
    return ""
