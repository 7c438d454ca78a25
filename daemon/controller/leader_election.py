"""Elects one replica as the leader by a ``Lease``, and runs the leader tasks while this replica holds it.

The leadership is valid for ``renew_deadline`` seconds, counted on the monotonic clock from the time before a renewal
was sent. The rest of ``duration`` is the time for running tasks to end, and for a request that was just sent.

Two things are impossible: to stop a request that was sent (so tasks call ``Leadership.check`` before each one), and to
observe a lease that was deleted before this process started.
"""

import asyncio
import math
from collections.abc import Callable, Coroutine

from daemon import protocols
from daemon.controller.lease import LeaderEvent, LeaseClaim, LeaseClient
from daemon.model import errors
from daemon.model.resources import LeaderElectionConfig

_STOP_FRACTION = 0.9
"""Part of the time between ``renew_deadline`` and ``duration`` in which the tasks must end."""

_MIN_STOP_FRACTION = 0.5
"""The tasks get this part of that time even if the process was suspended for longer."""


class NotLeadingError(errors.PullbackError):
    """This replica is not the leader, so it must not execute the next step."""


class WorkDoesNotEndError(errors.PullbackError):
    """The leader tasks were cancelled and did not end in time. The process must end before the lease expires."""


class Leadership:
    """Tells leader tasks whether this replica is still the leader."""

    def __init__(self, time: Callable[[], float], until: float) -> None:
        self._time = time
        self._until = until

    @property
    def until(self) -> float:
        """End without another renewal, as time of the event loop."""
        return self._until

    def is_valid(self) -> bool:
        """Compares the clock, so the answer is correct even directly after the process was suspended."""
        return self._time() < self._until

    def check(self) -> None:
        """Leader tasks call this directly before each write. Raises NotLeadingError."""
        if not self.is_valid():
            raise NotLeadingError("this replica does not hold the lease any more")

    def extend(self, until: float) -> None:
        """Called by the elector after a renewal."""
        self._until = until

    def end(self) -> None:
        """Called by the elector when the lease is lost."""
        self._until = -math.inf


class LeaderElector:
    """Runs the leader tasks while, and only while, this replica holds the lease."""

    def __init__(
        self,
        *,
        client: LeaseClient,
        identity: str,
        config: LeaderElectionConfig,
        report: Callable[[str, str], None],
        clock: protocols.Clock,
        random_source: protocols.Random,
    ) -> None:
        """``identity`` must be unique to this process. ``report`` is called with a ``LeaderEvent`` and its detail."""
        self._identity = identity
        self._config = config
        self._report = report
        self._claim = LeaseClaim(
            client=client, identity=identity, config=config, report=report, clock=clock, random_source=random_source
        )
        self._leadership: Leadership | None = None
        self._failures = 0

    @property
    def is_leading(self) -> bool:
        return self._leadership is not None and self._leadership.is_valid()

    @property
    def holder(self) -> str:
        """The holder in the latest observed lease. Empty if there is none."""
        return self._claim.holder

    @property
    def is_vacant(self) -> bool:
        """Whether no replica can be the leader, because the lease has expired or was released."""
        return not self.is_leading and self._claim.is_expired

    async def run(self, run_tasks: Callable[[Leadership], Coroutine[None, None, None]]) -> None:
        """Runs until cancelled, then releases the lease. Raises WorkDoesNotEndError."""
        try:
            while True:
                await self._lead(await self._acquire(), run_tasks)
        except WorkDoesNotEndError:
            raise  # without a release: the tasks could still write
        except BaseException:
            await self._claim.release()
            raise

    async def _acquire(self) -> float:
        """Returns the time before the write was sent that acquired the lease."""
        while True:
            sent_at = await self._claim.acquire_or_renew()
            if sent_at is not None and _now() < sent_at + self._config.renew_deadline:
                return sent_at
            await asyncio.sleep(self._claim.retry_delay())

    async def _lead(self, sent_at: float, run_tasks: Callable[[Leadership], Coroutine[None, None, None]]) -> None:
        loop = asyncio.get_running_loop()
        began = loop.time()
        self._leadership = Leadership(loop.time, sent_at + self._config.renew_deadline)
        self._report(LeaderEvent.ACQUIRED, self._identity)
        work = loop.create_task(run_tasks(self._leadership), name="leader tasks")
        try:
            problem = await self._renew_until_lost(self._leadership, work)
        finally:
            await self._stop_work(self._leadership, work)
            failure = _describe_failure(work)
            if failure:
                self._report(LeaderEvent.WORK_FAILED, failure)
        if problem:
            self._report(LeaderEvent.LOST, problem)
        elif not failure:
            self._report(LeaderEvent.WORK_FAILED, "the leader tasks ended without an error")
        if failure or not problem:
            await self._claim.release()
            await self._back_off(_now() - began)

    async def _renew_until_lost(self, leadership: Leadership, work: "asyncio.Task[None]") -> str:
        """Returns why the lease was lost. Empty if the work has ended first."""
        renew_at = leadership.until - self._config.renew_deadline + self._claim.retry_delay()
        while True:
            await asyncio.wait({work}, timeout=max(0.0, min(renew_at, leadership.until) - _now()))
            if not leadership.is_valid():
                return f"not renewed within {self._config.renew_deadline:g} s"
            if work.done():
                return ""
            sent_at = await self._claim.acquire_or_renew(leadership.until)
            if sent_at is not None:
                leadership.extend(sent_at + self._config.renew_deadline)
                renew_at = sent_at + self._claim.retry_delay()
            elif self._claim.is_held_by_other:
                leadership.end()
                return f"{self._claim.holder} holds the lease"
            else:
                renew_at = _now() + self._claim.retry_delay()

    async def _stop_work(self, leadership: Leadership, work: "asyncio.Task[None]") -> None:
        """Cancels the work and waits for its end while no other replica can lead, even if this method is cancelled."""
        reserve = self._config.duration - self._config.renew_deadline
        until = max(leadership.until + _STOP_FRACTION * reserve, _now() + _MIN_STOP_FRACTION * reserve)
        interrupted: asyncio.CancelledError | None = None
        work.cancel()
        while not work.done() and _now() < until:
            try:
                await asyncio.wait({work}, timeout=until - _now())
            except asyncio.CancelledError as error:
                interrupted = error
        leadership.end()
        if not work.done():
            raise WorkDoesNotEndError("the leader tasks did not end when they were cancelled") from interrupted
        if interrupted is not None:
            raise interrupted

    async def _back_off(self, led_for: float) -> None:
        """Keeps a replica whose leader tasks fail immediately from acquiring the lease again and again."""
        self._failures = 0 if led_for >= self._config.duration else self._failures + 1
        delay = min(self._config.retry * 2.0 ** min(self._failures, 30), self._config.duration)
        await asyncio.sleep(self._claim.add_jitter(delay))


def _describe_failure(work: "asyncio.Task[None]") -> str:
    """Empty if the work was cancelled, has ended, or has noticed itself that this replica is not the leader."""
    error = None if work.cancelled() else work.exception()
    return "" if error is None or isinstance(error, NotLeadingError) else repr(error)


def _now() -> float:
    return asyncio.get_running_loop().time()
