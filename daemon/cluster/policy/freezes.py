"""Finds what a freeze means for one canary, and what the leader must add to its object. Pure.

- The leader stores the share of each canary once. A version that it does not find there had no users.
- A leader that comes late takes the weight and the stable version from the records, because both can have changed.
- A promotion that has begun cannot be stopped, so it counts as let through.
"""

import dataclasses
import datetime
import hashlib
from collections.abc import Mapping, Sequence

import msgspec

from daemon.cluster.policy import revisions
from daemon.cluster.policy.discovery import is_new_version
from daemon.cluster.policy.standstill import awaits_release
from daemon.model.canary import Canary, CanaryPhase, Workload
from daemon.model.freeze import ANY_CONFIGS, CanaryFreeze, Freeze, Passage, Share
from daemon.model.revision import CanaryRevision, newest
from daemon.model.rollback import Rollback
from daemon.model.weights import FULL_PERCENT, exceeds

_START = datetime.timedelta(seconds=1)
"""The precision of the start of a freeze, which the API server cuts to seconds."""
_PROMPT = 2 * _START
"""For this time after a freeze has begun, the routes still count as those of its start."""


@dataclasses.dataclass(frozen=True, slots=True, kw_only=True)
class FreezeFacts:
    freeze: Freeze
    canary: Canary
    workload: Workload | None
    stable: Workload | None
    revisions: Sequence[CanaryRevision]
    rollbacks: Sequence[Rollback]

    @property
    def version(self) -> str:
        """The deployed version. A controller names the version of a workload that Pullback does not read."""
        return _name_version(self.workload) or self.canary.revision

    @property
    def configs(self) -> str:
        """What the controller's release has beside ``version``. Argo Rollouts releases each pod template anew."""
        return self.canary.revision if self.canary.progress is not None else self.canary.config_hash

    @property
    def stable_version(self) -> str:
        """The name of the stable version. Flagger names the ConfigMaps and Secrets of stable only between a promotion
        and the next release."""
        canary = self.canary
        known = self.share.stable
        if not canary.has_controller:
            return _name_version(self.stable)
        if canary.config_hash and canary.phase in {CanaryPhase.INITIALIZED, CanaryPhase.SUCCEEDED}:
            return canary.release
        return known if known.partition("/")[0] == canary.promoted_revision else canary.promoted_revision

    @property
    def is_unnoticed(self) -> bool:
        """Whether the controller still names the version before the deployed one."""
        return revisions.is_template_replaced(revisions.find_current(self.revisions, self.canary), self.workload)

    @property
    def passage(self) -> Passage | None:
        return self._find(self.freeze.passages)

    @property
    def share(self) -> Share:
        return self._find(self.freeze.shares or {}) or Share()

    def _find[Entry](self, entries: Mapping[str, Entry]) -> Entry | None:
        return next((entries[name.name] for name in self.canary.names if name.name in entries), None)


def _name_version(workload: Workload | None) -> str:
    """A hash that names the version of a workload. A restart or a label makes no new version (invariant 24)."""
    if workload is None:
        return ""
    return hashlib.sha256(repr((workload.all_images, workload.content_hash)).encode()).hexdigest()[:16]


# -- for every reader


def read(facts: FreezeFacts) -> CanaryFreeze:
    waits = _waits(facts)
    # Between two releases, a controller needs the freeze again before the next deployment.
    is_released = waits or facts.canary.is_releasing
    passes = _is_let_through(facts) and (is_released or not facts.canary.has_controller or _is_for_next(facts))
    return CanaryFreeze(
        requests=facts.freeze.requests,
        holds=not (passes or _skips_analysis(facts)),
        waits=waits,
        version=facts.version,
        stable=facts.stable_version,
        passage=facts.passage,
        share=_find_allowed(facts) if is_released else None,
        is_stable_replaced=_has_stable_changed(facts) and not _may_stable_change(facts),
    )


def _waits(facts: FreezeFacts) -> bool:
    canary = facts.canary
    workload = facts.workload
    stable = facts.stable
    is_rolled_back = any(one.is_active and one.revision == canary.revision for one in facts.rollbacks)
    if canary.has_controller:
        is_alive = facts.is_unnoticed or not (is_rolled_back or canary.is_given_up)
        return (canary.is_under_analysis and is_alive) or awaits_release(canary, workload, stable, facts.revisions)
    is_new = workload is None or stable is None or is_new_version(workload, stable)
    return is_new and not (is_rolled_back or canary.is_removed)


def _is_for_next(facts: FreezeFacts) -> bool:
    return facts.passage is not None and not facts.passage.version


def _is_let_through(facts: FreezeFacts) -> bool:
    passage = facts.passage
    if passage is None:
        return False
    return passage.version in {"", facts.version} and passage.configs in {ANY_CONFIGS, facts.configs}


def _skips_analysis(facts: FreezeFacts) -> bool:
    """Whether a person reverts the canary, or promotes it fully."""
    canary = facts.canary
    skips_steps = canary.progress is not None and canary.progress.skips_steps
    return skips_steps or canary.analysis_skipped is not None or revisions.is_under_way(canary, facts.workload)


def _find_allowed(facts: FreezeFacts) -> Share | None:
    if facts.freeze.shares is None:
        return Share() if _is_deployed_in_freeze(facts) else None
    share = facts.share
    return share if (share.version, share.configs) == (facts.version, facts.configs) else Share()


def _is_deployed_in_freeze(facts: FreezeFacts) -> bool:
    """Whether the pod template was written after the freeze began. Both times are from the API server."""
    deployed_at = facts.workload.template_changed_at if facts.workload is not None else None
    since = facts.freeze.since
    return deployed_at is not None and since is not None and deployed_at > since


def _has_stable_changed(facts: FreezeFacts) -> bool:
    return facts.stable_version not in {"", facts.share.stable}


def _may_stable_change(facts: FreezeFacts) -> bool:
    """Whether the freeze allows the change of stable, as after a revert or a passage.

    Stable is also free to be a new service's first version, and to take over from a canary that had all users.
    """
    share = facts.share
    passage = facts.passage
    reverted = facts.workload if facts.canary.has_controller else facts.stable
    is_reverted = reverted is not None and reverted.revert is not None
    # A pipeline can have deleted its canary by now.
    is_accepted = passage is not None and facts.stable_version in {passage.version, passage.stable}
    is_let_through = is_accepted or _is_for_next(facts) or (facts.canary.has_controller and _is_let_through(facts))
    had_all_users = (share.version, share.weight) == (facts.stable_version, FULL_PERCENT)
    return not share.stable or is_reverted or is_let_through or had_all_users or _skips_analysis(facts)


# -- for the leader and for `resume`


def let_through(canary: Canary, state: CanaryFreeze, by: str, reason: str) -> Passage:
    """Builds the passage for the deployed version. If none waits, the passage is for the next one."""
    return Passage(
        by, reason, state.version if state.waits else "", last_step=_name_last_step(canary), stable=state.stable
    )


def plan_first_share(
    facts: FreezeFacts, now: datetime.datetime | None, *, weight: float, rules: Mapping[str, float]
) -> Share:
    """Finds the share that a canary had when the freeze began.

    ``weight`` and ``rules`` are what the routes give the canary ``now``. If ``now`` is None, the freeze has just begun.
    """
    workload = facts.workload
    since = facts.freeze.since
    share = Share(_find_replaced_stable(facts) or facts.stable_version, facts.version, facts.configs)

    has_pods = workload is None or (workload.can_serve and not 0 < workload.earlier_pods >= workload.ready_replicas)
    is_replaced = facts.canary.has_controller and facts.is_unnoticed
    if not has_pods or is_replaced or _is_deployed_in_freeze(facts):
        return share

    if now is not None and since is not None and now - since > _PROMPT:
        record = revisions.find_current(facts.revisions, facts.canary)
        earlier = [entry.weight for entry in (record.weights if record else ()) if entry.since <= since + _START]
        if not earlier:
            return share
        if exceeds(weight, earlier[-1]):
            # The record has only the highest weight, so nothing shows that a rule with a lower one had users.
            rules = {name: percent for name, percent in rules.items() if not exceeds(weight, percent)}
        # A rule with all of its requests selects its users, unless the weight itself has risen to that.
        kept = {FULL_PERCENT} - {weight}
        weight = min(weight, earlier[-1])
        rules = {name: percent if percent in kept else min(percent, weight) for name, percent in rules.items()}

    return msgspec.structs.replace(share, has_users=any((weight, *rules.values())), weight=weight, rules=dict(rules))


def _find_replaced_stable(facts: FreezeFacts) -> str:
    """The stable version that the controller has replaced since the freeze began. Empty if it has replaced none.

    After an outage of all replicas, the record can still lack the time of that promotion.
    """
    canary = facts.canary
    since = facts.freeze.since
    record = newest(one for one in facts.revisions if one.revision == canary.promoted_revision != "")
    if record is None or since is None:
        return ""
    promoted_at = record.promoted_at or canary.analysis_started_at or since
    return record.stable_template if promoted_at - since > _PROMPT else ""


def plan_share(facts: FreezeFacts) -> Share:
    """The stored share, after a change of stable that keeps the rule."""
    if _has_stable_changed(facts) and _may_stable_change(facts):
        return msgspec.structs.replace(facts.share, stable=facts.stable_version)
    return facts.share


def plan_passage(facts: FreezeFacts) -> Passage | None:
    """Ties a passage to its version, so that the one after it is frozen again."""
    canary = facts.canary
    passage = facts.passage
    is_unstoppable = facts.freeze.shares is None and canary.has_begun_promotion
    # The controller forgets a full promotion with its end, which must not look like a broken freeze.
    if is_unstoppable or (canary.is_releasing and _skips_analysis(facts) and not _is_let_through(facts)):
        return Passage(version=facts.version, configs=facts.configs)

    if passage is None:
        return None
    if not passage.version and _waits(facts):
        return msgspec.structs.replace(passage, version=facts.version, last_step=_name_last_step(canary))
    if not passage.version and passage.stable and facts.stable_version not in {"", passage.stable}:
        return msgspec.structs.replace(passage, version=facts.stable_version)

    # Flagger reads the ConfigMaps before each step, so only a later step shows which of them the person has meant.
    has_stepped = not passage.last_step or passage.last_step != _name_last_step(canary)
    is_noticed = has_stepped and canary.is_releasing and not facts.is_unnoticed
    if is_noticed and (passage.version, passage.configs) == (facts.version, ANY_CONFIGS):
        return msgspec.structs.replace(passage, configs=facts.configs)
    return passage


def _name_last_step(canary: Canary) -> str:
    """Names where Flagger is in the release, so that a later step can be noticed. Empty without Flagger."""
    return f"{canary.checksum} {canary.phase} {canary.status_weight}" if canary.checksum else ""
