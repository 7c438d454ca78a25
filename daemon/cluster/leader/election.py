"""Elects one replica as the leader by a ``Lease``, and runs the leader tasks while this replica holds it.

No replica compares wall clocks. A holder counts from the monotonic time before its write was sent. A candidate waits
for the complete duration of the lease, on its own monotonic clock, after it has *observed* a version of the lease. It
then replaces exactly this version, so the write fails if the holder has renewed the lease in the meantime.

The leadership is valid for ``renew_deadline`` seconds, counted on the monotonic clock from the time before a renewal
was sent. The rest of ``duration`` is the time for running tasks to end, and for a request that was just sent.

Two things are impossible: to stop a request that was sent (so tasks call ``Leadership.check`` before each one), and to
observe a lease that was deleted before this process started.
"""

import asyncio
import contextlib
import dataclasses
import datetime
import enum
import math
from collections.abc import Awaitable, Callable, Coroutine

from daemon.cluster.leader.protocols import LeaseClient
from daemon.model.resources import LeaderElectionConfig, LeaderElectionRecord
from daemon.util import errors, system

# -- the lease


_MIN_JITTER_FRACTION = 0.8
"""A delay with jitter is at least this part of the delay, and at most all of it."""

_MAX_TRANSITIONS = 2**31 - 1
"""Largest value that the API server accepts for ``leaseTransitions``."""


class LeaderEvent(enum.StrEnum):
    """What the elector reports."""

    ACQUIRED = "acquired"
    LOST = "lost"
    RELEASED = "released"
    TAKEOVER = "takeover"
    """Another replica holds the lease now."""
    FAILING = "failing"
    """A request for the lease has failed. This is reported once for each type of error until a request succeeds."""
    WORK_FAILED = "work-failed"


class LeaseClaim:
    """The latest observed version of the lease, and whether this replica may write it."""

    def __init__(
        self,
        *,
        client: LeaseClient,
        identity: str,
        config: LeaderElectionConfig,
        report: Callable[[str, str], None],
        clock: system.Clock,
        random_source: system.Random,
    ) -> None:
        self._client = client
        self._identity = identity
        self._config = config
        self._report = report
        self._clock = clock
        self._random_source = random_source
        self._lease: LeaderElectionRecord | None = None
        self._holder: str | None = None
        """The holder in the latest observation. ``None`` until a lease was observed."""
        self._observed_at = 0.0
        self._held_for = 0.0
        """Seconds after ``_observed_at`` that belong to the holder."""
        self._is_uncertain = False
        """A write got no answer, so it is unknown whether it has changed the lease."""
        self._reported_errors: set[type[BaseException]] = set()
        self._retry_after = 0.0

    @property
    def holder(self) -> str:
        """The replica that holds the lease. Empty if the lease has no holder, or if no lease was observed."""
        return self._holder or ""

    @property
    def is_held_by_other(self) -> bool:
        return self.holder not in {"", self._identity}

    @property
    def is_expired(self) -> bool:
        """Whether no replica can be the leader: the time of the last known holder is over."""
        return self._is_available()

    async def acquire_or_renew(self, until: float = math.inf) -> float | None:
        """Tries once to acquire or renew the lease, at most until the time ``until`` of the event loop. Reports errors.

        Returns the time before the successful write was sent. ``None`` if this replica does not hold the lease, or if
        that is unknown.
        """
        self._retry_after = 0.0
        try:
            sent_at = await self._acquire_or_renew(until)
        except errors.ExternalError as error:
            self._record_error(error)
            return None
        self._reported_errors.clear()
        return sent_at

    async def release(self) -> None:
        """Tries for ``retry`` seconds to release the lease. If that fails, the lease expires."""
        try:
            released = await asyncio.wait_for(self._release(), self._config.retry)
        except (errors.ExternalError, TimeoutError) as error:
            self._is_uncertain = True
            self._record_error(error)
            return
        if released:
            self._report(LeaderEvent.RELEASED, self._identity)

    def retry_delay(self) -> float:
        """Seconds until the next request."""
        return max(self.add_jitter(self._config.retry), self._retry_after)

    def add_jitter(self, seconds: float) -> float:
        return self._random_source.between(_MIN_JITTER_FRACTION * seconds, seconds)

    async def _acquire_or_renew(self, until: float) -> float | None:
        for _ in range(2):  # after a conflict, once more without a delay
            is_holder = not self._is_uncertain and self._lease is not None and self._lease.holder == self._identity
            lease = self._lease if is_holder else await self._read(until)
            if not self._is_available():
                return None
            with contextlib.suppress(errors.Conflict, errors.AlreadyExists, errors.NotFound):
                return await self._write(lease, until)
        return None

    def _is_available(self) -> bool:
        """Whether this replica may write the lease."""
        return _now() - self._observed_at >= self._held_for

    async def _read(self, until: float) -> LeaderElectionRecord | None:
        try:
            self._observe(await self._request(self._client.read(), until))
        except errors.NotFound:
            self._observe(None)
        return self._lease

    async def _write(self, lease: LeaderElectionRecord | None, until: float) -> float:
        now = self._clock.now()
        if lease is not None and lease.renewed_at == now:
            # A write without a change creates no new version, so candidates would not observe the renewal.
            now += datetime.timedelta(microseconds=1)
        is_renewal = lease is not None and lease.holder == self._identity
        new = LeaderElectionRecord(
            holder=self._identity,
            duration_seconds=self._config.lease_duration_seconds,
            transitions=0 if lease is None else min(lease.transitions + (not is_renewal), _MAX_TRANSITIONS),
            acquired_at=lease.acquired_at if lease is not None and is_renewal else now,
            renewed_at=now,
            resource_version="" if lease is None else lease.resource_version,
        )

        self._is_uncertain = True
        sent_at = _now()
        request = self._client.create(new) if lease is None else self._client.replace(new)
        self._observe(await self._request(request, until))
        return sent_at

    async def _request[Answer](self, request: Awaitable[Answer], until: float) -> Answer:
        """Limits a request to half of ``renew_deadline``, so that there is time for a second one."""
        try:
            async with asyncio.timeout_at(min(until, _now() + self._config.renew_deadline / 2)):
                return await request
        except TimeoutError as error:
            raise errors.Unavailable("lease: no answer in time") from error

    def _observe(self, lease: LeaderElectionRecord | None) -> None:
        version = "" if lease is None else lease.resource_version
        if version != ("" if self._lease is None else self._lease.resource_version):
            self._observed_at = _now()
        if lease is not None:
            # Deleting a lease does not stop its holder, so without a lease the last known duration stays valid.
            is_available = lease.holder in {"", self._identity}
            self._held_for = (
                0.0 if is_available else float(lease.duration_seconds or self._config.lease_duration_seconds)
            )
        self._lease = lease
        self._is_uncertain = False
        before = self._holder
        if lease is not None or before is not None:
            self._holder = "" if lease is None else lease.holder
        if self.is_held_by_other and before not in {None, self._holder}:
            self._report(LeaderEvent.TAKEOVER, self.holder)

    async def _release(self) -> bool:
        while self._is_uncertain or self.holder == self._identity:
            lease = await self._read(math.inf) if self._is_uncertain else self._lease
            if lease is None or lease.holder != self._identity:
                return False
            released = dataclasses.replace(lease, holder="", duration_seconds=1, renewed_at=self._clock.now())
            self._is_uncertain = True
            with contextlib.suppress(errors.Conflict, errors.NotFound):
                self._observe(await self._client.replace(released))
                return True
        return False

    def _record_error(self, error: BaseException) -> None:
        if isinstance(error, errors.RateLimited):
            self._retry_after = min(error.retry_after, self._config.renew_deadline / 2)
        if type(error) not in self._reported_errors:
            self._reported_errors.add(type(error))
            self._report(LeaderEvent.FAILING, str(error) or "no answer in time")


# -- the leadership


_STOP_FRACTION = 0.9
"""Part of the time between ``renew_deadline`` and ``duration`` in which the tasks must end."""

_MIN_STOP_FRACTION = 0.5
"""The least part of the time between ``renew_deadline`` and ``duration`` that the tasks get to end, even if the process
was suspended for longer."""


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
        """When the leadership ends without another renewal, as time of the event loop."""
        return self._until

    def is_valid(self) -> bool:
        """Whether this replica still leads. It compares the clock, so the answer is correct even directly after the
        process was suspended."""
        return self._time() < self._until

    def check(self) -> None:
        """Raises NotLeadingError unless this replica still leads. Leader tasks call this directly before each write."""
        if not self.is_valid():
            raise NotLeadingError("this replica does not hold the lease any more")

    def extend(self, until: float) -> None:
        """Moves the end of the leadership to ``until``. The elector calls this after a renewal."""
        self._until = until

    def end(self) -> None:
        """Ends the leadership at once. The elector calls this when the lease is lost."""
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
        clock: system.Clock,
        random_source: system.Random,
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
        """Takes part in the election until cancelled, then releases the lease. Raises WorkDoesNotEndError."""
        try:
            while True:
                await self._lead(await self._acquire(), run_tasks)
        except WorkDoesNotEndError:
            raise  # without a release: the tasks could still write
        except BaseException:
            await self._claim.release()
            raise

    async def _acquire(self) -> float:
        """Waits until this replica holds the lease. Returns the time before the write was sent that acquired it."""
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

    async def _renew_until_lost(self, leadership: Leadership, work: asyncio.Task[None]) -> str:
        """Keeps renewing the lease. Returns why it was lost, or an empty text if the work has ended first."""
        renew_at = leadership.until - self._config.renew_deadline + self._claim.retry_delay()
        while True:
            await asyncio.wait({work}, timeout=max(0.0, min(renew_at, leadership.until) - _now()))
            if not leadership.is_valid():
                return f"not renewed within {self._config.renew_deadline:g} s"
            if work.done():
                return ""

            sent_at = await self._claim.acquire_or_renew(leadership.until)
            # An expired leadership stays expired: tasks have given up, and only the next one starts them again.
            if sent_at is not None and leadership.is_valid():
                leadership.extend(sent_at + self._config.renew_deadline)
                renew_at = sent_at + self._claim.retry_delay()
            elif self._claim.is_held_by_other:
                leadership.end()
                return f"{self._claim.holder} holds the lease"
            else:
                renew_at = _now() + self._claim.retry_delay()

    async def _stop_work(self, leadership: Leadership, work: asyncio.Task[None]) -> None:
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


def _describe_failure(work: asyncio.Task[None]) -> str:
    """The error with which the work has failed. Empty if the work was cancelled, has ended, or has noticed itself that
    this replica is not the leader."""
    error = None if work.cancelled() else work.exception()
    return "" if error is None or isinstance(error, NotLeadingError) else repr(error)


def _now() -> float:
    return asyncio.get_running_loop().time()
