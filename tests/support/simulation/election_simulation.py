"""Simulates leader election: an API server with faults, inaccurate wall clocks, and virtual time."""

import asyncio
import dataclasses
import datetime
import random
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field

from daemon.cluster.leader.election import LeaderElector, Leadership
from daemon.model.resources import LeaderElectionConfig, LeaderElectionRecord
from daemon.util import errors
from tests.support.simulation.virtual_time import VirtualLoop, VirtualTime

EPOCH = datetime.datetime(2024, 5, 1, tzinfo=datetime.UTC)
ERRORS: dict[str, Callable[[], errors.ExternalError]] = {
    "refused": lambda: errors.Rejected("403"),
    "throttled": lambda: errors.RateLimited("429", 1.0),
    "unreachable": lambda: errors.Unavailable("503"),
}

Work = Callable[[Leadership], Awaitable[None]]


@dataclass(slots=True)
class RequestPlan:
    """What happens with one request. It takes effect after ``delay``, and the response needs ``response_delay`` more.

    ``fault`` is empty, a key of ERRORS (no effect), "hang" (no effect and no response), "lost" (effect, but an error as
    the response) or "unanswered" (effect, but no response).
    """

    fault: str = ""
    delay: float = 0.01
    response_delay: float = 0.01


class Server:
    """An API server with one lease."""

    def __init__(self, time: VirtualTime) -> None:
        self.time = time
        self.lease: LeaderElectionRecord | None = None
        self.writes: list[tuple[float, LeaderElectionRecord]] = []
        self._version = 100

    def put(self, lease: LeaderElectionRecord) -> LeaderElectionRecord:
        self._version += 1
        self.lease = dataclasses.replace(lease, resource_version=str(self._version))
        self.writes.append((self.time.now, self.lease))
        return self.lease

    def read(self) -> LeaderElectionRecord:
        if self.lease is None:
            raise errors.NotFound("no lease")
        return self.lease

    def create(self, lease: LeaderElectionRecord) -> LeaderElectionRecord:
        if self.lease is not None:
            raise errors.AlreadyExists("taken")
        return self.put(lease)

    def replace(self, lease: LeaderElectionRecord) -> LeaderElectionRecord:
        if self.read().resource_version != lease.resource_version:
            raise errors.Conflict("stale")
        if lease == self.lease:
            return lease  # an API server does not write an unchanged object
        return self.put(lease)


def no_fault(_verb: str) -> RequestPlan:
    """Return a plan without a fault."""
    return RequestPlan()


@dataclass
class SimulatedLeaseClient:
    """The ``LeaseClient`` of one replica."""

    server: Server
    loop: VirtualLoop
    plan: Callable[[str], RequestPlan] = no_fault
    requests: list[tuple[float, str]] = field(default_factory=list)

    async def read(self) -> LeaderElectionRecord:
        return await self._request("read", self.server.read)

    async def create(self, lease: LeaderElectionRecord) -> LeaderElectionRecord:
        return await self._request("create", lambda: self.server.create(lease))

    async def replace(self, lease: LeaderElectionRecord) -> LeaderElectionRecord:
        return await self._request("replace", lambda: self.server.replace(lease))

    async def _request(self, verb: str, effect: Callable[[], LeaderElectionRecord]) -> LeaderElectionRecord:
        plan = self.plan(verb)
        time, response = self.server.time, self.loop.create_future()
        self.requests.append((time.now, verb))

        def deliver(result: LeaderElectionRecord | BaseException) -> None:
            # A suspended loop handles this after it resumes.
            self.loop.call_soon(_set_response, response, result)

        def arrive() -> None:
            result: LeaderElectionRecord | BaseException
            try:
                result = effect()
            except errors.ExternalError as error:
                result = error
            if plan.fault == "lost":
                result = errors.Unavailable("500 after the write")
            if plan.fault != "unanswered":
                time.at(time.now + plan.response_delay, lambda: deliver(result))

        if plan.fault in ERRORS:
            time.at(time.now + plan.delay, lambda: deliver(ERRORS[plan.fault]()))
        elif plan.fault != "hang":
            time.at(time.now + plan.delay, arrive)
        seen: LeaderElectionRecord = await response
        return seen


def _set_response(response: asyncio.Future[LeaderElectionRecord], result: LeaderElectionRecord | BaseException) -> None:
    if response.done():
        return
    if isinstance(result, BaseException):
        response.set_exception(result)
    else:
        response.set_result(result)


@dataclass
class WallClock:
    """A ``Clock`` with an offset in seconds, or a frozen one."""

    time: VirtualTime
    offset: float = 0.0
    frozen: bool = False

    def now(self) -> datetime.datetime:
        if self.frozen:
            return EPOCH
        return EPOCH + datetime.timedelta(seconds=self.time.now + self.offset)


@dataclass
class SeededRandom:
    """A ``Random`` with a seed."""

    source: random.Random

    def between(self, low: float, high: float) -> float:
        return self.source.uniform(low, high)


@dataclass
class Replica:
    """One replica with its event loop, clock, lease client and elector, and a record of its events."""

    name: str
    loop: VirtualLoop
    client: SimulatedLeaseClient
    clock: WallClock
    work: Work | None = None
    events: list[tuple[float, str, str]] = field(default_factory=list)
    leaderships: list[Leadership] = field(default_factory=list)
    work_times: list[float] = field(default_factory=list)
    began: list[float] = field(default_factory=list)
    ended: list[float] = field(default_factory=list)
    elector: LeaderElector = field(init=False)
    task: asyncio.Task[None] = field(init=False)

    def details_of(self, event: str) -> list[str]:
        return [detail for _, name, detail in self.events if name == event]

    def holds(self) -> bool:
        return any(leadership.is_valid() for leadership in self.leaderships)

    async def lead(self, leadership: Leadership) -> None:
        self.leaderships.append(leadership)
        self.began.append(self.loop.time())
        try:
            if self.work is not None:
                return await self.work(leadership)
            while True:
                leadership.check()
                self.work_times.append(self.loop.time())
                await asyncio.sleep(0.1)
        finally:
            self.ended.append(self.loop.time())


class ElectionSimulation:
    """One lease and several replicas. The end of the ``with`` block stops all replicas."""

    def __init__(self, seed: int = 1, config: LeaderElectionConfig | None = None) -> None:
        self.time = VirtualTime()
        self.server = Server(self.time)
        self.replicas: list[Replica] = []
        self._seed = seed
        self._terms = config or LeaderElectionConfig()

    def add(self, name: str, work: Work | None = None, config: LeaderElectionConfig | None = None) -> Replica:
        loop = self.time.loop()
        replica = Replica(name, loop, SimulatedLeaseClient(self.server, loop), WallClock(self.time), work)

        def report(event: str, detail: str) -> None:
            replica.events.append((loop.time(), str(event), detail))

        replica.elector = LeaderElector(
            client=replica.client,
            identity=name,
            config=config or self._terms,
            report=report,
            clock=replica.clock,
            random_source=SeededRandom(random.Random(f"{self._seed} {name}")),
        )
        replica.task = loop.start(replica.elector.run(replica.lead))
        self.replicas.append(replica)
        return replica

    def run(self, seconds: float) -> None:
        self.time.run(seconds)

    @property
    def now(self) -> float:
        return self.time.now

    @property
    def leaders(self) -> list[str]:
        return [replica.name for replica in self.replicas if replica.elector.is_leading]

    def stop(self, replica: Replica) -> None:
        """Cancel the elector, as after SIGTERM."""
        replica.loop.call_soon(replica.task.cancel)

    def __enter__(self) -> ElectionSimulation:
        return self

    def __exit__(self, *_: object) -> None:
        self.time.after_each_step = lambda: None
        for replica in self.replicas:
            replica.loop.resume()
            replica.client.plan = no_fault
            self.stop(replica)
        self.time.run(60)
        assert all(replica.task.done() for replica in self.replicas)
        assert [problem for replica in self.replicas for problem in replica.loop.unhandled] == []
