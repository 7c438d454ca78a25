"""The rules of leader election, each with a test in virtual time."""

import asyncio
import dataclasses
import itertools
import math

import pytest

from daemon.cluster.leader.election import Leadership, NotLeadingError, WorkDoesNotEndError
from daemon.model.resources import LeaderElectionConfig, LeaderElectionRecord
from daemon.util import errors
from tests.support.simulation.election_simulation import EPOCH, ElectionSimulation, Replica, RequestPlan, no_fault


def lease_of(holder: str, *, seconds: int = 15, transitions: int = 4) -> LeaderElectionRecord:
    return LeaderElectionRecord(holder, seconds, transitions, EPOCH, EPOCH, "")


def set_fault(replica: Replica, fault: str = "hang", *verbs: str) -> None:
    replica.client.plan = lambda verb: RequestPlan(fault if not verbs or verb in verbs else "")


def clear_fault(replica: Replica) -> None:
    replica.client.plan = no_fault


def is_vacant(simulation: ElectionSimulation, replica: Replica) -> bool:
    seen: list[bool] = []
    replica.loop.call_soon(lambda: seen.append(replica.elector.is_vacant))
    simulation.run(0.001)
    return seen[0]


def lease(simulation: ElectionSimulation) -> LeaderElectionRecord:
    assert simulation.server.lease is not None
    return simulation.server.lease


@pytest.mark.parametrize(
    "config",
    [(10, 10, 2), (15, 2, 2), (15, 10, 0), (15, 10, -1), (5, 10, 2), (math.inf, 10, 2), (math.nan, 1, 0.5)],
)
def test_invalid_configuration_is_rejected(config: tuple[float, float, float]) -> None:
    with pytest.raises(ValueError, match="duration > renew_deadline > retry"):
        LeaderElectionConfig(*config)


@pytest.mark.parametrize(("duration", "written"), [(15.0, 15), (14.2, 15), (0.4, 1), (1.0, 1)])
def test_the_written_duration_is_rounded_up_to_whole_seconds(duration: float, written: int) -> None:
    with ElectionSimulation(config=LeaderElectionConfig(duration, duration * 0.6, duration * 0.1)) as simulation:
        simulation.add("a")
        simulation.run(1)

        assert lease(simulation).duration_seconds == written


def test_a_missing_lease_is_created() -> None:
    with ElectionSimulation() as simulation:
        a = simulation.add("a")
        simulation.run(1)

        assert (lease(simulation).holder, lease(simulation).transitions) == ("a", 0)
        assert simulation.leaders == ["a"]
        assert a.elector.holder == "a"
        assert a.details_of("acquired") == ["a"]


def test_if_two_replicas_create_the_lease_one_leads_and_the_other_reads_it() -> None:
    with ElectionSimulation() as simulation:
        a, b = simulation.add("a"), simulation.add("b")
        simulation.run(1)

        assert simulation.leaders == ["a"]
        assert [verb for _, verb in b.client.requests] == ["read", "create", "read"]
        assert (a.elector.holder, b.elector.holder) == ("a", "a")
        assert b.details_of("failing") == []


def test_a_renewal_replaces_the_known_version_and_keeps_acquire_time_and_transitions() -> None:
    with ElectionSimulation() as simulation:
        simulation.add("a")
        simulation.run(1)
        first = lease(simulation)
        simulation.run(60)

        assert 30 <= len(simulation.server.writes) <= 40
        assert (lease(simulation).acquired_at, lease(simulation).transitions) == (first.acquired_at, 0)
        assert lease(simulation).renewed_at != first.renewed_at
        assert [verb for _, verb in simulation.replicas[0].client.requests].count("read") == 1
        assert len(simulation.replicas[0].began) == 1


def test_renewals_have_jitter_and_never_come_later_than_the_retry_period() -> None:
    with ElectionSimulation() as simulation:
        simulation.add("a")
        simulation.run(60)
        sent = [when for when, verb in simulation.replicas[0].client.requests if verb == "replace"]
        gaps = [later - earlier for earlier, later in itertools.pairwise(sent)]

        assert 1.6 - 1e-6 <= min(gaps) < max(gaps) <= 2.0 + 1e-6
        assert len({round(gap, 3) for gap in gaps}) > len(gaps) / 2


def test_a_released_lease_is_acquired_immediately() -> None:
    with ElectionSimulation() as simulation:
        simulation.server.put(lease_of("", transitions=7))
        simulation.add("a")
        simulation.run(0.1)

        assert simulation.leaders == ["a"]
        assert lease(simulation).transitions == 8


@pytest.mark.parametrize("promised", [3, 15, 40])
def test_a_candidate_waits_for_the_complete_duration_after_it_has_observed_the_lease(promised: int) -> None:
    with ElectionSimulation() as simulation:
        simulation.server.put(lease_of("gone", seconds=promised))
        simulation.run(500)  # the lease is old, but the new replica has not observed it yet
        a = simulation.add("a")
        began = simulation.now
        simulation.run(promised - 0.01)
        assert simulation.leaders == []
        assert a.elector.holder == "gone"

        simulation.run(2.2)
        assert simulation.leaders == ["a"]
        assert simulation.server.writes[-1][0] - began >= promised


def test_for_a_lease_without_a_duration_the_own_configuration_counts() -> None:
    with ElectionSimulation() as simulation:
        simulation.server.put(lease_of("gone", seconds=0))
        simulation.add("a")
        simulation.run(14.9)
        assert simulation.leaders == []
        simulation.run(2.2)
        assert simulation.leaders == ["a"]


def test_each_new_version_of_the_lease_restarts_the_wait() -> None:
    with ElectionSimulation() as simulation:
        simulation.server.put(lease_of("other"))
        a = simulation.add("a")
        for _ in range(5):
            simulation.run(14)
            simulation.server.put(lease(simulation))  # a new version with the same content: a renewal
        simulation.run(14.9)

        assert simulation.leaders == []
        assert a.began == []


@pytest.mark.parametrize("off", [-86_400.0, 86_400.0])
def test_wall_clocks_are_never_compared(off: float) -> None:
    with ElectionSimulation() as simulation:
        a, b = simulation.add("a"), simulation.add("b")
        simulation.run(5)
        a.clock.offset = off
        simulation.run(60)
        b.clock.offset = -off
        simulation.run(60)

        assert simulation.leaders == ["a"]
        assert (len(a.began), b.began) == (1, [])


def test_a_wall_clock_that_does_not_advance_has_no_effect() -> None:
    with ElectionSimulation() as simulation:
        a, b = simulation.add("a"), simulation.add("b")
        a.clock.frozen = b.clock.frozen = True
        simulation.run(60)

        assert simulation.leaders == ["a"]
        assert (len(a.began), b.began) == (1, [])
        assert len(simulation.server.writes) > 20  # each renewal creates a new version


def test_transitions_count_only_changes_of_the_holder() -> None:
    with ElectionSimulation() as simulation:
        a, b = simulation.add("a"), simulation.add("b")
        simulation.run(10)
        assert lease(simulation).transitions == 0
        set_fault(a)
        simulation.run(30)
        assert (simulation.leaders, lease(simulation).transitions) == (["b"], 1)
        clear_fault(a)
        simulation.stop(b)
        simulation.run(10)
        assert (simulation.leaders, lease(simulation).transitions) == (["a"], 2)


@pytest.mark.parametrize("fault", ["hang", "unreachable", "refused", "throttled"])
def test_the_leadership_ends_renew_deadline_after_the_last_renewal_was_sent(fault: str) -> None:
    with ElectionSimulation() as simulation:
        a = simulation.add("a")
        simulation.run(10)
        set_fault(a, fault)
        renewed = [when for when, verb in a.client.requests if verb == "replace"][-1]
        simulation.run(25)

        assert simulation.leaders == []
        assert a.leaderships[0].until < simulation.now
        assert a.ended == [pytest.approx(renewed + 10, abs=0.001)]
        assert max(a.work_times) < renewed + 10
        assert a.details_of("lost") == ["not renewed within 10 s"]


def test_the_leadership_counts_from_the_request_and_not_from_its_answer() -> None:
    with ElectionSimulation() as simulation:
        a = simulation.add("a")
        a.client.plan = lambda _: RequestPlan(delay=0.0, response_delay=4.0)
        simulation.run(9)
        sent = next(when for when, verb in a.client.requests if verb == "create")

        assert a.leaderships[0].until == sent + 10


def test_an_answer_after_the_renew_deadline_does_not_acquire_the_lease() -> None:
    with ElectionSimulation() as simulation:
        a = simulation.add("a")
        simulation.run(0.03)  # the request to create the lease is sent
        a.loop.stop()
        simulation.run(30)
        a.loop.resume()
        simulation.run(0.001)
        assert a.began == []

        simulation.run(3)
        assert simulation.leaders == ["a"]


def test_after_a_lost_request_there_is_time_for_another_one() -> None:
    with ElectionSimulation() as simulation:
        a = simulation.add("a")
        simulation.run(5)
        hung: list[str] = []

        def once(verb: str) -> RequestPlan:
            hung.append(verb)
            return RequestPlan("hang" if len(hung) == 1 else "")

        a.client.plan = once
        simulation.run(60)

        assert len(a.began) == 1
        assert len(a.details_of("failing")) == 1


def test_every_request_has_a_timeout() -> None:
    with ElectionSimulation() as simulation:
        a = simulation.add("a")
        set_fault(a)
        simulation.run(50)
        gaps = [later[0] - earlier[0] for earlier, later in itertools.pairwise(a.client.requests)]

        assert len(gaps) > 5
        assert max(gaps) <= 7.001
        assert a.details_of("failing") == ["lease: no answer in time"]


@pytest.mark.parametrize("fault", ["lost", "unanswered"])
def test_after_a_renewal_without_an_answer_the_lease_is_read_and_renewed_again(fault: str) -> None:
    with ElectionSimulation() as simulation:
        a = simulation.add("a")
        simulation.run(5)
        before = lease(simulation).resource_version
        struck: list[str] = []

        def once(verb: str) -> RequestPlan:
            struck.append(verb)
            return RequestPlan(fault if len(struck) == 1 else "")

        a.client.plan = once
        simulation.run(9)

        assert struck[:3] == ["replace", "read", "replace"]
        assert lease(simulation).resource_version != before
        assert (len(a.began), lease(simulation).transitions, simulation.leaders) == (1, 0, ["a"])


@pytest.mark.parametrize("fault", ["lost", "unanswered"])
@pytest.mark.parametrize("verb", ["create", "replace"])
def test_after_an_acquisition_without_an_answer_the_lease_is_read_and_confirmed(fault: str, verb: str) -> None:
    with ElectionSimulation() as simulation:
        if verb == "replace":
            simulation.server.put(lease_of(""))
        a = simulation.add("a")
        set_fault(a, fault, "create", "replace")
        simulation.run(4)
        assert lease(simulation).holder == "a"
        assert a.began == []  # without an answer, the replica does not know that it holds the lease
        transitions = lease(simulation).transitions

        clear_fault(a)
        simulation.run(8)
        assert simulation.leaders == ["a"]
        assert lease(simulation).transitions == transitions


def test_after_a_conflict_the_lease_is_read_immediately() -> None:
    with ElectionSimulation() as simulation:
        a = simulation.add("a")
        simulation.run(5)
        simulation.server.put(lease(simulation))  # somebody has added a label
        simulation.run(2.1)

        conflict = [verb for _, verb in a.client.requests][-3:]
        assert conflict == ["replace", "read", "replace"]
        assert a.client.requests[-1][0] - a.client.requests[-3][0] < 0.1
        assert (len(a.began), a.details_of("failing")) == (1, [])


def test_a_takeover_by_another_replica_ends_the_leadership_immediately() -> None:
    with ElectionSimulation() as simulation:
        a = simulation.add("a")
        simulation.run(5)
        simulation.server.put(dataclasses.replace(lease_of("other"), transitions=9))
        simulation.run(2.1)

        assert simulation.leaders == []
        assert not a.holds()
        assert len(a.ended) == 1
        assert a.details_of("takeover") == ["other"]
        assert a.details_of("lost") == ["other holds the lease"]
        assert a.elector.holder == "other"


def test_the_work_ends_before_another_replica_can_lead() -> None:
    async def slow_to_end(leadership: Leadership) -> None:
        try:
            await asyncio.sleep(1000)
        finally:
            await asyncio.sleep(4)  # of the 5 s between renew_deadline and duration

    with ElectionSimulation() as simulation:
        a = simulation.add("a", slow_to_end)
        b = simulation.add("b")
        simulation.run(5)
        set_fault(a)
        simulation.run(25)

        assert simulation.leaders == ["b"]
        assert a.ended[0] < b.began[0]
        assert not a.task.done()


def test_if_the_work_does_not_end_in_time_the_elector_fails_and_keeps_the_lease() -> None:
    async def stubborn(leadership: Leadership) -> None:
        for _ in range(3):
            try:
                await asyncio.sleep(20)
            except asyncio.CancelledError:
                continue

    with ElectionSimulation() as simulation:
        a = simulation.add("a", stubborn)
        simulation.run(5)
        set_fault(a)
        renewed = [when for when, verb in a.client.requests if verb == "replace"][-1]
        simulation.run(renewed + 15 - simulation.now)

        assert a.task.done()
        assert isinstance(a.task.exception(), WorkDoesNotEndError)
        assert not a.holds()
        assert lease(simulation).holder == "a"
        assert a.details_of("released") == []


def test_if_the_work_fails_the_lease_is_released_and_acquired_again_later() -> None:
    calls: list[int] = []

    async def failing_once(leadership: Leadership) -> None:
        calls.append(1)
        await asyncio.sleep(3)
        if len(calls) == 1:
            raise RuntimeError("boom")
        await asyncio.sleep(1000)

    with ElectionSimulation() as simulation:
        a = simulation.add("a", failing_once)
        simulation.run(3.2)
        assert a.details_of("work-failed") == ["RuntimeError('boom')"]
        assert a.details_of("released") == ["a"]
        assert lease(simulation).holder == ""
        assert simulation.leaders == []
        assert not a.leaderships[0].is_valid()

        simulation.run(10)
        assert simulation.leaders == ["a"]
        assert lease(simulation).transitions == 1
        assert a.details_of("lost") == []


def test_if_the_work_ends_without_an_error_the_lease_is_released() -> None:
    async def short(leadership: Leadership) -> None:
        await asyncio.sleep(3)

    with ElectionSimulation() as simulation:
        a = simulation.add("a", short)
        simulation.add("b")
        simulation.run(8)

        assert a.details_of("work-failed") == ["the leader tasks ended without an error"]
        assert simulation.leaders == ["b"]


def test_the_backoff_after_failed_work_grows_up_to_the_duration() -> None:
    async def failing(leadership: Leadership) -> None:
        raise RuntimeError("always")

    with ElectionSimulation() as simulation:
        a = simulation.add("a", failing)
        simulation.run(120)
        gaps = [later - earlier for earlier, later in itertools.pairwise(a.began)]

        assert gaps[0] < gaps[1]
        assert 10 < max(gaps) < 16
        assert len(a.began) < 15


def test_a_stop_releases_the_lease_after_the_end_of_the_work() -> None:
    async def tidy(leadership: Leadership) -> None:
        try:
            await asyncio.sleep(1000)
        finally:
            await asyncio.sleep(1)
            held_while_tidying.append(leadership.is_valid())

    held_while_tidying: list[bool] = []
    with ElectionSimulation() as simulation:
        a = simulation.add("a", tidy)
        simulation.add("b")
        simulation.run(5)
        before = lease(simulation)
        simulation.stop(a)
        simulation.run(0.9)
        assert lease(simulation).holder == "a"
        simulation.run(0.2)

        assert (lease(simulation).holder, lease(simulation).duration_seconds) == ("", 1)
        assert lease(simulation).transitions == before.transitions
        assert held_while_tidying == [True]
        assert a.task.cancelled()
        assert a.details_of("released") == ["a"]
        assert a.ended[0] <= simulation.server.writes[-1][0]
        simulation.run(2)
        assert simulation.leaders == ["b"]


def test_a_second_cancellation_does_not_release_the_lease_earlier() -> None:
    async def tidy(leadership: Leadership) -> None:
        try:
            await asyncio.sleep(1000)
        finally:
            await asyncio.sleep(1)

    with ElectionSimulation() as simulation:
        a = simulation.add("a", tidy)
        simulation.run(5)
        simulation.stop(a)
        simulation.run(0.5)
        simulation.stop(a)
        simulation.run(0.4)
        assert lease(simulation).holder == "a"
        simulation.run(0.2)
        assert lease(simulation).holder == ""
        assert a.task.cancelled()


def test_a_candidate_that_stops_releases_nothing() -> None:
    with ElectionSimulation() as simulation:
        simulation.add("a")
        b = simulation.add("b")
        simulation.run(5)
        simulation.stop(b)
        simulation.run(0.2)

        assert b.task.done()
        assert {verb for _, verb in b.client.requests} == {"read", "create"}
        assert simulation.leaders == ["a"]


@pytest.mark.parametrize("fault", ["hang", "unreachable"])
def test_a_failed_release_does_not_delay_the_stop(fault: str) -> None:
    with ElectionSimulation() as simulation:
        a = simulation.add("a")
        simulation.run(5)
        set_fault(a, fault)
        simulation.stop(a)
        simulation.run(2.01)

        assert a.task.cancelled()
        assert a.details_of("released") == []
        assert len(a.details_of("failing")) == 1


def test_a_stop_during_a_renewal_reads_and_releases_the_lease() -> None:
    with ElectionSimulation() as simulation:
        a = simulation.add("a")
        simulation.run(5)
        a.client.plan = lambda verb: RequestPlan(
            delay=0.1, response_delay=3.0 if verb == "replace" and not a.task.cancelling() else 0.1
        )
        simulation.run(2.3)
        simulation.stop(a)
        simulation.run(1)

        assert lease(simulation).holder == ""


def test_the_lease_of_another_holder_is_not_released() -> None:
    with ElectionSimulation() as simulation:
        a = simulation.add("a")
        simulation.run(5)
        simulation.server.put(lease_of("other"))
        simulation.stop(a)
        simulation.run(1)

        assert lease(simulation).holder == "other"
        assert a.details_of("released") == []


def test_repeated_errors_are_reported_once_until_a_request_succeeds() -> None:
    with ElectionSimulation() as simulation:
        a = simulation.add("a")
        simulation.run(5)
        for _ in range(2):
            set_fault(a, "unreachable")
            simulation.run(40)
            clear_fault(a)
            simulation.run(10)

        assert a.details_of("failing") == ["503", "503"]
        assert simulation.leaders == ["a"]


@pytest.mark.parametrize("verbs", [(), ("create", "replace")])
def test_a_missing_permission_is_reported_once_and_retried(verbs: tuple[str, ...]) -> None:
    with ElectionSimulation() as simulation:
        a = simulation.add("a")
        set_fault(a, "refused", *verbs)
        simulation.run(100)
        assert a.details_of("failing") == ["403"]
        assert 50 <= len(a.client.requests) / (2 if verbs else 1) <= 65
        assert not a.task.done()

        clear_fault(a)
        simulation.run(2.1)
        assert simulation.leaders == ["a"]


def test_an_unexpected_error_ends_the_work_and_the_elector() -> None:
    with ElectionSimulation() as simulation:
        a = simulation.add("a")
        simulation.run(5)

        def surprise(verb: str) -> RequestPlan:
            if verb == "replace" and len(a.ended) == 0:
                raise KeyError("resourceVersion")
            return RequestPlan()

        a.client.plan = surprise
        simulation.run(3)

        assert isinstance(a.task.exception(), KeyError)
        assert len(a.ended) == 1
        assert lease(simulation).holder == ""


def test_a_suspended_process_notices_the_lost_leadership_before_any_timer_runs() -> None:
    seen: list[bool] = []

    async def looking(leadership: Leadership) -> None:
        while True:
            await asyncio.sleep(0.1)
            seen.append(leadership.is_valid())

    with ElectionSimulation() as simulation:
        a = simulation.add("a", looking)
        simulation.add("b")
        simulation.run(5)
        a.loop.stop()
        simulation.run(45)
        assert simulation.leaders == ["b"]
        count = len(seen)
        a.loop.resume()
        simulation.run(10)

        assert seen[:count] == [True] * count
        assert seen[count:] in ([], [False])
        assert len(a.ended) == 1
        assert simulation.leaders == ["b"]
        assert not a.task.done()


def test_check_raises_after_the_end_of_the_leadership_and_this_is_not_reported_as_a_failure() -> None:
    raised: list[BaseException] = []

    async def is_reconciling(leadership: Leadership) -> None:
        while True:
            try:
                leadership.check()
            except NotLeadingError as error:
                raised.append(error)
                raise
            await asyncio.sleep(0)  # as busy as can be: its steps come before every timer's
            await asyncio.sleep(0.01)

    with ElectionSimulation() as simulation:
        a = simulation.add("a", is_reconciling)
        simulation.run(5)
        a.loop.stop()
        simulation.run(60)
        a.loop.resume()
        simulation.run(0.02)

        assert len(raised) <= 1
        assert a.details_of("work-failed") == []
        assert a.details_of("lost") == ["not renewed within 10 s"]
        with pytest.raises(NotLeadingError):
            a.leaderships[0].check()


def test_a_leadership_compares_the_clock_and_needs_no_event_loop() -> None:
    now = 100.0
    leadership = Leadership(lambda: now, 110.0)
    assert leadership.is_valid()
    leadership.check()
    now = 110.0
    assert not leadership.is_valid()
    with pytest.raises(errors.PullbackError):
        leadership.check()
    leadership.extend(120.0)
    assert leadership.is_valid()
    leadership.end()
    assert not leadership.is_valid()


def test_the_holder_creates_a_deleted_lease_again_and_the_work_continues() -> None:
    with ElectionSimulation() as simulation:
        a = simulation.add("a")
        simulation.run(5)
        simulation.server.lease = None
        simulation.run(2.1)

        assert lease(simulation).holder == "a"
        assert (len(a.began), simulation.leaders) == (1, ["a"])


def test_a_candidate_waits_for_the_complete_duration_even_if_the_lease_is_deleted() -> None:
    with ElectionSimulation() as simulation:
        simulation.server.put(lease_of("other"))
        a = simulation.add("a")
        simulation.run(10)
        simulation.server.lease = None
        gone = simulation.now
        simulation.run(14.9)
        assert a.began == []
        simulation.run(4.2)

        assert simulation.leaders == ["a"]
        assert a.began[0] >= gone + 15


def test_a_throttled_holder_retries_within_its_deadline() -> None:
    with ElectionSimulation() as simulation:
        a = simulation.add("a")
        simulation.run(5)
        set_fault(a, "throttled")
        simulation.run(2.5)
        clear_fault(a)
        simulation.run(10)

        assert len(a.began) == 1


def test_other_candidates_report_a_takeover() -> None:
    with ElectionSimulation() as simulation:
        a, _, c = simulation.add("a"), simulation.add("b"), simulation.add("c")
        simulation.run(5)
        simulation.stop(a)
        simulation.run(5)
        winner = simulation.leaders[0]
        watching = c if winner == "b" else simulation.replicas[1]

        assert watching.details_of("takeover") == [winner]
        assert watching.elector.holder == winner


def test_a_lease_with_the_maximum_number_of_transitions_can_be_acquired() -> None:
    with ElectionSimulation() as simulation:
        simulation.server.put(lease_of("", transitions=2**31 - 1))
        simulation.add("a")
        simulation.run(1)

        assert (simulation.leaders, lease(simulation).transitions) == (["a"], 2**31 - 1)


def test_an_expired_lease_counts_as_vacant_although_it_names_a_holder() -> None:
    with ElectionSimulation() as simulation:
        simulation.server.put(lease_of("gone"))
        a = simulation.add("a")
        set_fault(a, "refused", "create", "replace")
        simulation.run(14.9)
        assert not is_vacant(simulation, a)  # the holder can still be the leader
        simulation.run(2)
        assert is_vacant(simulation, a)
        assert a.elector.holder == "gone"

        clear_fault(a)
        simulation.run(2.1)
        assert not is_vacant(simulation, a)
        assert simulation.leaders == ["a"]


def test_a_leader_that_cannot_renew_reports_a_vacant_lease() -> None:
    with ElectionSimulation() as simulation:
        a = simulation.add("a")
        simulation.run(5)
        set_fault(a, "refused")
        simulation.run(20)

        assert is_vacant(simulation, a)


def test_the_work_starts_again_if_a_renewal_is_handled_after_the_deadline(monkeypatch):
    """A task that has seen the end of the leadership has given up, and only a new start brings it back."""
    with ElectionSimulation() as simulation:
        a = simulation.add("a", lambda _: asyncio.Event().wait())
        simulation.run(1)
        replace = a.client.replace

        async def replace_and_stall(record):
            monkeypatch.undo()
            answer = await replace(record)
            simulation.time.now = a.leaderships[0].until + 0.1
            return answer

        monkeypatch.setattr(a.client, "replace", replace_and_stall)
        simulation.run(12)

        assert [one.is_valid() for one in a.leaderships] == [False, True]
        assert a.details_of("lost") == ["not renewed within 10 s"]
