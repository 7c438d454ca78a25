"""Calls the readiness path of canary pods whose counters show no life. ``policy.pods.stuck`` judges the result.

- A pod whose counters rise is not called. Each round that calls the canary also calls one pod of stable.
- A pod that answers is called no more often than by the kubelet if its answers could improve a verdict or an analysis.
- Calls overlap, so a pod with a long queue keeps answering the earlier ones.
- A pod behind a sidecar is not called: the sidecar answers in its place, and counts its hung requests.
"""

import asyncio
import dataclasses
import math
from collections.abc import Coroutine
from typing import Any

from daemon.detection.policy.pods.stuck import Calls, Silences
from daemon.detection.protocols import CallResult, PodCalls
from daemon.detection.sampling.cpu_meter import metered
from daemon.detection.sampling.version_reader import Activity, VersionReader
from daemon.model.measurements import MeasuredPod

_MAX_PODS = 5
"""The most pods of a version that are called. A fault of the version stops all of its pods, so a few are enough."""
_SILENT_PAUSE_SECONDS = 0.3
"""The shortest pause between two calls of a pod that owes an answer."""
_PAUSE_PER_SECOND_OF_SILENCE = 0.1
"""The pause grows by this much with each second of silence. Each call stays in the queue of a busy pod, which also
needs room for users."""
_PAUSE_SECONDS = 0.9
"""The shortest pause between two calls of a pod that answers, and has no counters."""
_KUBELET_PAUSE_SECONDS = 10.0
"""The longest pause between two calls: the default period of a probe."""
_PAUSE_PER_SECOND_OF_ANSWER = 20.0
"""The pause is at least so many times as long as the last answer took. A readiness check can query a database, so the
calls take at most a twentieth of the time."""


@dataclasses.dataclass(slots=True)
class _Process:
    """One start of one canary pod. ``seconds``: how long its last call took. Infinite if that had no answer."""

    calls: Calls
    called_at: float = -math.inf
    seconds: float = 0.0

    def is_due(self, now: float, *, may_hurry: bool) -> bool:
        if self.calls.accepted:
            pause = max(_SILENT_PAUSE_SECONDS, _PAUSE_PER_SECOND_OF_SILENCE * (now - self.calls.silent_since))
        elif may_hurry:
            pause = max(_PAUSE_SECONDS, _PAUSE_PER_SECOND_OF_ANSWER * self.seconds)
        else:
            pause = _KUBELET_PAUSE_SECONDS
        return now - self.called_at >= min(pause, _KUBELET_PAUSE_SECONDS)


class ReadinessCaller:
    """The calls of one release."""

    def __init__(self, client: PodCalls, canary: VersionReader, stable: VersionReader) -> None:
        self._client = client
        self._canary = canary
        self._stable = stable
        self._processes: dict[tuple[str, int], _Process] = {}
        """The called processes, by the name of a pod and its number of crashes."""
        self._stable_calls = 0
        self._known = Silences()
        """What outlasts the single pods: the last answer of stable, and the patience."""
        self._tasks: set[asyncio.Task[None]] = set()

    @property
    def silences(self) -> Silences:
        """The calls of the pods that are ready now."""
        pods = [pod for pod in _list_callable(self._canary) if _key(pod) in self._processes]
        calls = [self._processes[_key(pod)].calls for pod in pods]
        if not any(pod.accepted for pod in calls):
            return Silences()
        return dataclasses.replace(self._known, pods=calls, path=pods[0].readiness.path)

    def call_due_pods(self, *, lacks_answers: bool, has_own_checks: bool) -> None:
        """Starts the calls, and waits for none.

        ``lacks_answers``: the canary should have completed some requests by now. ``has_own_checks``: the team judges
        the release too, perhaps by counters that include these calls.
        """
        now = _now()
        pods = _list_callable(self._canary)
        self._processes = {
            _key(pod): self._processes.get(_key(pod)) or _Process(Calls(pod.readiness.timeout)) for pod in pods
        }

        for pod in pods:
            process = self._processes[_key(pod)]
            activity = self._canary.find_activity(pod.name, now)
            is_doubtful = activity is Activity.UNKNOWN or lacks_answers or bool(process.calls.accepted)
            if activity is Activity.WORKS:
                self._note_answer(process)
                process.called_at = -math.inf
            elif is_doubtful and process.is_due(now, may_hurry=activity is Activity.UNKNOWN and not has_own_checks):
                process.called_at = now
                self._start(metered(self._call_canary, pod, process))

        has_called = any(process.called_at == now for process in self._processes.values())
        if has_called and (of_stable := _list_callable(self._stable)):
            self._stable_calls += 1
            self._start(metered(self._call_stable, of_stable[self._stable_calls % len(of_stable)]))

    def forget(self) -> None:
        """Drops each silence, because it can neither end nor be confirmed without further calls."""
        self._processes = {}

    async def stop(self) -> None:
        for task in self._tasks:
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)

    def _start(self, call: Coroutine[Any, Any, None]) -> None:
        task = asyncio.create_task(call, name="readiness of a pod")
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    async def _call_canary(self, pod: MeasuredPod, process: _Process) -> None:
        def note_accepted() -> None:
            process.calls = process.calls.accept(_now())

        began = _now()
        result = await self._client.call(pod.readiness.url, note_accepted)
        process.seconds = _now() - began if result is CallResult.ANSWERED else math.inf
        if result is CallResult.ANSWERED:
            self._note_answer(process)
        elif result is CallResult.REFUSED:
            process.calls = process.calls.refuse()

    async def _call_stable(self, pod: MeasuredPod) -> None:
        began = _now()
        if await self._client.call(pod.readiness.url, lambda: None) is CallResult.ANSWERED:
            self._known = self._known.note_stable_answer(began)

    def _note_answer(self, process: _Process) -> None:
        self._known = self._known.note_answer(process.calls, _now())
        process.calls = process.calls.answer()


def _list_callable(version: VersionReader) -> list[MeasuredPod]:
    pods = [pod for pod in version.ready if pod.readiness.url and not (pod.has_sidecar or pod.is_node_lost)]
    return pods[:_MAX_PODS]


def _key(pod: MeasuredPod) -> tuple[str, int]:
    return pod.name, pod.crashes


def _now() -> float:
    return asyncio.get_running_loop().time()
