"""After `pullback protect`, failing releases stop and healthy ones are promoted. expectations.py has the targets."""

import pytest

from tests.cluster.expectations import missed_targets
from tests.cluster.scenarios import (
    CONTROLLERS,
    FAULTS,
    HARMLESS,
    HARMS,
    HARMS_TO_BOTH,
    HEALTHY,
    QUIET_RATE,
    RETRIED_HARMS,
    SHORT_OUTAGES,
    Scenario,
)

# The first test waits for all releases.
pytestmark = [pytest.mark.cluster, pytest.mark.timeout(4 * 3600)]


def each(scenarios):
    return pytest.mark.parametrize("scenario", list(scenarios), ids=str)


@each(Scenario(fault, controller, pods) for pods in (1, 2) for controller in CONTROLLERS for fault in FAULTS)
def test_a_fault_stops_the_release(outcome):
    assert not missed_targets(outcome), str(outcome)


@each(
    [
        Scenario("errors", "flagger", runtime="gunicorn"),
        Scenario("errors", "argo", runtime="node"),
        Scenario("errors", "none", runtime="no-metrics"),
        Scenario("hang", "argo"),
        Scenario("checkout", "argo", has_short_steps=True),
        Scenario("wrong-port", "argo"),
        Scenario("wrong-port", "argo", is_sudden=True),
        Scenario("wrong-port", "flagger"),
        Scenario("deadlock", "flagger", has_slow_probes=True),
        Scenario("deadlock", "flagger", has_slow_probes=True, is_sudden=True),
        Scenario("reset", "replicas", 4),
    ]
)
def test_a_fault_that_only_the_proxy_counts_stops_the_release(outcome):
    assert not missed_targets(outcome), str(outcome)


@each(
    Scenario(fault, controller, loses_leader=True)
    for fault, controller in (("errors", "flagger"), ("unready", "flagger"), ("oom", "argo"), ("crash", "none"))
)
def test_the_other_replica_stops_the_release(outcome):
    assert outcome.disturbed_at
    assert not missed_targets(outcome), str(outcome)


@each([*(Scenario(harm, controller) for harm in HARMS for controller in CONTROLLERS), Scenario("throttled", "flagger")])
def test_harm_without_a_server_error_is_rolled_back(outcome):
    assert not missed_targets(outcome), str(outcome)


@each(
    [
        *(Scenario("late-errors", controller) for controller in CONTROLLERS),
        # The stage driver has no bake before `pullback finish`.
        *(Scenario("late-crashes", controller) for controller in ("flagger", "argo")),
        Scenario("late-slowness", "argo"),
        Scenario("late-checkout", "flagger"),
        Scenario("late-errors", "blue-green"),
    ]
)
def test_a_failure_after_the_promotion_pages(outcome):
    assert not missed_targets(outcome), str(outcome)


@each(
    [
        *(Scenario(change, controller) for controller in CONTROLLERS for change in HARMLESS),
        Scenario("warm-up", "argo", runtime="jvm"),
        Scenario("new-endpoint", "argo"),
        # Argo Rollouts cannot wait at 0% until such trouble has passed.
        *(Scenario("stalling-start", controller) for controller in ("flagger", "none")),
    ]
)
def test_a_harmless_difference_ships(outcome):
    assert not missed_targets(outcome), str(outcome)


@each(
    [
        *(Scenario(event, controller) for controller in CONTROLLERS for event in HEALTHY),
        Scenario("undisturbed", "argo", runtime="gunicorn"),
        Scenario("undisturbed", "none", runtime="node"),
        Scenario("slow-start", "replicas", 2),
        *(Scenario("undisturbed", "argo", 1, runtime, has_short_steps=True) for runtime in ("single", "no-metrics")),
        Scenario("undisturbed", "replicas", 3, has_short_steps=True),
    ]
)
def test_a_healthy_release_is_promoted(outcome):
    assert not missed_targets(outcome), str(outcome)


@each(
    [
        Scenario("hogs", "flagger-check"),
        *(Scenario("hogs", controller) for controller in ("argo", "none")),
        *(Scenario(cause, controller) for cause in ("hogs-at-start", "long-dependency") for controller in CONTROLLERS),
    ]
)
def test_a_lasting_outage_ends_the_release_within_two_minutes(outcome):
    assert not missed_targets(outcome), str(outcome)


@each(Scenario(harm, controller) for harm in RETRIED_HARMS for controller in ("flagger", "argo"))
def test_an_outage_ends_although_clients_repeat_their_requests(outcome):
    assert not missed_targets(outcome), str(outcome)


@each(
    [
        Scenario("slow", "replicas", 2, starts_slowly=True),
        Scenario("slow", "replicas", 3, runtime="no-metrics", starts_slowly=True),
        Scenario("ejected", "replicas", 3, starts_slowly=True),
        Scenario("hang", "replicas", 2, starts_slowly=True),
        Scenario("closed", "replicas", 3, starts_slowly=True),
        Scenario("crash", "replicas", 3, starts_slowly=True),
        Scenario("deadlock", "replicas", 3, has_slow_probes=True, starts_slowly=True),
        Scenario("errors", "replicas", 3, runtime="limited", starts_slowly=True),
        Scenario("undisturbed", "replicas", 3, starts_slowly=True),
    ]
)
def test_without_a_router_the_canary_keeps_only_the_pods_that_users_need(outcome):
    assert not missed_targets(outcome), str(outcome)


@each(Scenario("deadlock", "replicas", 5, runtime, has_slow_probes=True) for runtime in ("single", "no-metrics"))
def test_without_a_router_a_deadlock_does_not_wait_for_the_readiness_probe(outcome):
    assert not missed_targets(outcome), str(outcome)
    assert len(outcome.failures) <= 60, str(outcome)


@each(Scenario("long-requests", "replicas", 5, runtime, has_slow_probes=True) for runtime in ("single", "no-metrics"))
def test_without_a_router_the_long_requests_of_a_single_worker_are_no_deadlock(outcome):
    assert not missed_targets(outcome), str(outcome)


@each(
    [
        *(Scenario("warm-up", "replicas", 2, runtime, is_throttled=True) for runtime in ("gunicorn", "node")),
        Scenario("warm-up", "replicas", 2, "jvm"),
        Scenario("slow-start", "replicas", 3, starts_slowly=True),
    ]
)
def test_without_a_router_a_cold_pod_with_little_cpu_time_is_not_stuck(outcome):
    assert not missed_targets(outcome), str(outcome)


@each([Scenario("blip", "argo-dynamic", 6, runtime="limited", rate=30)])
def test_a_strike_takes_no_capacity(outcome):
    assert not missed_targets(outcome), str(outcome)


@each(
    [
        *(Scenario(harm, controller) for harm in HARMS_TO_BOTH for controller in CONTROLLERS),
        *(Scenario("locks", controller, rate=QUIET_RATE) for controller in ("flagger", "argo")),
    ]
)
def test_a_canary_that_harms_both_versions_is_rolled_back(outcome):
    assert not missed_targets(outcome), str(outcome)


@each(
    [
        Scenario("reset", "replicas", 5, runtime="no-metrics"),
        Scenario("closed", "replicas", 5),
        Scenario("slow-demo", "replicas", 5, runtime="no-metrics"),
    ]
)
def test_a_fault_behind_a_gateway_that_counts_both_versions_together_is_rolled_back(outcome):
    assert not missed_targets(outcome), str(outcome)


@each(
    [
        *(Scenario(event, controller) for event in (*SHORT_OUTAGES, "migration") for controller in CONTROLLERS),
        *(Scenario("hotfix", controller, stable_behavior="errors") for controller in CONTROLLERS),
    ]
)
def test_a_healthy_release_ships_although_the_service_fails(outcome):
    assert not missed_targets(outcome), str(outcome)


@each(
    [
        *(Scenario("migration-at-start", controller, has_ordinary_pace=True) for controller in ("flagger", "argo")),
        Scenario("hogs-at-start", "flagger", has_ordinary_pace=True, has_replicas=True),
        Scenario("bad-moments", "flagger", has_ordinary_pace=True),
    ]
)
def test_the_requests_of_the_canary_decide_an_outage(outcome):
    assert not missed_targets(outcome), str(outcome)
