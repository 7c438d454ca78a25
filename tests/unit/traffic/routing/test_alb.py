"""The actions of an Ingress for an AWS load balancer. ``alb_evaluator`` computes the traffic."""

import json
import random

import pytest

from daemon.kubernetes.gitops.objects import is_weight
from daemon.model import git_changes
from daemon.model.route import OriginalValue, describe_needed_pods
from daemon.traffic import ownership
from daemon.traffic.routing import audience, routes
from daemon.traffic.routing.backends import infer_backends
from daemon.traffic.routing.kinds.ingress.nginx import NginxIngresses
from tests.support.builders import alb_ingresses as alb
from tests.support.builders.backends import canary_backends, parse
from tests.support.traffic import alb_evaluator

STABLE = "web-stable"
CANARY = "web-canary"
BACKENDS = canary_backends("test", {("test", CANARY)}, {("test", STABLE)})
KEY = f"{alb.PREFIX}/actions.web"
SPLIT = alb.action("web", alb.group(STABLE, 80), alb.group(CANARY, 20))
BY_ARGO = (
    '{"Type":"forward","ForwardConfig":{"TargetGroups":[{"ServiceName":"web-canary","ServicePort":"80","Weight":20},'
    '{"ServiceName":"web-stable","ServicePort":"80","Weight":80}]}}'
)
BY_HAND = """{
  "forwardConfig": {
    "targetGroups": [
      { "weight" : 20, "serviceName": "web-canary", "servicePort": "http", "note": {"weight": [20, "]}\\","]} },
      { "serviceName": "web-stable", "servicePort": 80, "w\\u0065ight": 80 }
    ]
  },
  "type": "forward"
}
"""


def ingress(annotations, *paths):
    return alb.ingress("web", annotations, *(paths or [alb.path("web")]))


def inspect(document):
    return routes.inspect(parse(document), BACKENDS)


def apply(document, patch):
    route = parse(document)
    assert not ownership.refuse_patch(BACKENDS, route, patch, ownership.Grants())
    return document | routes.apply_patch(document, patch.operations)


def set_to_zero(document):
    return apply(document, inspect(document).zero)


@pytest.mark.parametrize("action", [BY_ARGO, BY_HAND, SPLIT[KEY]])
@pytest.mark.parametrize("key", [KEY, "custom.alb.example.com/actions.web"])
def test_only_the_weights_change_in_each_spelling(action, key):
    document = ingress({key: action})
    assert inspect(document).weight == 20

    zeroed = set_to_zero(document)

    assert (inspect(zeroed).at_zero, inspect(zeroed).zero) == (True, None)
    assert len(zeroed["metadata"]["annotations"][key]) == len(action)  # 20 and 80 have become 0 and 100
    assert apply(zeroed, routes.plan_weight(parse(zeroed), BACKENDS, 20)) == document


def test_argo_rollouts_does_not_find_its_own_text_after_a_write():
    managed = {"rollouts.argoproj.io/managed-alb-annotations": json.dumps({"web": [KEY]})}
    written = set_to_zero(ingress({KEY: BY_ARGO} | managed))["metadata"]["annotations"][KEY]
    assert written == BY_ARGO.replace(":20", ":0").replace(":80", ":100") + "\n"


def test_the_default_backend_can_run_an_action():
    document = ingress(SPLIT) | {"spec": {"defaultBackend": alb.path("web")["backend"]}}
    assert inspect(document).weight == 20


@pytest.mark.parametrize(
    ("annotations", "path"),
    [
        ({KEY: '{"Type": "redirect", "RedirectConfig": {"Port": "443", "StatusCode": "HTTP_301"}}'}, alb.path("web")),
        ({KEY: '{"type": "fixed-response", "fixedResponseConfig": {"statusCode": "503"}}'}, alb.path("web")),
        ({KEY: '{"type": "forward", "targetGroupARN": "arn:legacy"}'}, alb.path("web")),
        (alb.action("web", {"targetGroupName": "legacy"}), alb.path("web")),
        (SPLIT, alb.path("web", port=80)),
        (SPLIT, alb.path("another")),
    ],
)
def test_an_ingress_whose_actions_reach_no_service_is_an_ordinary_one(annotations, path):
    document = ingress(annotations, path, alb.path(STABLE, prefix="/shop", port=80))
    assert parse(document) == NginxIngresses().parse(document, "cluster.local")


def test_an_action_is_no_service_and_an_unused_one_has_no_effect():
    annotations = SPLIT | alb.action("old", alb.group("old-canary"))
    route = parse(ingress(annotations))
    assert route.services == {("test", STABLE), ("test", CANARY)}
    assert infer_backends(route) == BACKENDS
    assert not route.splits_by_alternative


def test_an_ingress_with_plain_paths_and_without_weights_is_still_a_main_ingress():
    paths = alb.path("docs", prefix="/docs"), alb.path(STABLE, port=80)
    assert parse(ingress(alb.action("docs", alb.group("docs")), *paths)).splits_by_alternative


@pytest.mark.parametrize(
    ("action", "problem"),
    [
        (BY_ARGO[:-1], "not JSON"),
        (BY_ARGO.replace(":20", ':"20"'), "no weight from 0 to 999"),
        (BY_ARGO.replace(":20", ":1000"), "no weight from 0 to 999"),
        (BY_ARGO.replace(',"Weight":20', ""), "no weight from 0 to 999"),
        (BY_ARGO.replace('"ServicePort":"80",', ""), "no servicePort"),
        (BY_ARGO.replace("forward", "Forward"), "type is unknown"),
    ],
)
def test_a_rejected_action_is_not_at_zero_and_delays_the_proof_of_the_others(action, problem):
    status = inspect(ingress({KEY: action}))
    assert (status.weight, status.zero) == (100, None)

    other = {f"{alb.PREFIX}/actions.other": action.replace("web-", "other-")}
    zeroed = set_to_zero(ingress(SPLIT | other, alb.path("web"), alb.path("other", prefix="/other")))
    assert inspect(zeroed).at_zero
    assert "actions.other is invalid: " in routes.pending_reason(parse(zeroed))
    assert problem in routes.pending_reason(parse(zeroed))


def test_weights_that_are_all_zero_prove_nothing():
    document = ingress(alb.action("web", alb.group(STABLE, 0), alb.group(CANARY, 0)))
    assert not inspect(document).at_zero
    assert alb_evaluator.answer(set_to_zero(document), alb.HOST, "/") == {STABLE: 1}


def test_a_sticky_action_keeps_the_target_group_and_the_pods_of_the_canary():
    zeroed = set_to_zero(ingress(alb.action("web", alb.group(STABLE, 80), alb.group(CANARY, 20), **alb.STICKY)))
    assert alb_evaluator.list_target_groups(zeroed) == [[(STABLE, 100), (CANARY, 0)]]
    assert (inspect(zeroed).zero, inspect(zeroed).session_paths) == (None, ("actions.web",))
    assert "Ingress test/web actions.web keeps sessions" in describe_needed_pods([inspect(zeroed)])


def test_the_stickiness_of_another_service_does_not_count():
    other = alb.action("other", alb.group("a", 1), alb.group("b", 1), **alb.STICKY)
    assert not inspect(ingress(SPLIT | other, alb.path("web"), alb.path("other", prefix="/other"))).session_paths


def test_a_replaced_target_group_gets_the_port_of_stable():
    annotations = alb.action("web", alb.group(STABLE, port="80")) | alb.action("test", alb.group(CANARY, port=8080))
    document = ingress(annotations, alb.path("web"), alb.path("test", prefix="/test"))
    zeroed = set_to_zero(document)
    assert zeroed["metadata"]["annotations"] == annotations | alb.action("test", alb.group(STABLE, port=80))
    assert apply(zeroed, routes.plan_restore(parse(zeroed), BACKENDS, inspect(document).zero.originals)) == document


@pytest.mark.parametrize("value", ["text", {"name": CANARY}, {"name": 7, "port": 80}, {"name": CANARY, "port": [1]}])
def test_an_original_that_is_no_reference_restores_nothing(value):
    route = parse(ingress(alb.action("web", alb.group(STABLE))))
    (rule,) = route.rules
    written = {"match": rule.match, "backend": rule.backends[0].native}
    original = OriginalValue(
        route.ref,
        section=KEY,
        rule=0,
        rule_name=rule.name,
        field="backend",
        index=0,
        value=value,
        replaced_with=written,
    )
    assert routes.plan_restore(route, BACKENDS, [original]) is None


@pytest.mark.parametrize(
    ("condition", "is_for_all"),
    [
        ({"field": "http-header", "httpHeaderConfig": {"httpHeaderName": "Cookie", "values": ["*beta*"]}}, False),
        ({"Field": "query-string", "QueryStringConfig": {"Values": [{"Key": "beta", "Value": "1"}]}}, False),
        ({"field": "source-ip", "sourceIpConfig": {"values": ["10.0.0.0/8"]}}, False),
        ({"field": "http-header", "httpHeaderConfig": {"httpHeaderName": "Content-Type", "values": ["*"]}}, True),
        ({"field": "http-request-method", "httpRequestMethodConfig": {"values": ["GET"]}}, True),
        ({"field": "host-header", "hostHeaderConfig": {"values": ["canary.example.com"]}}, True),
    ],
)
def test_only_a_condition_on_the_client_selects_users(condition, is_for_all):
    annotations = alb.action("web", alb.group(CANARY)) | {f"{alb.PREFIX}/conditions.web": json.dumps([condition])}
    assert bool(audience.find_rules_for_all([parse(ingress(annotations))], BACKENDS)) is is_for_all


def test_an_action_of_a_preview_host_selects_users():
    document = ingress(SPLIT | alb.action("preview", alb.group(CANARY)))
    document["spec"]["rules"] += alb.spec(alb.path("preview"), host="preview.example.com")["rules"]
    assert audience.find_rules_for_all([parse(document)], BACKENDS) == {"Ingress test/web actions.web"}


def test_only_the_managers_of_an_action_or_a_path_are_writers():
    def entry(manager, second, key):
        fields = {"f:metadata": {"f:annotations": {f"f:{key}": {}}}}
        return {"manager": manager, "operation": "Update", "time": f"2027-01-01T00:00:0{second}Z", "fieldsV1": fields}

    document = ingress(SPLIT)
    document["metadata"]["managedFields"] = [entry("helm", 1, KEY), entry("pullback", 2, "pullback.dev/hold")]
    assert parse(document).writers == ("helm",)


def test_the_advice_for_git_names_the_target_groups_that_change():
    patch = inspect(ingress({KEY: BY_ARGO})).zero
    advice = git_changes.describe_commit(patch.route, {}, patch.operations)
    assert '"Weight":20} -> {"ServiceName":"web-canary","ServicePort":"80","Weight":0}' in advice
    assert all(is_weight(operation.path) for operation in patch.operations)


def generate(chance):
    """An Ingress with one path for each rule, and with any layout of its JSON."""
    annotations = {}
    paths = []
    for number in range(chance.randint(1, 5)):
        names = chance.sample([STABLE, CANARY, "auth", "arn:legacy"], chance.randint(1, 4))
        if number and chance.random() < 0.25:
            paths.append(alb.path(chance.choice([STABLE, CANARY, "auth"]), prefix=f"/{number}", port=80))
            continue
        weights = [chance.choice([0, 1, 20, 450]) for _ in names]
        weights[0] += not any(weights)
        groups = [
            {"targetGroupARN": name, "weight": weight}
            if ":" in name
            else alb.group(name, weight, chance.choice([80, "80"]))
            for name, weight in zip(names, weights, strict=True)
        ]
        ((key, text),) = alb.action(f"rule-{number}", *groups, **chance.choice([{}, alb.STICKY])).items()
        spell = chance.choice([str, str.upper, str.capitalize])
        action = json.loads(text, object_pairs_hook=lambda pairs, spell=spell: {spell(k): v for k, v in pairs})
        annotations[key] = json.dumps(action, indent=chance.choice([None, 2]), sort_keys=chance.random() < 0.5)
        paths.append(alb.path(f"rule-{number}", prefix=f"/{number}"))
    return ingress(annotations, *paths)


def ask(document):
    paths = document["spec"]["rules"][0]["http"]["paths"]
    return [alb_evaluator.answer(document, alb.HOST, path["path"]) for path in paths]


@pytest.mark.parametrize("seed", range(200))
def test_a_rollback_moves_exactly_the_requests_of_the_canary_and_a_restore_raises_no_shared_rule(seed):
    document = generate(random.Random(seed))
    before = ask(document)
    status = inspect(document)
    assert sorted(path.fraction for path in status.paths if path.fraction) == pytest.approx(
        sorted(answer[CANARY] for answer in before if answer[CANARY])
    )
    if status.at_zero:
        assert status.zero is None
        return

    zeroed = set_to_zero(document)

    assert inspect(zeroed).zero is None
    for old, new in zip(before, ask(zeroed), strict=True):
        expected = {**old, STABLE: old[STABLE] + old[CANARY], CANARY: 0}
        assert {name: new[name] for name in expected} == pytest.approx(expected)
    restore = routes.plan_restore(parse(zeroed), BACKENDS, status.zero.originals)
    restored = apply(zeroed, restore) if restore else zeroed
    only_canary = [len(groups) == 1 and groups[0][0] == CANARY for groups in alb_evaluator.list_target_groups(document)]
    assert [answer[CANARY] for answer in ask(restored)] == only_canary
