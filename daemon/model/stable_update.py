"""Flagger reports a promotion without an analysis before it has replaced the pods of stable."""

import datetime

from daemon.model.canary import Canary, Workload, read_spec_hash

_DRAIN_TIME = datetime.timedelta(seconds=10)
"""For this long, replaced pods can still get requests. A Deployment does not count a pod that ends, but proxies send it
requests until they have learned that."""


def count_earlier_pods(canary: Canary, stable: Workload | None) -> int:
    """The pods of stable that still run the version before the promoted one."""
    # The stable workload of a Rollout is one ReplicaSet. It has one version, and its status counts no updated pods.
    if stable is None or canary.own_stable_workload is not None:
        return 0
    return stable.earlier_pods


def is_draining(stable: Workload | None, now: datetime.datetime) -> bool:
    """Whether the last pods that stable has replaced can still answer requests."""
    return stable is not None and stable.rolled_out_at is not None and now - stable.rolled_out_at < _DRAIN_TIME


def is_ahead_of_controller(canary: Canary, workload: Workload | None, stable: Workload | None) -> bool:
    """Whether a revert has written its version to stable itself, while Flagger still names the one that it replaces."""
    if workload is None or workload.revert is None or stable is None or not canary.analysis_skipped:
        return False
    # After a release of only ConfigMaps, stable has had the right spec all along, and gets a restart.
    has_other_spec = read_spec_hash(workload.revert.replaced_content) not in {"", workload.identity.spec_hash}
    return stable.has_version_of(workload) and (has_other_spec or stable.restarted_at == workload.revert.at.isoformat())
