"""The manifests of config/: what Flagger, Istio and the planner make of them."""

import copy
import re
import urllib.parse
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml

from daemon import settings
from daemon.cluster.policy import discovery
from daemon.kubernetes.flagger.canary import COUNTED_WEBHOOKS, build_webhooks
from daemon.model.annotations import PROFILE
from daemon.model.gate import WebhookType
from daemon.model.route import CanaryBackends, Route, RouteStatus, percent
from daemon.sandbox.kubernetes_api.schemas import prune, validation_errors
from daemon.sandbox.mesh.istio_routes import translate
from daemon.settings import Settings
from daemon.traffic.ownership import Grants
from daemon.traffic.routing import routes
from daemon.traffic.routing.backends import CANARY_ANNOTATION, STABLE_ANNOTATION, infer_backends
from daemon.traffic.routing.kinds import ROUTE_KINDS
from tests.support.builders import release_process
from tests.support.builders.backends import canary_backends, parse, restore
from tests.support.builders.rollouts import read_rollout
from tests.support.builders.route_samples import DIALECTS, SAMPLES
from tests.support.cluster.cli_runner import exit_code
from tests.support.traffic import istio_evaluator

Json = dict[str, Any]

CHECKOUT = Path(__file__).parents[2]
CONFIG = CHECKOUT / "config"
FOLDERS = sorted(
    {path.parent.name for path in CONFIG.glob("*/*.yaml")} - {"alertmanager", "argo-cd", "flux", "prometheus"}
)
"""The folders with the objects of applications."""
SELECTOR = re.compile(r"(\w+)\{([^}]*(?:\{\{[^}]*\}\}[^}]*)*)\}\[")
FLAGGER_SPLIT = {
    "apiVersion": "networking.istio.io/v1",
    "kind": "VirtualService",
    "metadata": {"name": "summit-server", "namespace": "shop"},
    "spec": {
        "http": [
            {
                "route": [
                    {"destination": {"host": "summit-server-primary"}, "weight": 75},
                    {"destination": {"host": "summit-server-canary"}, "weight": 25},
                ]
            }
        ]
    },
}
"""What Flagger makes of the Canary: with `delegation` neither hosts nor gateways."""


def documents(*kinds: str) -> Iterator[Json]:
    for folder in FOLDERS:
        for path in sorted((CONFIG / folder).glob("*.yaml")):
            for document in yaml.safe_load_all(path.read_text("utf-8")):
                if not kinds or document["kind"] in kinds:
                    yield document


def named(document: Json) -> str:
    return f"{document['kind']} {document['metadata']['name']}"


def canary() -> Json:
    (found,) = documents("Canary")
    return found


def seconds(text: str) -> float:
    found = re.fullmatch(r"(\d+)([sm])", text)
    assert found is not None, text
    return int(found[1]) * {"s": 1, "m": 60}[found[2]]


def definitions() -> dict[tuple[str, str], Json]:
    """Schemas by apiVersion and kind."""
    found = {}
    for path in (CHECKOUT / "daemon/sandbox/crds").glob("*.yaml"):
        spec = yaml.safe_load(path.read_text("utf-8"))["spec"]
        for version in spec["versions"]:
            key = (f"{spec['group']}/{version['name']}", spec["names"]["kind"])
            found[key] = version["schema"]["openAPIV3Schema"]
    return found


@pytest.mark.parametrize("document", list(documents()), ids=named)
def test_every_object_is_one_that_the_api_server_takes_and_leaves_as_it_is(document: Json) -> None:
    assert {"name", "namespace"} <= document["metadata"].keys() <= {"name", "namespace", "annotations"}
    assert all(isinstance(value, str) for value in document["metadata"].get("annotations", {}).values())
    schema = definitions().get((document["apiVersion"], document["kind"]))
    if schema is not None:
        assert not list(validation_errors(schema, document))
        pruned = copy.deepcopy(document)
        prune(schema, pruned)
        assert pruned == document
    else:
        assert (document["apiVersion"], document["kind"]) in {
            ("flagger.app/v1beta1", "MetricTemplate"),
            ("networking.k8s.io/v1", "Ingress"),
        }


# -- Flagger


def test_every_hook_of_flaggers_asks_its_own_path_with_the_password() -> None:
    hooks = canary()["spec"]["analysis"]["webhooks"]
    assert hooks == build_webhooks("http://pullback.pullback", "shop", "PASSWORD")
    assert {hook["type"] for hook in hooks} == {kind.value for kind in WebhookType} - COUNTED_WEBHOOKS
    assert len({hook["name"] for hook in hooks}) == len(hooks)
    for hook in hooks:
        url = urllib.parse.urlsplit(hook["url"])
        assert url.path == f"/webhooks/flagger/{hook['type']}"
        assert (url.scheme, url.hostname, url.username, url.password) == (
            "http", "pullback.pullback", "shop", "PASSWORD",
        )  # fmt: skip


def every_hook() -> list[dict[str, str]]:
    return build_webhooks("http://pullback.pullback", "shop", "PASSWORD", with_counted=True)


def test_a_tick_of_all_hooks_at_their_slowest_is_shorter_than_the_interval() -> None:
    interval = canary()["spec"]["analysis"]["interval"]
    assert sum(seconds(hook["timeout"]) for hook in every_hook()) < seconds(interval)


def test_flaggers_own_metrics_take_two_minutes_at_most() -> None:
    analysis = canary()["spec"]["analysis"]
    assert seconds(analysis["interval"]) * (analysis["threshold"] + 1) <= 120


def test_answers_are_there_before_flagger_stops_waiting() -> None:
    gates = yaml.safe_load((CONFIG / "pullback.yaml").read_text("utf-8"))["gates"]
    waits = {hook["type"]: seconds(hook["timeout"]) for hook in every_hook()}
    assert seconds(gates["pre_rollout_timeout"]) < waits.pop("pre-rollout")
    # confirm-traffic-increase waits for two groups of checks: those of pre_rollout, too.
    assert min(waits.values()) > 2, "response_timeout is one second at most"


def test_an_acceptance_check_is_run_again_before_flagger_counts_its_no_again() -> None:
    gates = yaml.safe_load((CONFIG / "pullback.yaml").read_text("utf-8"))["gates"]
    slowest = seconds(gates["pre_rollout_timeout"])  # that a tick asks later after one answer than after another
    assert seconds(gates["retry_interval"]) + slowest < seconds(canary()["spec"]["analysis"]["interval"])


def test_the_steps_are_the_stages_of_the_configuration() -> None:
    analysis = canary()["spec"]["analysis"]
    for configured in (settings.load(CONFIG / "pullback.yaml", {}), release_process.load()):
        assert analysis["stepWeights"] == [one.weight for one in configured.profiles["default"].stages if one.weight]
    assert analysis["maxWeight"] == max(analysis["stepWeights"])
    assert "stepWeight" not in analysis


def test_metrics_are_templates_that_measure_the_canary_alone() -> None:
    templates = {(one["metadata"]["namespace"], one["metadata"]["name"]): one for one in documents("MetricTemplate")}
    metrics = canary()["spec"]["analysis"]["metrics"]
    asked = [(one["templateRef"]["namespace"], one["templateRef"]["name"]) for one in metrics]
    assert sorted(asked) == sorted(templates)
    assert all("query" not in metric for metric in metrics)
    for template in templates.values():
        query = template["spec"]["query"]
        selectors = SELECTOR.findall(query)
        assert len(selectors) == query.count("[{{ interval }}]")
        for metric, matchers in selectors:
            assert 'destination_workload_namespace="{{ namespace }}"' in matchers, metric
            assert re.search(r'destination_workload="\{\{ target \}\}(-primary)?"', matchers), metric


# -- Istio


def backends(service: str) -> CanaryBackends:
    """As the daemon derives them from a Canary for this service."""
    return canary_backends(
        namespace="shop",
        canary_services=frozenset({("shop", f"{service}-canary")}),
        stable_services=frozenset({("shop", f"{service}-primary")}),
        shared_services=frozenset({("shop", service)}),
    )


def seen(document: Json, service: str) -> RouteStatus:
    return routes.inspect(parse(document), backends(service))


def test_no_host_has_two_virtual_services() -> None:
    hosts = Counter(host for one in documents("VirtualService") for host in one["spec"]["hosts"])
    assert set(hosts.values()) == {1}
    service = canary()["spec"]["service"]
    assert service["delegation"] is True, "or Flagger makes a second one"
    assert "hosts" not in service


@pytest.mark.parametrize(
    ("document", "service"),
    [
        *(
            (one, one["metadata"]["name"].removesuffix("-host"))
            for one in documents("VirtualService")
            if one["metadata"]["name"] != "orders"
        ),
        (FLAGGER_SPLIT, "summit-server"),
    ],
    ids=lambda value: value["metadata"]["name"] if isinstance(value, dict) else None,
)
def test_one_write_takes_every_path_to_zero_and_nothing_is_left_to_do(document: Json, service: str) -> None:
    before = seen(document, service)
    assert not before.at_zero
    assert before.zero is not None
    after = istio_evaluator.apply(document, before.zero.operations)
    again = seen(after, service)
    assert again.at_zero
    assert again.zero is None
    shares = istio_evaluator.canary_shares(istio_evaluator.paths(after), backends(service))
    assert set(shares.values()) <= {0}
    stable = [
        istio_evaluator.share(one, istio_evaluator.is_stable, backends(service))
        for one in istio_evaluator.paths(after).values()
    ]
    assert set(stable) == {1}, "nobody's requests are lost on the way"
    restored = restore(parse(after), before.zero.originals, backends(service))
    if before.zero.originals:
        opt_in = istio_evaluator.apply(after, restored)["spec"]["http"][0]
        assert opt_in == document["spec"]["http"][0]


def test_flaggers_shares_and_the_opt_in_are_one_list_of_rules_for_the_host() -> None:
    (root,) = [one for one in documents("VirtualService") if one["metadata"]["name"] == "summit-server-host"]
    config = translate([root, FLAGGER_SPLIT])
    (host,) = config["virtual_hosts"]
    assert "api.summit.internal" in host["domains"]
    *opted, everybody = host["routes"]
    assert all(route["match"]["headers"] for route in opted)
    assert not everybody["match"].get("headers")
    shares = everybody["route"]["weighted_clusters"]["clusters"]
    assert [one["weight"] for one in shares] == [75, 25]
    paths = istio_evaluator.mesh_paths([root, FLAGGER_SPLIT])
    assert len(istio_evaluator.canary_shares(paths, backends("summit-server"))) == 2
    views = [seen(one, "summit-server") for one in (root, FLAGGER_SPLIT)]
    assert percent(views) == 25, "what everybody gets; who opts in does not make it 100"


def test_subsets_are_roles_and_both_are_defined() -> None:
    rules = {one["spec"]["host"]: one["spec"]["subsets"] for one in documents("DestinationRule")}
    for subsets in rules.values():
        assert all("version" not in subset["labels"] for subset in subsets)
    for document in documents("VirtualService"):
        for rule in document["spec"]["http"]:
            for entry in rule.get("route", []):
                destination = entry["destination"]
                if "subset" in destination:
                    assert destination["subset"] in {one["name"] for one in rules[destination["host"]]}


# -- Gateway API


def test_the_internal_route_has_a_narrow_rule_for_the_canary_and_stable_for_the_rest() -> None:
    (route,) = [one for one in documents("HTTPRoute") if one["metadata"]["name"] == "summit-server-internal"]
    narrow, rest = route["spec"]["rules"]
    assert narrow["matches"] == [
        {"headers": [{"type": "Exact", "name": "X-Summit-Employee", "value": "true"}]},
    ]
    assert [one["name"] for one in narrow["backendRefs"]] == ["summit-server-canary"]
    assert "matches" not in rest
    assert [one["name"] for one in rest["backendRefs"]] == ["summit-server-primary"]
    assert route["spec"]["parentRefs"]
    assert all(len(one) == 2 for rule in route["spec"]["rules"] for one in rule["backendRefs"])


# -- releases without Flagger


def routes_with_canaries() -> dict[str, tuple[Json, Route, CanaryBackends]]:
    """Routes that tell of a canary themselves, of every kind there is; but those of a controller's canary."""
    found = {}
    for document in documents(*ROUTE_KINDS):
        route = parse(document)
        told = infer_backends(route)
        if told is not None and not document["metadata"]["name"].startswith(("summit-server", "orders")):
            found[named(document)] = (document, route, told)
    return found


@pytest.mark.parametrize(("dialect", "kind"), DIALECTS.items())
def test_each_kind_of_route_has_an_example_whose_canary_is_found(dialect: str, kind: str) -> None:
    example = SAMPLES[dialect].example
    found = {name: one for name, one in routes_with_canaries().items() if name.split()[0] == kind}
    assert found.keys() == {f"{kind} {SAMPLES[one].example.name}" for one in DIALECTS if DIALECTS[one] == kind}, (
        f"expected one {dialect} with a canary in a folder of config/: the Example of SAMPLES in route_samples.py"
    )
    _, route, told = found[f"{kind} {example.name}"]
    assert set(map(str, told.canary)) == {example.canary}
    assert set(map(str, told.stable)) == {example.stable}
    workloads = discovery.named_workloads(route, route.ref.namespace, Grants())
    assert workloads == (example.workload, example.stable_workload)
    before = routes.inspect(route, told)
    assert not before.at_zero
    assert before.zero is not None
    after = routes.inspect(routes.preview(route, before.zero.operations), told)
    assert (after.at_zero, after.zero) == (True, None)


def test_what_the_annotations_say_is_what_is_found_without_them() -> None:
    """They are there for other names."""
    for name in ("VirtualService checkout", "Ingress search-canary"):
        document, _, told = routes_with_canaries()[name]
        bare = copy.deepcopy(document)
        bare["metadata"]["annotations"] = {
            key: value
            for key, value in document["metadata"]["annotations"].items()
            if key not in {CANARY_ANNOTATION, STABLE_ANNOTATION}
        }
        found = infer_backends(parse(bare))
        assert found is not None
        assert found.canary == told.canary


def test_every_annotation_that_people_may_write_on_a_route_is_shown() -> None:
    told = [one["metadata"].get("annotations", {}) for one in documents("VirtualService")]
    (shown,) = [one for one in told if one]
    assert set(shown) == {
        CANARY_ANNOTATION, STABLE_ANNOTATION, discovery.WORKLOAD_ANNOTATION, discovery.STABLE_WORKLOAD_ANNOTATION,
        PROFILE, discovery.STAGE_DRIVER_ANNOTATION,
    }  # fmt: skip
    assert shown[PROFILE] in Settings().profiles


# -- Argo Rollouts


def test_the_rollout_names_the_rule_that_splits_and_both_roles() -> None:
    (rollout,) = documents("Rollout")
    (route,) = [one for one in documents("VirtualService") if one["metadata"]["name"] == "orders"]
    read = read_rollout(rollout, lambda _namespace, _name: None)
    assert read is not None
    assert read.explicit_backends is not None
    assert (read.provider, read.weight_steps, read.dynamic_stable_scale) == ("istio", (5, 25, 50), False)
    assert read.provider in ROUTE_KINDS["VirtualService"].flagger_providers
    split = rollout["spec"]["strategy"]["canary"]["trafficRouting"]["istio"]["virtualService"]
    assert (split["name"], split["routes"]) == ("orders", [rule["name"] for rule in route["spec"]["http"]])
    view = routes.inspect(parse(route), read.backends)
    assert percent([view]) == 5
    assert view.zero is not None
    after = istio_evaluator.apply(route, view.zero.operations)
    assert routes.inspect(parse(after), read.backends).at_zero


def test_the_release_process_is_short_valid_and_enforced():
    example = release_process.load()
    assert len(release_process.PATH.read_text("utf-8").splitlines()) <= 50
    assert exit_code("check-config", str(release_process.PATH)) == 0
    assert set(example.gates.checks) == set(example.gates.profiles["default"].check_names)
    assert example.profiles["default"].enforce
