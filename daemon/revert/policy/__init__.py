"""Plans a revert: restores the last good version after a promotion.

``decision`` finds the version, and ``plan_revert`` the next step after the workload has the pod template of that
version. Both depend only on objects in the cluster, so another command or the leader can continue a revert.
"""

import dataclasses
import datetime
from collections.abc import Iterable, Sequence

from daemon.model.canary import Canary, CanaryPhase, Workload
from daemon.model.revision import CanaryRevision, PodTemplate, RevertState
from daemon.revert.policy.restoration import NOTHING, Restoration
from daemon.traffic.controllers.kinds import controller_of
from daemon.traffic.controllers.revert_steps import Failed, RestoreAnalysis, RevertStep, has_ended

MAX_REVERT_DURATION = datetime.timedelta(minutes=10)
"""If Flagger does not promote the restored version within this time, it analyses revisions again."""
_READ_TOLERANCE = datetime.timedelta(seconds=2)
"""How long the Deployment and the Canary may differ before that counts, because they are read at different times.

It is shorter than the shortest interval of Flagger (10 s). Otherwise Flagger could promote a new version without an
analysis.
"""


# -- the version


@dataclasses.dataclass(frozen=True, slots=True)
class ChosenVersion:
    """The version to restore. ``evidence`` says why it is known to be good."""

    template: PodTemplate
    evidence: str
    _: dataclasses.KW_ONLY
    replaced_revision: str | None
    """The revision that the version replaces. None if that is the present revision."""
    replaced_template_hash: str | None
    """The hash of the pod template that the version replaces. None if that is the workload's present template."""
    is_deployed: bool = False
    """Whether people have deployed this template already, so that the revert only skips the steps of its release."""
    doubt: str = ""
    """Why only a person may restore the version. Empty if the daemon may."""
    replaced_content: str = ""
    """The content hash of the replaced template; see ``Revert.replaced_content``."""
    restoration: Restoration = NOTHING
    restarts: bool = False
    """Whether the template gets the annotation of a restart, because it can have pods with other ConfigMap content."""
    keeps_spec: bool = False
    """Whether the version has the spec of the pods that serve, so that only its ConfigMaps can help."""
    is_serving: bool = False
    """Whether the version is the stable one already, so that the revert only takes the content of another one away."""

    @property
    def name(self) -> str:
        return self.template.name


def refuse_config_revert(state: RevertState, records: Iterable[CanaryRevision], served: Sequence[PodTemplate]) -> str:
    """Why no pod template can undo the last release: it has changed only ConfigMaps or Secrets. Otherwise empty."""
    canary = state.canary
    record = next((one for one in records if one.revision == canary.revision and one.stable_template), None)
    if record is not None:
        has_other_configs = record.stable_config_digests not in {"", record.config_digests}
        has_same_spec = len(served) > 1 and served[-1].identity.matches(served[-2].identity)
        is_same = record.stable_template == record.revision or (has_other_configs and has_same_spec)
    else:
        is_same = state.workload.revert is None and len(served) > 1 and _is_same_template(*served[-2:])
    if not canary.tracked_configs or not is_same:
        return ""
    return (
        "the last release has changed only a Secret, or a ConfigMap of which Pullback has no copy; restore "
        f"the earlier data of {' or '.join(canary.tracked_configs)}, and {canary.controller} releases it"
    )


def _is_same_template(first: PodTemplate, second: PodTemplate) -> bool:
    """Whether two stable pod templates are equal apart from ``flagger-id``, which Flagger changes with each
    promotion."""

    def read(template: PodTemplate) -> tuple[object, ...]:
        metadata = template.document.get("metadata") or {}
        annotations = {**(metadata.get("annotations") or {}), "flagger-id": ""}
        return template.document.get("spec"), metadata.get("labels"), annotations

    return read(first) == read(second)


# -- the steps


def skips_analysis_first(state: RevertState) -> bool:
    """Whether the canary object is changed before the pod template."""
    return controller_of(state.canary).skips_analysis_first(state.canary)


def plan_revert(state: RevertState) -> RevertStep:
    """The next step of a revert after the pod template is written."""
    if state.workload.revert is None:
        if state.canary.analysis_skipped is not None:
            return RestoreAnalysis()
        return Failed(
            f"another client has changed the pod template of {state.workload.name}: "
            "stop Argo CD, Flux or the pipeline that writes it"
        )
    return controller_of(state.canary).plan_revert(state)


def has_stalled(state: RevertState, now: datetime.datetime) -> bool:
    """Whether the controller does not begin to promote the version, so that the command deploys it to stable."""
    return controller_of(state.canary).has_revert_stalled(state, now)


def is_restore_due(canary: Canary, workload: Workload | None, now: datetime.datetime, *, is_rolled_back: bool) -> bool:
    """Whether the leader must restore the analysis of a Canary.

    This is so if the revert has ended, if Flagger takes too long, or if the workload has another template, which
    Flagger must analyse. The time before Flagger has confirmed the version does not count.
    """
    skipped = canary.analysis_skipped
    if skipped is None:
        return False
    # A laptop writes that time. If its clock is ahead, the next version must still get its analysis.
    is_settled = abs(now - skipped.since) > _READ_TOLERANCE
    if workload is None or workload.template_hash != skipped.template_hash:
        return is_settled
    if workload.revert is None:
        # A full promotion has skipped the analysis. Without one, Flagger does not ask about a rollback.
        # The revert of a committed undo looks the same for a moment, because it annotates the workload second.
        return is_rolled_back or (is_settled and not canary.is_under_analysis)
    is_analysed = canary.is_under_analysis and canary.phase is not CanaryPhase.WAITING
    started_at = canary.analysis_started_at if is_analysed else None
    is_slow = started_at is not None and now - max(started_at, skipped.since) > MAX_REVERT_DURATION
    return is_slow or has_ended(canary, workload)
