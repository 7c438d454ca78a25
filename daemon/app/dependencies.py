"""The nondeterministic dependencies of the daemon, such as time and random numbers. A simulation replaces them.

Sleeps and timeouts use the event loop, which the simulation also replaces.
"""

import dataclasses
import datetime
import random
import socket
import time
import uuid

from daemon.util import system


class SystemClock:
    """The wall clock of this computer. Implements ``system.Clock``."""

    def now(self) -> datetime.datetime:
        return datetime.datetime.now(datetime.UTC)


class SystemRandom:
    """Random numbers from Python's generator. Implements ``system.Random``."""

    def between(self, low: float, high: float) -> float:
        return random.uniform(low, high)  # noqa: S311 - jitter, not a secret


def _build_identity() -> str:
    """The name of the pod, and a suffix that distinguishes this process from earlier ones of the same container."""
    return f"{socket.gethostname()}_{uuid.uuid4().hex[:8]}"


@dataclasses.dataclass(frozen=True, slots=True)
class Dependencies:
    """The clock, the random numbers and the identity of a replica. The defaults are those of the system."""

    clock: system.Clock = dataclasses.field(default_factory=SystemClock)
    random_source: system.Random = dataclasses.field(default_factory=SystemRandom)
    identity: str = dataclasses.field(default_factory=_build_identity)
    """The name of this replica in the Lease."""


def cpu_time() -> float:
    """The CPU time that the calling thread has used, in seconds."""
    return time.thread_time()
