"""Sends the probes of one release. ``policy.probes`` says when, and judges the answers.

- No label tells a probe from the request of a user. So the counters of a pod are not read while it is probed, and
  begin anew afterwards.
- When an occasion ends, its probes end at once. So they delay neither the evidence of users nor the proof of 0%.
"""

import asyncio
import dataclasses
import itertools
from collections.abc import Callable
from typing import NamedTuple

from daemon.detection.policy.probes import PAUSE_SECONDS, Findings, Occasion, Trial
from daemon.detection.protocols import PodCalls
from daemon.detection.sampling.version_reader import VersionReader
from daemon.model.measurements import DetectionLimits, MeasuredPod
from daemon.model.probe import Probe, name_probes

_CANARY_PODS = 3
"""So many canary pods are probed, because a fault of the version is in each of its pods. One pod stands for stable, so
that the others are still read."""
_MAX_OPEN = 8
"""The most open probes of each version, so that a slow pod gets no queue."""


class ProbeOrder(NamedTuple):
    """What the cluster says about the probes of a release now."""

    occasion: Occasion
    probes: tuple[Probe, ...]
    limits: DetectionLimits
    has_pods: bool
    """Whether the canary has ready pods, and none of an earlier version."""
    is_after_strike: bool
    strike_seconds_left: float
    lookback: float


@dataclasses.dataclass(slots=True)
class _Version:
    reader: VersionReader
    max_pods: int
    sent: int = 0
    open: set[asyncio.Task[None]] = dataclasses.field(default_factory=set)

    def list_targets(self, probes: tuple[Probe, ...]) -> list[tuple[MeasuredPod, Probe]]:
        pods = [pod for pod in self.reader.ready if not pod.is_node_lost][: self.max_pods]
        return list(itertools.product(pods, probes))

    def end_probes(self) -> None:
        for task in self.open:
            task.cancel()
        self.reader.probed = frozenset()


class Prober:
    """Sends the probes of one release, and keeps their trial. ``find_order`` returns None while nothing may be
    probed."""

    def __init__(
        self,
        client: PodCalls,
        versions: tuple[VersionReader, VersionReader],
        find_order: Callable[[], ProbeOrder | None],
    ) -> None:
        self._client = client
        self._canary = _Version(versions[0], _CANARY_PODS)
        self._stable = _Version(versions[1], 1)
        self._find_order = find_order
        self._trial: Trial | None = None
        self._task: asyncio.Task[None] | None = None

    @property
    def is_trying(self) -> bool:
        return self._trial is not None and not self._trial.result

    def follow(self) -> Findings:
        """Starts and ends the probes, and returns what they show. Raises what has ended them unexpectedly."""
        if self._task is not None and self._task.done():
            ended = self._task
            self._task = None
            ended.result()
        order = self._follow_order()
        if order is None or self._trial is None:
            return Findings()
        if self._task is None and self.is_trying:
            self._task = asyncio.create_task(self._run(), name="probes")
        return self._trial.find(_now(), strike_seconds_left=order.strike_seconds_left, lookback=order.lookback)

    async def stop(self) -> None:
        tasks = [task for task in (self._task, *self._canary.open, *self._stable.open) if task is not None]
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)

    def _follow_order(self) -> ProbeOrder | None:
        order = self._find_order()
        trial = self._trial
        if order is None:
            self._trial = None
        elif trial is None or (trial.occasion, trial.name) != (order.occasion, name_probes(order.probes)):
            self._trial = Trial(
                order.occasion,
                name=name_probes(order.probes),
                created_at=_now(),
                limits=order.limits,
                is_after_strike=order.is_after_strike,
            )
        if self._trial is not trial or not self.is_trying:
            self._canary.end_probes()
            self._stable.end_probes()
        return order

    async def _run(self) -> None:
        async with asyncio.TaskGroup() as group:
            while (order := self._follow_order()) is not None and self._trial is not None and self.is_trying:
                trial = self._trial = self._trial.advance(_now())
                if order.has_pods and not trial.result:
                    self._trial = trial.begin(_now())
                    self._send_next(group, self._canary, order)
                    if trial.needs_stable:
                        self._send_next(group, self._stable, order)
                await asyncio.sleep(PAUSE_SECONDS)

    def _send_next(self, group: asyncio.TaskGroup, version: _Version, order: ProbeOrder) -> None:
        if len(version.open) >= _MAX_OPEN:
            return
        targets = version.list_targets(order.probes)
        pod, probe = targets[version.sent % len(targets)] if targets else (None, order.probes[0])
        version.sent += 1
        # Without reads, Pullback would forget that each worker has its own counters, and compare them.
        may_be_counted = order.occasion is not Occasion.UNCOUNTED and not self._stable.reader.split_counter
        if pod is not None and may_be_counted:
            version.reader.probed |= {pod.name}
        task = group.create_task(self._send(version, pod, probe), name="probe of a pod")
        version.open.add(task)
        task.add_done_callback(version.open.discard)

    async def _send(self, version: _Version, pod: MeasuredPod | None, probe: Probe) -> None:
        """Sends one probe, and adds its answer to the trial. A version without a known ``pod`` counts as blocked, so
        that nobody waits for it."""
        answer = await self._client.probe(pod, probe) if pod is not None else None
        if self._trial is None:
            return
        if version is self._stable:
            self._trial = self._trial.add_stable(answer, _now())
        else:
            self._trial = self._trial.block() if answer is None else self._trial.add_canary(answer, _now())


def _now() -> float:
    return asyncio.get_running_loop().time()
