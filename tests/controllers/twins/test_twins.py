"""A release is never less safe with Pullback than without it (invariant 20).

The first test runs the releases of all selected tests together, so do not distribute this file over processes.
"""

import asyncio

import pytest

from tests.controllers.twins import controllers
from tests.controllers.twins.observation import LASTING_SECONDS, End, find_removal_faults, find_violations
from tests.controllers.twins.plans import PLANS, REMOVALS, STRUCK_TO_ZERO, TWINS, Twin
from tests.controllers.twins.stage import run_twins
from tests.support.cluster.api import Cluster

pytestmark = pytest.mark.timeout(1800)


@pytest.fixture(scope="module")
def observe(request, assets, control_plane, tmp_path_factory):
    """Returns what the API server has shown of a twin."""
    selected = [item.callspec.params["twin"] for item in request.session.items if item.module is request.module]
    cluster = Cluster(control_plane.kubeconfig, control_plane.url, None, control_plane.token)
    results = asyncio.run(run_twins(selected, cluster, assets, tmp_path_factory.mktemp("twins")))

    def find(twin):
        if isinstance(results[twin], BaseException):
            raise results[twin]
        return results[twin]

    return find


def find_unstoppable_weight(twin):
    """The first weight in the two cases in which controllers.md says that it still comes. Otherwise None."""
    strategy = twin.plan.strategy
    if "canary" in strategy and twin.step == 0:  # a new revision runs until its first pause
        first, second, *_ = strategy["canary"]["steps"]
        return first.get("setWeight") if "pause" in second else None
    has_mirror = strategy.get("analysis", {}).get("mirror")
    if has_mirror and twin.step == 1 and twin.restriction != "strike":  # Flagger asks no gate after its mirror
        return strategy["analysis"]["stepWeights"][0]
    return None


def find_other_faults(twin, alone, seen):
    """A restriction must also take effect, and must end."""
    is_flagger = twin.plan.controller == "flagger"
    if seen.restricted_at is None:
        yield "it does not reach the step"
        return
    if seen.ended_at > seen.freed_at and not seen.is_noticed:
        yield "Pullback does not notice the restriction"
    # A step that has begun may end, and a blue-green Rollout that has switched cannot wait.
    in_force_at = seen.restricted_at + LASTING_SECONDS
    for weight in seen.increases(in_force_at, seen.freed_at):
        if weight != find_unstoppable_weight(twin):
            yield f"the weight rises to {weight}% during the restriction"
    is_promoted_early = seen.end is End.PROMOTED and in_force_at < seen.ended_at < seen.freed_at
    if is_promoted_early and "blueGreen" not in twin.plan.strategy:
        yield "it is promoted during the restriction"
    if alone.end is End.PROMOTED and seen.end is End.WAITING:
        yield "it does not continue after the restriction"
    if alone.end is not End.ABORTED and seen.end is End.ABORTED and twin.restriction != "strike":
        yield "it is aborted without harm"
    if twin.restriction == "strike" and (is_flagger or (twin.plan.name in STRUCK_TO_ZERO and twin.step > 0)):
        for shares in filter(None, seen.lasting_shares(seen.restricted_at, seen.freed_at)):
            yield f"during the strike, the rules have {shares}"


@pytest.mark.parametrize("twin", [Twin(plan) for plan in PLANS], ids=str)
def test_the_controller_follows_the_plan(observe, twin):
    seen = observe(twin)
    assert seen.end is twin.plan.end, "\n".join(seen.trace)
    assert seen.last_step >= twin.plan.steps - 1, "\n".join(seen.trace)


@pytest.mark.parametrize("twin", TWINS, ids=str)
def test_pullback_only_takes_away(observe, twin):
    alone, seen = observe(Twin(twin.plan)), observe(twin)
    controller = controllers.BY_NAME[twin.plan.controller]
    # Flagger's checks rest at 0%, and it needs one more interval to set its first weight again.
    is_resting = (twin.plan.controller, twin.restriction) == ("flagger", "strike")
    resting_seconds = controller.restricted_seconds + controller.interval if is_resting else 0
    report = "\n".join(["Alone:", *alone.trace, "With Pullback:", *seen.trace])
    print(report)

    faults = [
        *find_violations(alone, seen, controller.interval, resting_seconds),
        *find_other_faults(twin, alone, seen),
    ]

    if (twin.plan.name, twin.restriction, twin.step) == ("flagger-mirror", "strike", 1):
        # A limit in controllers.md: only Flagger may mirror again, and it begins with the webhook.
        faults.remove("the pre-rollout webhook runs 2 times, but alone 1")

    if faults:
        pytest.fail("; ".join(faults), pytrace=False)


@pytest.mark.parametrize("twin", REMOVALS, ids=str)
def test_without_a_router_pullback_removes_only_the_pods_that_users_can_spare(observe, twin):
    alone, seen = observe(Twin(twin.plan)), observe(twin)
    print("Alone:", *alone.trace, "With Pullback:", *seen.trace, sep="\n")

    assert list(find_removal_faults(alone, seen, twin.plan)) == []
