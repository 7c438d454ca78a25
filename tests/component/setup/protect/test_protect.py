"""The parts of `pullback protect` and `unprotect`. test_adoption.py runs them with real programs."""

import contextlib
import ssl
import types

import aiohttp
import pytest
import yaml
from aiohttp import web
from aiohttp.test_utils import RawTestServer

from daemon.app.rollbacks import build_alert_query
from daemon.kubernetes.flagger.canary import build_webhooks
from daemon.monitoring.access import ANONYMOUS
from daemon.monitoring.alertmanager.alerts import AlertmanagerAlerts
from daemon.settings import Settings, parse
from daemon.setup.protect import monitoring, webhooks
from daemon.setup.protect.changes import MissingError
from tests.support.builders import objects as builders
from tests.support.cluster import discovered_canary
from tests.support.cluster.canary_setup import CANARIES
from tests.support.cluster.cli_runner import pullback
from tests.support.servers.certificates import certificate

__all__ = ["certificate", "pullback"]

CONFIG_MAPS = "/api/v1/namespaces/{}/configmaps"
FOREIGN = {"name": "manual", "type": "rollback", "url": "http://flagger-loadtester.test/rollback"}
GATES = build_webhooks("http://pullback.pullback", "shop", "old")


def service(place, port, target=None, **spec):
    namespace, name = place.split("/")
    return {
        "metadata": {"namespace": namespace, "name": name},
        "spec": {"ports": [{"port": port, "targetPort": target}], **spec},
    }


STACK = [
    service("monitoring/prometheus-operated", 9090, clusterIP="None"),
    service("monitoring/kube-prometheus-stack-prometheus", 9090),
    service("monitoring/kube-prometheus-stack-alertmanager", 9093),
    service("monitoring/prometheus-node-exporter", 9100),
    service("istio-system/prometheus", 9090),
]


def test_the_services_of_common_charts_are_found():
    assert monitoring.find_url("alertmanager", STACK) == "http://kube-prometheus-stack-alertmanager.monitoring.svc:9093"
    assert "stack-prometheus.monitoring" in monitoring.find_url("prometheus", STACK, "monitoring")
    assert monitoring.find_url("prometheus", [service("a/prometheus-server", 80, 9090)]).endswith("server.a.svc:80")
    with pytest.raises(MissingError, match=r"several .*istio-system.*--prometheus URL"):
        monitoring.find_url("prometheus", STACK)


def test_on_openshift_the_services_with_tls_are_found():
    ports = {
        "prometheus-operated": 9090,
        "alertmanager-operated": 9093,
        "thanos-querier": 9091,
        "alertmanager-main": 9094,
    }
    services = [service(f"openshift-monitoring/{name}", port) for name, port in ports.items()]
    services.append(service("openshift-user-workload-monitoring/prometheus-operated", 9090))
    assert monitoring.find_url("prometheus", services) == "https://thanos-querier.openshift-monitoring.svc:9091"
    assert monitoring.find_url("alertmanager", services) == "https://alertmanager-main.openshift-monitoring.svc:9094"


async def test_a_service_is_called_through_the_api_server():
    async def echo(request):
        return web.json_response(request.path_qs)

    async with RawTestServer(echo) as server, aiohttp.ClientSession() as session:
        api = types.SimpleNamespace(send=lambda _, path, query, **__: session.get(server.make_url(path), params=query))
        endpoint = monitoring.Endpoint("http://prometheus.istio-system:9090/p/", STACK, api, None, access=ANONYMOUS)
        path = await endpoint.call("GET", "/rules", type="alert")
    assert path == "/api/v1/namespaces/istio-system/services/http:prometheus:9090/proxy/p/rules?type=alert"


async def test_polling_finds_a_silenced_probe_but_no_other_silenced_alert():
    silenced = {"status": {"silencedBy": ["1"]}, "startsAt": builders.ago(minutes=1)}
    labels = [{"alertname": "CanaryDown", "drill_mode": "probe"}, {"alertname": "PullbackDrill", "drill_mode": "probe"}]

    async def answer(request):
        return web.json_response([silenced | {"labels": one} for one in labels if request.query["silenced"] == "true"])

    async with RawTestServer(answer) as server, aiohttp.ClientSession() as session:
        query = AlertmanagerAlerts(
            session, urls=[str(server.make_url(""))], receiver="", is_selected=bool, bearer_token_file=None,
            username="", password_file=None, timeout=30, with_probes=True,ca_file=None, headers={},
        )  # fmt: skip
        assert [one.name for one in (await query.read_firing_alerts()).alerts] == ["PullbackDrill"]


def test_existing_webhooks_stay_and_get_the_current_password():
    def add(present):
        return webhooks.add(
            present, "pullback.pullback", "http://pullback.pullback", "shop", "new", gates=False, with_pre_rollout=False
        )

    own = ["pullback-rollback", "pullback-confirm-traffic-increase", "pullback-confirm-promotion"]
    assert [one["name"] for one in add([FOREIGN])] == ["manual", *own]
    assert add(add([FOREIGN])) == add([FOREIGN])
    assert add(GATES) == build_webhooks("http://pullback.pullback", "shop", "new")


def test_values_of_the_chart_replace_discovered_settings():
    polling = parse(
        "alert_polling: {interval: 9}", "chart", {}, "alert_polling: {interval: 5, receiver: x}"
    ).alert_polling
    assert (polling.interval, polling.receiver) == (9, "x")


async def set_webhooks(setup, listed):
    await setup.add_canary()
    await setup.merge(CANARIES, "podinfo", {"spec": {"analysis": {"webhooks": listed}}})
    return f"{setup.namespace}/podinfo"


async def test_unprotect_works_after_the_uninstallation(setup, pullback):
    name = await set_webhooks(setup, [FOREIGN, *GATES])
    assert (await pullback("unprotect", name))[0] == 1, "no confirmation"
    assert webhooks.read(yaml.safe_load((await pullback("unprotect", name, "-o", "yaml"))[1])) == [FOREIGN]
    assert len(webhooks.read(await setup.get(CANARIES, "podinfo"))) == 1 + len(GATES)
    assert (await pullback("unprotect", name, "--yes"))[0] == 0
    assert webhooks.read(await setup.get(CANARIES, "podinfo")) == [FOREIGN]


async def test_unprotect_does_not_advise_to_wait_for_the_rollback_of_a_pipeline(setup, pullback):
    await discovered_canary.create_release(setup, detection="act")
    name = f"{setup.namespace}/{discovered_canary.NAME}"
    await setup.create(CONFIG_MAPS, {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "own"}})
    await pullback("rollback", name, "--reason", "errors", "--wait", "0")
    _, out, _ = await pullback("unprotect", name, "--yes", "--installation", f"{setup.namespace}/own")
    assert "a rollback is active; deploy the next version, or run" in out


async def test_unprotect_keeps_the_webhook_of_an_active_rollback(setup, pullback):
    name = await set_webhooks(setup, GATES)
    await setup.create(CONFIG_MAPS, {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "own"}})
    await pullback("rollback", name, "--reason", "errors", "--wait", "0")
    code, out, _ = await pullback("unprotect", name, "--yes", "--installation", f"{setup.namespace}/own")
    assert (code, "a rollback is active" in out) == (1, True)
    assert [one["type"] for one in webhooks.read(await setup.get(CANARIES, "podinfo"))] == ["rollback"]


async def test_without_gates_a_pause_is_refused_and_nothing_soaks(setup, pullback):
    name = await set_webhooks(setup, GATES[:1])
    code, _, err = await pullback("pause", name)
    assert (code, "--gates" in err) == (1, True)
    printed = (await pullback("status", name))[1]
    assert ("in analysis" in printed, "soak" in printed) == (True, False)


async def test_polling_uses_the_authority_and_the_headers(certificate, tmp_path):
    tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    tls.load_cert_chain(certificate, tmp_path / "key.pem")

    async def answer(request):
        return web.json_response(
            [{"labels": {"alertname": request.headers["X-Scope-OrgID"]}, "startsAt": builders.ago(minutes=1)}]
        )

    server = RawTestServer(answer)
    await server.start_server(ssl=tls)
    async with contextlib.aclosing(types.SimpleNamespace(aclose=server.close)), aiohttp.ClientSession() as session:
        polling = {
            "alertmanager_urls": [str(server.make_url(""))],
            "ca_file": certificate,
            "headers": {"X-Scope-OrgID": "shop"},
        }
        query = build_alert_query(Settings(alert_polling=polling), session, bool)
        assert [one.name for one in (await query.read_firing_alerts()).alerts] == ["shop"]


async def test_a_webhook_that_self_heal_would_remove_protects_nothing(setup, pullback):
    name = await set_webhooks(setup, [FOREIGN])
    applications = "/apis/argoproj.io/v1alpha1/namespaces/{}/applications"
    await setup.create(applications, {
        "apiVersion": "argoproj.io/v1alpha1", "kind": "Application", "metadata": {"name": "app"},
        "spec": {"project": "default", "destination": {}, "syncPolicy": {"automated": {"selfHeal": True}}},
    })  # fmt: skip
    resources = [{"group": "flagger.app", "kind": "Canary", "namespace": setup.namespace, "name": "podinfo"}]
    await setup.merge(applications, "app", {"status": {"resources": resources}})
    tracking = {"argocd.argoproj.io/tracking-id": f"{setup.namespace}_app:flagger.app/Canary:{name}"}
    changed = {"metadata": {"annotations": tracking}, "spec": {"analysis": {"webhooks": [FOREIGN | {"name": "git"}]}}}
    await setup.merge(CANARIES, "podinfo", changed, manager="argocd-controller")
    config = "web: {flagger: {allow_anonymous: true}}"
    await setup.create(CONFIG_MAPS, {"metadata": {"name": "own"}, "data": {"pullback.yaml": config}})
    own = ("--installation", f"{setup.namespace}/own", "--url", "http://pullback.invalid", "--timeout", "5s")
    code, out, _ = await pullback("protect", name, "--yes", *own)
    assert (code, "will undo the webhook" in out.splitlines()[-1]) == (1, True), out
