"""Only the leader proves, and a missing Prometheus metric is not evidence of traffic."""

import asyncio
from dataclasses import dataclass, field
from types import SimpleNamespace
from typing import Any
from unittest.mock import AsyncMock

import pytest

from daemon.cluster.burst import AlertBurst
from daemon.model.canary import Canary, CanaryRef
from daemon.model.snapshot_parts import ZeroFacts
from daemon.rollback.policy.active_rollback import ActiveRollback, State
from daemon.rollback.reconcile_state import ReconcileState, ReconcileStates
from daemon.rollback.zero_proof import ProofTiming, ZeroProver
from tests.support.builders import samples
from tests.support.cluster.daemon_runner import eventually
from tests.support.simulation.network import in_virtual_time


@dataclass
class CanaryAtZero:
    """A rolled back canary, its Prometheus metrics, and a lease that can be lost during a query."""

    loses_lease: bool = False
    rate: float | None = 0.0
    missing: tuple[str, ...] = ()
    is_leading: bool = True
    counted: float | None = None
    """The requests that its pods count."""
    states: ReconcileStates = field(default_factory=ReconcileStates)
    enqueued: list[CanaryRef] = field(default_factory=list)
    queried: asyncio.Event = field(default_factory=asyncio.Event)

    def has_canary_metrics(self, _: Canary) -> bool:
        return True

    async def read_canary_rate(self, _: Canary) -> float | None:
        self.queried.set()
        await asyncio.sleep(0)
        self.is_leading = not self.loses_lease
        return self.rate

    async def read_missing_metrics(self) -> tuple[str, ...]:
        return self.missing

    async def read_propagation_time(self) -> None:
        return None

    async def read_last_request_time(self, *_: object) -> None:
        return None

    async def count_requests(self, *_: object) -> float | None:
        return self.counted

    def start_prover(self) -> tuple[ZeroProver, ReconcileState]:
        state = self.states.get_or_create(samples.REF)
        zero = ZeroFacts(since=samples.after(65))
        state.begin(ActiveRollback(samples.request(), State.HOLDING, is_recorded=True, zero=zero))
        canary = samples.canary()
        store: Any = SimpleNamespace(
            wait_for_updates=AsyncMock(),
            canary=lambda _: canary,
            routes=lambda _: [],
            own_routes=lambda _: [],
            services=lambda _: {},
            replaced_routes=lambda _: [],
            records=lambda _: (),
            workload=lambda _: None,
            routes_known=lambda _: True,
        )
        snapshots: Any = SimpleNamespace(build=lambda _ref, _state: None, route_statuses=lambda _: ())
        clock: Any = SimpleNamespace(now=lambda: samples.after(70))
        metrics: Any = self
        prover = ZeroProver(
            store=store,
            states=self.states,
            snapshots=snapshots,
            live=AsyncMock(),
            traffic_metrics=metrics,
            clock=clock,
            enqueue=self.enqueued.append,
            leader=self,
            timing=ProofTiming(0.0, 0.01, 0.01),
            count_requests=self.count_requests,
            burst=AlertBurst(),
        )
        prover.start(samples.REF)
        return prover, state


@pytest.mark.parametrize("loses_lease", [False, True])
@in_virtual_time
async def test_a_replica_that_loses_the_lease_during_a_query_writes_no_proof(loses_lease: bool) -> None:
    canary = CanaryAtZero(loses_lease)
    prover, state = canary.start_prover()
    async with asyncio.timeout(5):
        await canary.queried.wait()
        await asyncio.sleep(0.1)
    await prover.stop()
    assert (state.rollback.zero.proof is None, canary.enqueued == []) == (loses_lease, loses_lease)


@pytest.mark.parametrize(
    ("missing", "proved", "statement"),
    [((), False, "no data"), (("requests_total",), True, "unknown: the canary's request rate")],
    ids=["the metric exists", "no such metric"],
)
async def test_without_series_zero_is_proved_only_if_the_metric_does_not_exist(
    missing: tuple[str, ...], proved: bool, statement: str
) -> None:
    prover, state = CanaryAtZero(rate=None, missing=missing).start_prover()

    async def is_evaluated() -> bool:
        return state.rollback.zero.proof is not None or bool(state.rollback.zero.blocked_by)

    await eventually(is_evaluated)
    await prover.stop()
    assert (state.rollback.zero.proof is not None) is proved
    assert statement in (
        " ".join(state.rollback.zero.proof.statements) if state.rollback.zero.proof else state.rollback.zero.blocked_by
    )


@pytest.mark.parametrize(
    ("sources", "proved", "statement"),
    [
        ({"rate": 0.0, "counted": 3.0}, False, "the canary's pods still get requests: 3"),
        ({"rate": 2.0, "counted": 0.0}, False, "2 requests per second"),
        ({"rate": None, "counted": 0.0}, True, "the canary's pods have counted no request"),
        ({"rate": None, "missing": ("requests_total",)}, True, "only the routes were read"),
    ],
)
@in_virtual_time
async def test_the_proof_takes_the_strongest_evidence_and_names_it(sources, proved, statement):
    prover, state = CanaryAtZero(**sources).start_prover()
    await asyncio.sleep(1)
    await prover.stop()

    zero = state.rollback.zero
    assert (zero.proof is not None) is proved
    assert statement in (" ".join(zero.proof.statements) if zero.proof else zero.blocked_by)


@pytest.mark.parametrize("sources", [{"rate": None, "missing": ("requests_total",)}, {"rate": 0.0}])
@in_virtual_time
async def test_counted_requests_block_the_proof_until_the_pods_can_be_read_again(sources):
    canary = CanaryAtZero(counted=3.0, **sources)
    prover, state = canary.start_prover()
    await asyncio.sleep(1)

    canary.counted = None
    await asyncio.sleep(1)
    unread = state.rollback.zero
    canary.counted = 0.0
    await asyncio.sleep(1)
    await prover.stop()

    assert unread.proof is None
    assert unread.blocked_by == "the canary's pods still got requests when they could last be read"
    assert state.rollback.zero.proof is not None
