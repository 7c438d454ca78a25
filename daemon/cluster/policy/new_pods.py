"""Finds in the cache the pods that a release needs.

- While Flagger promotes, those are the stable pods, which get the new template.
- Before Flagger has begun a release, they are the pods of the workload, if Flagger can have tried to begin it.
- During an analysis, they are the pods of the workload. For a Rollout, they are those with the label of its revision.
- Without a controller, the pods of a new version count before it has a record.

The search costs no request, so it can run at every change.
"""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from daemon.cluster.policy.discovery import is_new_version
from daemon.cluster.policy.revisions import find_by_template, find_current, is_back_at_stable
from daemon.model.canary import PRIMARY_CHANGING, Canary, CanaryPhase, Workload
from daemon.model.pod_start import PodStart
from daemon.model.revision import CanaryRevision
from daemon.traffic.controllers.kinds import controller_of


class NewPods(NamedTuple):
    """The pods with the template of ``record``."""

    record: CanaryRevision | None
    """The record of the release. It is None only before the release has begun."""
    namespace: str
    selector: Mapping[str, str]
    are_ready: bool
    creation_failure: str
    deployment: Workload | None = None
    """The Deployment of the pods if the selector also matches its earlier pods, and otherwise None."""
    is_promotion: bool = False
    has_begun: bool = True
    """Whether Flagger has taken the template up. It does not while a Secret or ConfigMap of the pods is missing."""
    template: str = ""
    """The hash of a Deployment's pod template."""

    @property
    def label_selector(self) -> str:
        return ",".join(f"{name}={value}" for name, value in sorted(self.selector.items()))

    @property
    def start(self) -> PodStart | None:
        """What the leader has stored about these pods."""
        stored = self.record.pod_start if self.record is not None else None
        return stored if stored is not None and stored.is_promotion == self.is_promotion else None


def find_new_pods(
    canary: Canary, workload: Workload | None, stable: Workload | None, records: Sequence[CanaryRevision]
) -> NewPods | None:
    """Returns the pods that the release needs. Returns None without a release, and while it needs no pods."""
    if canary.phase in PRIMARY_CHANGING:
        return _of_deployment(find_current(records, canary), stable, is_promotion=True)
    if workload is None or canary.is_drill:
        return None

    traits = controller_of(canary).traits
    record = find_by_template(records, workload.template_hash)
    awaits_flagger = traits.polls_gates and (record is None or not record.attempt)
    if awaits_flagger:
        return _select(record, workload)._replace(has_begun=False) if _is_due(canary, workload, records) else None

    if canary.has_controller and not canary.is_under_analysis:
        return None
    if record is None and _awaits_first_weight(canary, workload, stable):
        return _select(None, workload)
    if traits.revision_label:
        return _of_rollout(canary, find_current(records, canary), traits.revision_label)
    return _of_deployment(record, workload, is_promotion=False)


def _is_due(canary: Canary, workload: Workload, records: Sequence[CanaryRevision]) -> bool:
    """Whether Flagger can have tried to begin a release. It first scales the pods up, except after a failure."""
    deployed_at = workload.template_changed_at
    last_change = canary.analysis_started_at
    if canary.suspended or deployed_at is None or last_change is None or deployed_at < last_change:
        return False
    if canary.phase is CanaryPhase.FAILED:
        return not is_back_at_stable(canary, records)
    return workload.expects_pods


def _awaits_first_weight(canary: Canary, workload: Workload, stable: Workload | None) -> bool:
    """Whether a canary without a controller starts the pods of a new version.

    Such a version gets its record only with its first requests, which wait for its pods.
    """
    return not canary.has_controller and workload.expects_pods and is_new_version(workload, stable or workload)


def _of_rollout(canary: Canary, record: CanaryRevision | None, revision_label: str) -> NewPods | None:
    """Returns the pods of a Rollout's revision, or None if it has no record or needs no pods.

    An experiment has a pod of its own. So with a ``pod_count`` of 3 and one experiment, 2 pods must be ready.
    """
    experiments = canary.traffic.experiments if canary.traffic is not None else 0
    wanted = (canary.pod_count or 0) - experiments
    if record is None or wanted <= 0:
        return None
    return NewPods(
        record,
        canary.ref.namespace,
        selector={revision_label: canary.revision},
        are_ready=(canary.ready_pod_count or 0) >= wanted,
        creation_failure=canary.creation_failure,
    )


def _of_deployment(record: CanaryRevision | None, workload: Workload | None, *, is_promotion: bool) -> NewPods | None:
    """Returns the pods of a Deployment, or None unless its release runs and it expects pods."""
    if record is None or record.is_ended or workload is None or not workload.expects_pods:
        return None
    return _select(record, workload)._replace(is_promotion=is_promotion)


def _select(record: CanaryRevision | None, workload: Workload) -> NewPods:
    """Describes the pods of a Deployment. They are ready when it has all its replicas, and no earlier pod is left."""
    return NewPods(
        record,
        workload.namespace,
        workload.selector or workload.labels,
        are_ready=workload.ready_replicas >= workload.replicas > 0 and not workload.earlier_pods,
        creation_failure=workload.creation_failure,
        deployment=workload if workload.earlier_pods else None,
        template=workload.template_hash,
    )
