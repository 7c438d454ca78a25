"""Runs the checks of gates in the background and remembers their results, so that no gate waits for a slow check.

Results are kept in memory. After a restart, checks run again unless a ``CanaryRevision`` shows that they have passed.
"""

import asyncio
import contextlib
import dataclasses
import datetime
import itertools
from collections import OrderedDict
from collections.abc import AsyncIterator, Mapping, Sequence

from daemon.model import protocols
from daemon.model.canary import CanaryRef
from daemon.model.gate import CheckResult, CheckState, CheckStatus, CheckTarget, WebhookType
from daemon.release.gates.protocols import Check
from daemon.util import errors, system
from daemon.util.concurrency.turns import Turns
from daemon.util.parsing.formats import describe_duration

_CONCURRENCY = 32
"""How many checks can run at the same time, for all canaries."""
_MAX_OF_NAMESPACE = _CONCURRENCY // 4
"""How many checks can run at the same time for the canaries of one namespace. The users of a namespace decide how long
its Services and registries take to answer."""
_LONG_CHECK_SECONDS = 90.0
"""A check with a longer timeout than this mostly waits, so it does not count for ``_CONCURRENCY``."""
_MAX_LATE_RESULT_AGE = 600.0
"""Seconds for which a result that came after its webhook was answered is kept for the next webhook."""
_MAX_RESULTS = 100_000
"""How many results the runner remembers. The oldest are removed first."""

type Key = tuple[CanaryRef, str, str]
"""Identifies a result by canary, check and scope. The scope is the pod template and the attempt, and for a success
criterion also the gate and the weight."""


@dataclasses.dataclass(slots=True)
class _Entry:
    """The latest result of a check, and its current run."""

    result: CheckResult | None = None
    at: datetime.datetime | None = None
    ended: float = 0.0
    """Time of the event loop at which the last run ended."""
    pause: float = 0.0
    """Seconds for which the checked system asked to receive no more requests."""
    began: datetime.datetime | None = None
    task: asyncio.Task[None] | None = None
    missed: bool = False
    """Whether a webhook was answered without the result of the current run."""
    late: bool = False
    """Whether the result came after its webhook was answered, and no webhook has used it yet."""
    failing_since: float | None = None
    """Time of the event loop of the first failure after the last success."""

    def count_once(self, result: CheckResult, now: float) -> CheckResult:
        """Returns the result as it counts: a failure within the window of the first failure becomes undecided.

        One burst of errors fails every run whose window contains it. Only the first of them counts as failed.
        """
        if result.state is CheckState.PASSED:
            self.failing_since = None
        elif result.state is CheckState.FAILED:
            if self.failing_since is None:
                self.failing_since = now
            elif now - self.failing_since < result.window:
                note = f"counts again if it lasts longer than {describe_duration(result.window)}"
                return CheckResult(CheckState.UNDECIDED, f"{result.detail}; {note}")
        return result


@dataclasses.dataclass(frozen=True, slots=True)
class CheckTiming:
    """Seconds until a check runs again: ``retry`` for acceptance that has not passed, ``recheck`` for a criterion."""

    retry: float = 20.0
    recheck: float = 5.0


class CheckRunner:
    """Runs checks in the background, and remembers their results. It never runs a check twice at the same time."""

    def __init__(
        self,
        *,
        checks: Mapping[str, Check],
        clock: system.Clock,
        observer: protocols.Observer,
        timing: CheckTiming,
    ) -> None:
        self._checks = checks
        self._clock = clock
        self._observer = observer
        self._timing = timing
        self._entries: OrderedDict[Key, _Entry] = OrderedDict()
        self._slots = asyncio.Semaphore(_CONCURRENCY)
        self._slots_by_namespace = Turns(_MAX_OF_NAMESPACE)

    async def run(
        self,
        gate: str,
        names: Sequence[str],
        target: CheckTarget,
        *,
        timeout: float,
        passed: Mapping[str, CheckResult],
        max_age: float | None = None,
    ) -> tuple[CheckStatus, ...]:
        """Starts the checks that are due, waits up to ``timeout`` seconds, and returns all known results.

        ``passed`` contains the checks that have passed for this revision according to its record.

        ``max_age``: an older result of a success criterion counts as unknown. A result that came too late for the
        previous call counts in this one. Otherwise a check that is slower than every timeout would never have a result.
        """
        running = []
        for name in names:
            entry = self._get_entry(gate, name, target)
            self._restore_passed(entry, name, passed)
            if entry.task is None and self._is_due(entry, self._checks[name]):
                self._start(gate, name, target, entry)
            if entry.task is not None:
                running.append(entry.task)
        if running:
            await asyncio.wait(running, timeout=timeout)
        return tuple(self._use_result(name, self._get_entry(gate, name, target), max_age) for name in names)

    def _use_result(self, name: str, entry: _Entry, max_age: float | None) -> CheckStatus:
        status = self._status(name, entry)
        was_late = entry.late
        entry.late = False
        entry.missed = entry.task is not None
        if max_age is None or status.finished_at is None or self._checks[name].once:
            return status
        if was_late:
            max_age = max(max_age, _MAX_LATE_RESULT_AGE)
        too_old = (self._clock.now() - status.finished_at).total_seconds() > max_age
        return dataclasses.replace(status, result=None) if too_old else status

    def start_load(self, gate: str, name: str, target: CheckTarget) -> CheckStatus:
        """Starts a load test once for each weight, and returns its known result."""
        entry = self._get_or_create(
            (target.canary.ref, name, f"{target.template_hash} {target.attempt} load {target.weight:g}")
        )
        undecided = entry.result is not None and entry.result.state is CheckState.UNDECIDED
        rested = asyncio.get_running_loop().time() - entry.ended >= max(self._timing.retry, entry.pause)
        if entry.task is None and (entry.result is None or (undecided and rested)):
            self._start(gate, name, target, entry)
        return self._status(name, entry)

    def known_results(self, gate: str, names: Sequence[str], target: CheckTarget) -> tuple[CheckStatus, ...]:
        """The results that the runner already has for these checks. Runs no check."""
        return tuple(self._status(name, self._get_entry(gate, name, target)) for name in names)

    async def stop(self) -> None:
        tasks = [entry.task for entry in self._entries.values() if entry.task is not None]
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)

    # -- results

    def _get_entry(self, gate: str, name: str, target: CheckTarget) -> _Entry:
        scope = f"{target.template_hash} {target.attempt}"
        if not self._checks[name].once:
            scope += f" {gate} {target.weight:g}"
        return self._get_or_create((target.canary.ref, name, scope))

    def _get_or_create(self, key: Key) -> _Entry:
        entry = self._entries.get(key)
        if entry is None:
            entry = self._entries[key] = _Entry()
            self._remove_oldest()
        else:
            self._entries.move_to_end(key)
        return entry

    def _remove_oldest(self) -> None:
        while len(self._entries) > _MAX_RESULTS:
            oldest = itertools.islice(self._entries, _CONCURRENCY)
            key = next((one for one in oldest if self._entries[one].task is None), None)
            if key is None:
                return
            del self._entries[key]

    def _restore_passed(self, entry: _Entry, name: str, passed: Mapping[str, CheckResult]) -> None:
        if entry.result is None and entry.task is None and self._checks[name].once and name in passed:
            entry.result = passed[name]
            entry.at = self._clock.now()

    @staticmethod
    def _status(name: str, entry: _Entry) -> CheckStatus:
        return CheckStatus(name, entry.result, entry.at, entry.began)

    # -- one run

    def _is_due(self, entry: _Entry, check: Check) -> bool:
        if entry.result is None:
            return True
        if check.once and entry.result.state is CheckState.PASSED:
            return False
        pause = self._timing.retry if check.once else self._timing.recheck
        return asyncio.get_running_loop().time() - entry.ended >= max(pause, entry.pause)

    def _start(self, gate: str, name: str, target: CheckTarget, entry: _Entry) -> None:
        entry.began = self._clock.now()
        run = self._run(gate, name, target, entry)
        entry.task = asyncio.get_running_loop().create_task(run, name=f"check {name} {target.canary.ref}")

    async def _run(self, gate: str, name: str, target: CheckTarget, entry: _Entry) -> None:
        try:
            async with self._slot(name, target):
                result, entry.pause = await self._run_check(name, target)
            if gate in {WebhookType.PRE_ROLLOUT, WebhookType.ROLLOUT}:  # their failures add up to a rollback
                result = entry.count_once(result, asyncio.get_running_loop().time())
            entry.result = result
            entry.at = self._clock.now()
            entry.late = entry.missed
        finally:
            entry.ended = asyncio.get_running_loop().time()
            entry.task = None
            entry.began = None
            entry.missed = False
        self._observer.check_finished(gate, target, self._status(name, entry))

    @contextlib.asynccontextmanager
    async def _slot(self, name: str, target: CheckTarget) -> AsyncIterator[None]:
        if self._checks[name].timeout > _LONG_CHECK_SECONDS:
            yield
            return
        async with self._slots_by_namespace[target.canary.ref.namespace], self._slots:
            yield

    async def _run_check(self, name: str, target: CheckTarget) -> tuple[CheckResult, float]:
        """Returns the result, and the seconds until the checked system accepts the next request."""
        check = self._checks[name]
        try:
            async with asyncio.timeout(check.timeout):
                return await check.run(target), 0.0
        except errors.RateLimited as error:
            pause = f"asked for a pause of {describe_duration(error.retry_after)}"
            return CheckResult(CheckState.UNDECIDED, f"no result: {error}; {pause}"), error.retry_after
        except errors.ExternalError as error:
            problem = str(error)
        except TimeoutError:
            problem = f"no answer within {check.timeout:g} s"
        except Exception as error:  # noqa: BLE001 - reported, and the gate stays closed: other checks go on
            self._observer.reconcile_failed(target.canary.ref, error)
            problem = f"{type(error).__name__} in the check itself"
        return CheckResult(CheckState.UNDECIDED, f"no result: {problem}"), 0.0
