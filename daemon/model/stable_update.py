"""Flagger reports a promotion without an analysis before it has replaced the pods of stable."""

from daemon.model.canary import Canary, Workload


def count_earlier_pods(canary: Canary, stable: Workload | None) -> int:
    """The pods of stable that still run the version before the promoted one."""
    # The stable workload of a Rollout is one ReplicaSet. It has one version, and its status counts no updated pods.
    if stable is None or canary.own_stable_workload is not None:
        return 0
    return stable.earlier_pods
