"""A canary from only its Rollout, as the daemon has it before it knows the ReplicaSets."""

from daemon.kubernetes.argo_rollouts.rollout import build_canary, parse_rollout


def read_rollout(document, find_subsets):
    rollout = parse_rollout(document)
    return None if rollout is None else build_canary(rollout, find_subsets, {})
