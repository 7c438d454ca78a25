"""Finds out whether the workers of a service keep separate counters, which no comparison can use."""

import asyncio
import contextlib
from typing import NamedTuple

from daemon.detection.protocols import PodMetrics
from daemon.detection.sampling.pod_counter import PodCounter
from daemon.detection.sampling.version_reader import VersionReader
from daemon.model.canary import CanaryRef
from daemon.util import errors

_KEPT_SECONDS = 3600.0
"""How long the result of a survey is kept. A survey takes a dozen reads."""
_KEPT_UNCERTAIN_SECONDS = 50.0
"""How long an uncertain result is kept: that of a failed survey, or of a pod without requests, whose workers look
alike."""


class _Result(NamedTuple):
    """The result of one survey. ``counter`` is empty if the pod has one set of counters."""

    pod: str
    counter: str
    until: float
    is_complete: bool


class WorkerSurvey:
    """Surveys the workers of each service. One stable pod stands for all, as long as it runs."""

    def __init__(self) -> None:
        self._results: dict[CanaryRef, _Result] = {}

    def has_failed(self, ref: CanaryRef) -> bool:
        """Whether a failed read has ended the last survey, so that the number of workers is unknown."""
        known = self._results.get(ref)
        return known is not None and not known.is_complete and asyncio.get_running_loop().time() < known.until

    async def find_split_counter(
        self, ref: CanaryRef, stable: VersionReader, metrics: PodMetrics, *, may_read: bool
    ) -> str:
        """The counter that each worker of ``stable`` keeps for itself, or an empty text."""
        now = asyncio.get_running_loop().time()
        known = self._results.get(ref)
        if known and known.is_complete and now < known.until and any(pod.name == known.pod for pod in stable.pods):
            return known.counter

        answers = {name: one for name, one in stable.answers.items() if one.is_from_application}
        pod = next((pod for pod in stable.ready if pod.name in answers), None)
        if pod is None or not may_read:
            return ""

        counter = PodCounter(metrics)
        is_complete = False
        with contextlib.suppress(errors.ExternalError):
            await counter.read(pod, now)
            await counter.look_for_workers(pod)
            is_complete = True

        kept = _KEPT_SECONDS if is_complete and answers[pod.name].requests else _KEPT_UNCERTAIN_SECONDS
        found = answers[pod.name].source if counter.has_workers else ""
        self._results = {key: one for key, one in self._results.items() if now < one.until}
        self._results[ref] = _Result(
            pod.name, found, now + (_KEPT_SECONDS if found else kept), is_complete or bool(found)
        )
        return found
