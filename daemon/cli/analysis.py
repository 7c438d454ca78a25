"""Adds the failed measurements of Argo Rollouts to what a command has read."""

import contextlib
from collections.abc import Iterable

from daemon.cluster.store import Store
from daemon.kubernetes.argo_rollouts.analysis_runs import add_measurements
from daemon.kubernetes.client import KubernetesClient
from daemon.model.canary import Canary
from daemon.util import errors


async def read_measurements(client: KubernetesClient, store: Store, canaries: Iterable[Canary]) -> None:
    """Adds the failed measurements of each canary under analysis to the store.

    A user who may not read AnalysisRuns still sees their state in the status of the Rollout.
    """
    for canary in [canary for canary in canaries if canary.is_under_analysis and canary.analysis is not None]:
        with contextlib.suppress(errors.ExternalError):
            if (measured := await add_measurements(client, canary)) is not canary:
                store.put_canary(measured)
