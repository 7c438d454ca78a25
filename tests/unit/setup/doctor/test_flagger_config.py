"""The analysis and the webhooks of a Canary."""

from pathlib import Path
from typing import Any

import pytest
import yaml

from daemon.kubernetes.flagger.canary import build_webhooks
from daemon.server.authentication import webhook_password
from tests.support.builders.doctor_canaries import ALL, OURS, canary
from tests.support.builders.examination import examine, find_one, problem_ids

WHOLE = "sum(rate(errors[1m])) / sum(rate(requests[1m]))"


def metric(query: str = "", **fields: Any) -> dict[str, Any]:
    return {"name": "m", "interval": "1m", **({"query": query} if query else {}), **fields}


@pytest.mark.parametrize(
    ("analysis", "found"),
    [
        ({"stepWeights": [5, 25, 50]}, []),
        ({"stepWeight": 5, "maxWeight": 50}, ["canary/weights"]),
        ({"stepWeights": [10, 50]}, ["canary/weights"]),
        ({}, []),
        ({"iterations": 10}, []),
    ],
)
def test_weights_must_equal_the_stages(analysis: dict[str, Any], found: list[str]) -> None:
    assert problem_ids(examine(canary(ALL, **analysis))) == found


def test_the_fix_has_the_configured_stages() -> None:
    stages = {"stages": [{"weight": 0, "soak": "1m"}, {"weight": 10, "soak": "1m"}, {"weight": 20, "soak": "1m"}]}
    assert problem_ids(examine(canary(ALL, stepWeight=10, maxWeight=20), policy=stages)) == []
    assert find_one(examine(canary(ALL, stepWeights=[5]), policy=stages), "canary/weights").fix == (
        "stepWeights: [10, 20], maxWeight: 20"
    )


@pytest.mark.parametrize(
    ("interval", "threshold", "long"), [("1m", 5, True), ("15s", 3, False), ("20s", 5, False), ("30s", 4, True)]
)
def test_a_slow_rollback_by_flagger_alone(interval: str, threshold: int, long: bool) -> None:
    text = canary([], interval=interval, threshold=threshold, metrics=[metric(name="request-success-rate")])
    assert ("canary/rollback-time" in problem_ids(examine(text))) is long


def test_a_slow_rollback_is_allowed_with_pullback() -> None:
    found = examine(canary(ALL, metrics=[metric(name="request-success-rate")]))
    assert find_one(found, "canary/rollback-time").severity == "ok"


def test_short_intervals_count_as_flaggers_minimum() -> None:
    text = canary([], interval="1s", threshold=12, metrics=[metric(name="request-success-rate")])
    assert "one every 10s" in find_one(examine(text), "canary/rollback-time").observed


@pytest.mark.parametrize(
    ("query", "wide"),
    [
        (WHOLE, True),
        ('sum(rate(requests{app="shop"}[1m]))', True),
        ('sum(rate(requests{destination_workload="{{ target }}"}[{{ interval }}]))', False),
        ('sum(rate(requests{pod=~"{{ target }}-[0-9a-z]+"}[1m]))', False),
        ('sum(rate(requests{service="shop-canary"}[1m]))', False),
        ('sum(rate(requests{version!="v1"}[1m]))', True),
        ('sum(rate(requests{namespace="{{ namespace }}"}[1m]))', True),
        ('sum(rate(requests{version="v2"}[1m])) / sum(rate(requests[1m]))', True),
        ('sum(rate(requests{version=~".+"}[1m]))', True),
        ('sum(rate(requests{app="shop", workload!="{{ target }}-primary"}[1m]))', False),
    ],
)
def test_queries_of_the_whole_service(query: str, wide: bool) -> None:
    found = problem_ids(examine(canary(ALL, metrics=[metric(query)])))
    assert found == (["canary/inline-query", "canary/whole-service"] if wide else ["canary/inline-query"])


def test_queries_of_metric_templates_are_examined() -> None:
    text = canary(ALL, metrics=[metric(templateRef={"name": "errors"})])
    template = yaml.safe_dump({
        "apiVersion": "flagger.app/v1beta1", "kind": "MetricTemplate",
        "metadata": {"name": "errors", "namespace": "shop"}, "spec": {"query": WHOLE},
    })  # fmt: skip
    assert problem_ids(examine(text)) == []
    assert problem_ids(examine(text, template)) == ["canary/whole-service"]


def test_an_invalid_query() -> None:
    assert "canary/invalid-query" in problem_ids(examine(canary(ALL, metrics=[metric("sum(")])))


def hook(url: str, **fields: Any) -> dict[str, Any]:
    return {"name": "x", "url": url, **fields}


def without(kind: str) -> list[dict[str, Any]]:
    return [one for one in ALL if one["type"] != kind]


def test_a_complete_list_of_webhooks() -> None:
    assert problem_ids(examine(canary(ALL))) == []
    assert problem_ids(examine(yaml.safe_dump(ALL))) == []  # a list of webhooks without its Canary


@pytest.mark.parametrize("kind", ["confirm-traffic-increase", "confirm-promotion"])
def test_a_missing_gate(kind: str) -> None:
    assert problem_ids(examine(canary(without(kind)))) == [f"hooks/no-{kind}"]


@pytest.mark.parametrize("kind", ["pre-rollout", "rollout"])
def test_webhooks_that_flagger_counts_as_checks(kind: str) -> None:
    ours = {"name": kind, "type": kind, "timeout": "5s", "url": OURS + kind}
    found = find_one(examine(canary([*ALL, ours])), "hooks/counted")
    assert found.severity == "warn"
    assert "pullback hooks -n shop" in found.fix
    assert problem_ids(examine(canary([*ALL, {**ours, "url": "http://tests.shop/smoke"}]))) == []


def test_gates_need_a_deployment() -> None:
    target = {"apiVersion": "apps/v1", "kind": "DaemonSet", "name": "shop"}
    spec = yaml.safe_load(canary(ALL))
    found = examine(yaml.safe_dump(spec | {"spec": spec["spec"] | {"targetRef": target}}))
    assert "a DaemonSet" in find_one(found, "hooks/unsupported-target").observed
    rollback = yaml.safe_load(canary([ALL[0]]))
    found = examine(yaml.safe_dump(rollback | {"spec": rollback["spec"] | {"targetRef": target}}))
    assert "hooks/unsupported-target" not in problem_ids(found)
    target["kind"] = "Deployment"
    assert problem_ids(examine(yaml.safe_dump(spec | {"spec": spec["spec"] | {"targetRef": target}}))) == []


def test_a_missing_rollback_webhook() -> None:
    assert problem_ids(examine(canary(without("rollback")))) == ["hooks/no-rollback-hook"]
    assert problem_ids(examine(canary([]))) == ["hooks/no-rollback-hook"]


def test_a_second_rollback_webhook_to_another_service() -> None:
    found = examine(canary([*ALL, hook("http://notify/rollback?key=hidden", type="rollback", timeout="5s")]))
    one = find_one(found, "hooks/other-rollback-hook")
    assert "http://notify/rollback:" in one.observed
    assert "hidden" not in str(found)
    assert "secret" not in str(found)


def test_a_type_that_does_not_match_the_path() -> None:
    hooks = [*without("event"), {**ALL[0], "type": "event"}]
    assert find_one(examine(canary(hooks)), "hooks/wrong-path").severity == "fail"


@pytest.mark.parametrize(
    ("change", "found"),
    [
        ({"url": "http://pullback/webhooks/flagger/event"}, ["hooks/no-credentials"]),
        ({"url": "http://pullback/webhooks/flagger/event", "metadata": {"token": "t"}}, ["hooks/no-credentials"]),
        ({"url": "http://pullback:secret@pullback/webhooks/flagger/event"}, ["hooks/wrong-namespace"]),
    ],
)
def test_credentials_of_webhooks(change: dict[str, Any], found: list[str]) -> None:
    assert problem_ids(examine(canary([*without("event"), {**ALL[-1], **change}]))) == found


def test_a_wrong_password(tmp_path: Path) -> None:
    secret = "0123456789abcdef0123456789abcdef"
    (tmp_path / "secret").write_text(secret)
    web = {"flagger": {"secret_files": [tmp_path / "secret"]}}
    hooks = build_webhooks("http://pullback", "shop", webhook_password(secret, "shop"))
    assert problem_ids(examine(canary(hooks), web=web)) == []
    found = examine(canary(build_webhooks("http://pullback", "shop", webhook_password(secret, "other"))), web=web)
    assert set(problem_ids(found)) == {"hooks/wrong-password"}
    assert {one.fix for one in found if one.id == "hooks/wrong-password"} == {"pullback hooks -n shop"}


def test_anonymous_webhooks_need_no_credentials() -> None:
    hooks = [{**one, "url": one["url"].replace("shop:secret@", "")} for one in ALL]
    assert problem_ids(examine(canary(hooks), web={"flagger": {"allow_anonymous": True}})) == []


@pytest.mark.parametrize(
    ("timeouts", "over"),
    [
        (["5s"], False),
        (["50s"], False),
        (["60s"], True),
        (["30s", "30s"], True),
        ([None] * 5, False),
        ([None] * 6, True),
    ],
)
def test_the_total_timeout_of_rollout_webhooks(timeouts: list[str | None], over: bool) -> None:
    more = [hook(OURS + "rollout", type="rollout", **({"timeout": one} if one else {})) for one in timeouts]
    assert ("hooks/rollout-over-interval" in problem_ids(examine(canary([*ALL, *more])))) is over


def test_a_webhook_without_a_type_is_a_rollout_webhook() -> None:
    assert "hooks/rollout-over-interval" in problem_ids(examine(canary([*ALL, hook("http://x/y", timeout="5m")])))


@pytest.mark.parametrize(
    ("fields", "blocks"),
    [
        ({"url": "http://loadtester/", "timeout": "40s", "metadata": {"cmd": "hey -z 1m http://x"}}, True),
        ({"url": "http://load-test/run", "timeout": "40s"}, True),
        ({"url": "http://load-test/run", "timeout": "5s"}, False),
        ({"url": "http://check/health", "timeout": "40s"}, False),
    ],
)
def test_a_blocking_load_test(fields: dict[str, Any], blocks: bool) -> None:
    found = problem_ids(examine(canary([*ALL, {"name": "x", "type": "rollout", **fields}])))
    assert ("hooks/load-test-blocks" in found) is blocks


def test_a_slow_event_webhook() -> None:
    hooks = [*without("event"), hook("http://chat/x", type="event", timeout="30s")]
    assert problem_ids(examine(canary(hooks))) == ["hooks/slow"]


def test_a_canary_in_two_documents() -> None:
    first = canary([], metrics=[]).replace("    webhooks: []\n", "")
    second = (
        "apiVersion: flagger.app/v1beta1\nkind: Canary\nmetadata: {name: shop, namespace: shop}\n"
        "spec:\n  analysis:\n    webhooks:\n      - {name: l, type: rollout, url: 'http://l/run', timeout: 5m}\n"
    )
    found = examine(first, second)
    assert "given.yaml:7" in find_one(found, "hooks/load-test-blocks").where
    assert "the interval is 1m" in find_one(found, "hooks/rollout-over-interval").observed


def test_a_canary_without_gates_gets_no_warning_about_them():
    assert problem_ids(examine(canary([one for one in ALL if one["type"] == "rollback"], stepWeight=10))) == []


@pytest.mark.parametrize("strategy", [{"match": [{"headers": {}}]}, {"mirror": True}])
def test_only_pre_rollout_delays_an_a_b_test_or_a_mirror(strategy):
    gates = {"checks": {"images": {"kind": "image"}}, "profiles": {"default": {"confirm_rollout": ["images"]}}}
    hook = {"name": "first", "type": "pre-rollout", "timeout": "6s", "url": OURS + "pre-rollout"}
    assert problem_ids(examine(canary(ALL, iterations=5, **strategy), gates=gates)) == ["hooks/no-pre-rollout"]
    assert problem_ids(examine(canary([*ALL, hook], iterations=5, **strategy), gates=gates)) == []
    assert problem_ids(examine(canary(ALL, iterations=5, **strategy))) == []
