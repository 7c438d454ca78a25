"""Which fallback stops a canary whose route cannot be written."""

from typing import Any

import pytest

from daemon.model.canary import Canary
from daemon.model.steps import Fallback, RedirectService, ScaleCanaryToZero
from daemon.rollback.policy import fallback_plan
from tests.support.builders import samples
from tests.support.builders.backends import canary_backends

CANARY = ("shop", "podinfo-canary")
STABLE = ("shop", "podinfo-stable")
SHARED = ("shop", "podinfo")


def with_backends(**fields: Any) -> Canary:
    empty: frozenset[Any] = frozenset()
    defaults = {"canary_services": empty, "stable_services": empty, "shared_services": empty}
    return samples.discovered(explicit_backends=canary_backends(namespace="shop", **(defaults | fields)))


CASES: dict[str, tuple[Canary, type | None]] = {
    "a Service for each version": (
        with_backends(canary_services=frozenset({CANARY}), stable_services=frozenset({STABLE})), RedirectService),
    "subsets of one Service": (samples.discovered(), ScaleCanaryToZero),
    # The selector of the Service applies to all its subsets.
    "a subset for the canary, a Service for stable": (
        with_backends(shared_services=frozenset({SHARED}), canary_subsets=frozenset({(SHARED, "canary")}),
                   stable_services=frozenset({STABLE})), ScaleCanaryToZero),
    "a subset and a Service for the canary": (
        with_backends(canary_services=frozenset({CANARY}), shared_services=frozenset({SHARED}),
                   stable_services=frozenset({STABLE}), canary_subsets=frozenset({(SHARED, "canary")})),
                   ScaleCanaryToZero),
    "a canary of Flagger": (samples.canary(), RedirectService),
}  # fmt: skip


@pytest.mark.parametrize("case", CASES)
def test_a_service_is_redirected_only_if_no_subset_selects_the_canary(case: str) -> None:
    canary, expected = CASES[case]
    snapshot = samples.snapshot(
        canary=canary, request=samples.request(), workload=samples.workload(), write_refused="403"
    )
    step = fallback_plan.plan_fallback(snapshot, Fallback.REDIRECT_OR_SCALE)
    assert expected is not None
    assert isinstance(step, expected)
    accepted = samples.changed(snapshot, write_refused="")
    assert fallback_plan.plan_fallback(accepted, Fallback.REDIRECT_OR_SCALE) is None
