"""When the Helm follow-up starts and ends, and how it changes a release."""

import dataclasses
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from daemon.follow_ups.helm import policy
from daemon.follow_ups.helm.policy import CreateRevision, HelmAction, MarkSuperseded, Retry, UpToDate
from daemon.model.gitops import DeployedRelease, HelmRelease, HelmRevision, HelmWeightValue
from daemon.model.rollback import Rollback, RollbackPhase, Timeline
from daemon.model.rollback_status import FollowUp, FollowUpKind, FollowUpState
from daemon.model.steps import ManualAction
from tests.support.builders import samples

VALUE = HelmWeightValue("shop", "web", "canary.weight")
NAME = "shop/web"
GIVE_UP_SECONDS = 900.0

ZEROED = Timeline(started_at=samples.after(61), zeroed_at=samples.after(62))
COMPLETED = dataclasses.replace(ZEROED, completed_at=samples.after(70))


def entry(state: FollowUpState = FollowUpState.PENDING, at: float = 62) -> FollowUp:
    return FollowUp(FollowUpKind.HELM, NAME, state, "started", samples.after(at))


def record(phase: RollbackPhase = RollbackPhase.ZEROED, **changes: Any) -> Rollback:
    return samples.record(phase, **{"timeline": ZEROED, **changes})


def choose_action(record: Rollback, *, overtaken: bool = False, at: float = 63) -> HelmAction:
    return policy.choose_action(
        record, FollowUpKind.HELM, NAME, overtaken=overtaken, now=samples.after(at), give_up_after=GIVE_UP_SECONDS
    )  # fmt: skip


# -- the next action


@pytest.mark.parametrize(
    ("given", "expected"),
    [
        (record(), HelmAction.WRITE),
        (record(RollbackPhase.PROVED), HelmAction.WRITE),
        (record(RollbackPhase.ESCALATED), HelmAction.WRITE),
        (record(RollbackPhase.COMPLETED, timeline=COMPLETED), HelmAction.WRITE),
        (record(follow_ups=(entry(),)), HelmAction.WRITE),
        (record(RollbackPhase.PENDING, timeline=Timeline(started_at=samples.after(61))), HelmAction.NONE),
        (record(RollbackPhase.ESCALATED, timeline=Timeline(started_at=samples.after(61))), HelmAction.NONE),
        (record(timeline=Timeline(zeroed_at=samples.after(62))), HelmAction.NONE),
        (record(dry_run=True), HelmAction.NONE),
        (record(is_drill=True), HelmAction.NONE),
        (record(RollbackPhase.FAILED, timeline=COMPLETED), HelmAction.NONE),
        (record(RollbackPhase.FAILED, timeline=COMPLETED, follow_ups=(entry(),)), HelmAction.CANCEL),
        *((record(follow_ups=(entry(state),)), HelmAction.NONE)
          for state in (FollowUpState.DONE, FollowUpState.FAILED, FollowUpState.NOT_NEEDED)),
    ],
    ids=range(15),
)  # fmt: skip
def test_a_follow_up_starts_when_the_routes_are_at_zero(given: Rollback, expected: HelmAction) -> None:
    assert choose_action(given) is expected


def test_the_values_of_another_revision_are_not_changed() -> None:
    assert choose_action(record(), overtaken=True) is HelmAction.NONE
    assert choose_action(record(follow_ups=(entry(),)), overtaken=True) is HelmAction.CANCEL
    superseded = dataclasses.replace(COMPLETED, next_revision_began_at=samples.after(70))
    assert choose_action(record(RollbackPhase.COMPLETED, timeline=superseded)) is HelmAction.NONE


def test_old_rollbacks_get_no_new_follow_up() -> None:
    old = record(RollbackPhase.COMPLETED, timeline=COMPLETED)
    assert choose_action(old, at=70 + GIVE_UP_SECONDS - 1) is HelmAction.WRITE
    assert choose_action(old, at=70 + GIVE_UP_SECONDS + 1) is HelmAction.NONE

    assert choose_action(dataclasses.replace(old, follow_ups=(entry(),)), at=86_400) is HelmAction.WRITE


def test_follow_ups_of_other_releases_do_not_matter() -> None:
    others = (dataclasses.replace(entry(FollowUpState.DONE), name="shop/other"),)
    assert choose_action(record(follow_ups=others)) is HelmAction.WRITE


def test_after_the_time_limit_the_follow_up_fails_with_a_command() -> None:
    def failed(at: float) -> FollowUp:
        return policy.record_problem(
            entry(at=100), "no answer", "helm upgrade …", now=samples.after(at), give_up_after=GIVE_UP_SECONDS
        )  # fmt: skip

    assert failed(999) == dataclasses.replace(entry(at=100), detail="no answer")
    assert failed(1000).state is FollowUpState.FAILED
    assert failed(1000).detail == "given up: no answer; run manually: helm upgrade …"
    assert failed(1000).at == samples.after(1000)


def test_the_upgrade_command_is_quoted() -> None:
    assert policy.upgrade_command(VALUE) == "helm upgrade web CHART -n shop --reuse-values --set canary.weight=0"
    special = dataclasses.replace(VALUE, weight_value="a;b.$(c)")
    assert policy.upgrade_command(special).endswith("--set 'a;b.$(c)=0'")


# -- a release


def deployed(
    number: int = 7, *, config: Any = None, defaults: Any = None, description: str = "Upgrade complete"
) -> DeployedRelease:
    body = {"config": config, "chart": {"values": defaults}, "info": {"description": description}}
    return DeployedRelease(number, "deployed", body, {})


def release(newest: DeployedRelease | None, *others: HelmRevision) -> HelmRelease:
    revisions = sorted([*others, *([newest] if newest else [])], key=lambda one: one.number)
    return HelmRelease("shop", "web", tuple(revisions), newest)


def plan(planned: HelmRelease, path: str = "canary.weight") -> policy.HelmStep:
    return policy.plan_release(planned, dataclasses.replace(VALUE, weight_value=path), record())


def test_the_next_revision_changes_only_the_weight() -> None:
    config: dict[str, Any] = {"canary": {"weight": 25, "image": "v4"}, "replicas": 3}
    planned = plan(release(deployed(config=config)))
    assert isinstance(planned, CreateRevision)
    assert (planned.revision.number, planned.revision.base.number, planned.before) == (8, 7, 25)
    assert planned.revision.values == {"canary": {"weight": 0, "image": "v4"}, "replicas": 3}
    assert planned.revision.description == "Pullback set canary.weight to 0 (Rollback shop/podinfo-rev2)"
    assert config["canary"]["weight"] == 25  # the input does not change


@pytest.mark.parametrize("value", [0, 0.0, "0", "0.0", " 0 ", "0%", "-0"])
def test_a_weight_of_zero_needs_no_change(value: Any) -> None:
    planned = plan(release(deployed(config={"canary": {"weight": value}})))
    assert planned == UpToDate("revision 7 of shop/web has canary.weight at 0", ours=False)


@pytest.mark.parametrize(("value", "zero"), [(5, 0), (0.5, 0), ("5", "0"), ("5 %", "0%"), (None, 0), ("1.5%", "0%")])
def test_zero_has_the_type_of_the_previous_weight(value: Any, zero: Any) -> None:
    planned = plan(release(deployed(config={"canary": {"weight": value}})))
    assert isinstance(planned, CreateRevision)
    written = policy.effective_value(deployed(config=planned.revision.values), "canary.weight")
    assert (written, type(written)) == (zero, type(zero))


def test_the_default_value_of_the_chart_counts_if_the_user_sets_none() -> None:
    assert isinstance(plan(release(deployed(defaults={"canary": {"weight": 0}}))), UpToDate)
    planned = plan(release(deployed(config={"canary": {"image": "v4"}}, defaults={"canary": {"weight": 10}})))
    assert isinstance(planned, CreateRevision)
    assert planned.revision.values == {"canary": {"image": "v4", "weight": 0}}
    # The value of the user has priority.
    assert isinstance(
        plan(release(deployed(config={"canary": {"weight": 0}}, defaults={"canary": {"weight": 10}}))), UpToDate
    )


def test_paths_can_have_any_length() -> None:
    for path in ("weight", "a.b.c.d"):
        config: Any = 25
        for part in reversed(path.split(".")):
            config = {part: config}
        planned = plan(release(deployed(config=config)), path)
        assert isinstance(planned, CreateRevision)
        assert isinstance(plan(release(deployed(config=planned.revision.values)), path), UpToDate)


@pytest.mark.parametrize(
    ("config", "description"),
    [
        ({"canary": 25}, "canary is not a mapping"),
        ({"canary": None}, "canary is not a mapping"),
        ({"canary": [{"weight": 25}]}, "canary is not a mapping"),
        ({"canary": {"wieght": 25}}, "canary.weight is neither set nor a default value of the chart"),
        ({}, "canary.weight is neither set nor a default"),
        (None, "canary.weight is neither set nor a default"),
        ("x", "canary.weight is neither set nor a default"),
        ({"canary": {"weight": True}}, "expected a number as the weight, got bool"),
        ({"canary": {"weight": "most"}}, "expected a number as the weight, got str"),
        ({"canary": {"weight": {"of": 100}}}, "expected a number as the weight, got dict"),
    ],
    ids=range(10),
)
def test_an_invalid_weight_needs_a_person(config: Any, description: str) -> None:
    planned = plan(release(deployed(config=config)))
    assert isinstance(planned, ManualAction)
    assert description in planned.detail
    assert "revision 7 of shop/web" in planned.detail


def test_errors_do_not_contain_the_value() -> None:
    planned = plan(release(deployed(config={"db": {"password": "hunter2"}})), "db.password")
    assert isinstance(planned, ManualAction)
    assert "hunter2" not in planned.detail


def test_a_missing_release_needs_a_person() -> None:
    assert plan(release(None)) == ManualAction("Helm has no release shop/web in Secrets")
    planned = plan(release(None, HelmRevision(1, "failed")))
    assert planned == ManualAction("shop/web has no deployed revision; the newest one is failed")


PENDING_STATUSES = ["pending-install", "pending-upgrade", "pending-rollback", "uninstalling", "unknown"]


@pytest.mark.parametrize("status", PENDING_STATUSES)
def test_another_helm_operation_delays_the_follow_up(status: str) -> None:
    planned = plan(release(deployed(config={"canary": {"weight": 25}}), HelmRevision(8, status)))
    assert isinstance(planned, Retry)
    assert f"revision 8 of shop/web is {status}" in planned.detail


def test_an_older_pending_operation_does_not_matter() -> None:
    planned = plan(release(deployed(config={"canary": {"weight": 25}}), HelmRevision(6, "pending-upgrade")))
    assert isinstance(planned, CreateRevision)


def test_after_a_failed_upgrade_the_deployed_values_are_the_base() -> None:
    planned = plan(
        release(deployed(config={"canary": {"weight": 25}}), HelmRevision(8, "failed"), HelmRevision(9, "failed"))
    )
    assert isinstance(planned, CreateRevision)
    assert (planned.revision.base.number, planned.revision.number) == (7, 10)


def test_an_uninstalled_release_needs_no_change() -> None:
    assert plan(release(None, HelmRevision(8, "uninstalled"))) == UpToDate("shop/web is uninstalled", ours=False)


def test_after_a_crash_the_own_revision_is_completed() -> None:
    description = policy.describe_revision(VALUE, record())
    ours = deployed(config={"canary": {"weight": 0}}, description=description)
    assert plan(release(ours, HelmRevision(6, "superseded"))) == UpToDate(
        "revision 7 of shop/web has canary.weight at 0", ours=True
    )
    both = release(ours, HelmRevision(5, "deployed"), HelmRevision(6, "deployed"))
    assert plan(both) == MarkSuperseded(5)
    assert plan(release(ours, HelmRevision(6, "deployed"))) == MarkSuperseded(6)


def test_deployed_revisions_of_other_clients_are_not_changed() -> None:
    planned = plan(release(deployed(config={"canary": {"weight": 0}}), HelmRevision(6, "deployed")))
    assert planned == UpToDate("revision 7 of shop/web has canary.weight at 0", ours=False)


weights = st.integers() | st.floats(allow_nan=False) | st.sampled_from(["0", "5", "25%", "most", None, True])
trees = st.recursive(weights, lambda inner: st.dictionaries(st.sampled_from(["canary", "weight", "x"]), inner))


@given(trees, trees)
def test_any_release_needs_one_change_or_a_person(config: Any, defaults: Any) -> None:
    planned = plan(release(deployed(config=config, defaults=defaults)))
    if not isinstance(planned, CreateRevision):
        assert isinstance(planned, UpToDate | ManualAction)
        return
    after = deployed(config=planned.revision.values, defaults=defaults)
    assert isinstance(plan(release(after)), UpToDate)
    assert _without(planned.revision.values) == _without(config if isinstance(config, dict) else {})


def _without(values: Any) -> Any:
    """Return the values without the weight, and without its mapping if that is empty."""
    inner = {key: value for key, value in (values.get("canary") or {}).items() if key != "weight"}
    rest = {key: value for key, value in values.items() if key != "canary"}
    return rest | ({"canary": inner} if inner else {})


def test_the_change_is_described_in_one_line() -> None:
    assert policy.describe_change(VALUE, 8, 25, ("VirtualService web",)) == (
        "revision 8 of shop/web has canary.weight at 0, was 25; its manifest sets VirtualService web to 0"
    )
    assert "its manifest has no route to the canary" in policy.describe_change(VALUE, 8, "x" * 99, ())
