"""The monitoring of a team that does not know Pullback: real Prometheus and Alertmanager, a pager, and an operator."""

import asyncio
import contextlib
import datetime
import json
import types

import aiohttp
import yaml
from aiohttp import web

from daemon.sandbox.programs.processes import Children, free_ports, wait_until_ready
from tests.support.cluster.daemon_runner import eventually

OPERATOR = "/apis/monitoring.coreos.com/v1/namespaces/monitoring"
SERIES = (
    'istio_requests_total{reporter="destination",destination_workload_namespace="shop",'
    'destination_workload="podinfo-primary",response_code="200"} 1\n'
)
KINDS = {"prometheuses": "Prometheus", "prometheusrules": "PrometheusRule", "servicemonitors": "ServiceMonitor"}


def write_operator_definitions(path, kinds=KINDS, group="monitoring.coreos.com"):
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    path.write_text(yaml.safe_dump_all({
        "apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
        "metadata": {"name": f"{plural}.{group}"},
        "spec": {
            "group": group, "scope": "Namespaced", "names": {"plural": plural, "kind": kind},
            "versions": [{"name": "v1", "served": True, "storage": True, "schema": schema}],
        },
    } for plural, kind in kinds.items()))  # fmt: skip
    return path


@contextlib.asynccontextmanager
async def run_monitoring(setup, binaries, folder, jobs=(), rules=()):
    """`setup` is for the namespace `monitoring`. Yields the alerts that have paged, and a way to fire one.

    ``jobs`` and ``rules`` are further scrape configurations and rules of the team. The operator loads only rules.
    """
    (folder / "team.rules").write_text(yaml.safe_dump({"groups": [{"name": "team", "rules": list(rules)}]}))
    pages = []
    own, prometheus, alertmanager = free_ports(3)

    async def serve(request):
        if request.method == "POST":
            pages.extend(one["labels"]["alertname"] for one in (await request.json())["alerts"])
        return web.Response(text=SERIES)

    def static(port):
        return {"static_configs": [{"targets": [f"127.0.0.1:{port}"]}]}

    programs = {
        "alertmanager": (alertmanager, 9093, ["--cluster.listen-address=", f"--storage.path={folder}/am"], {
            "route": {"receiver": "pager", "group_wait": "0s", "group_interval": "1s"},
            "receivers": [{"name": "pager", "webhook_configs": [{"url": f"http://127.0.0.1:{own}/"}]}],
        }),
        "prometheus": (prometheus, 9090, ["--web.enable-lifecycle", f"--storage.tsdb.path={folder}/tsdb"], {
            "global": {"scrape_interval": "1s", "external_labels": {"region": "eu", "prometheus_replica": "0"}},
            "rule_files": [f"{folder}/*.rules"],
            "scrape_configs": [{"job_name": "mesh", **static(own)}, *jobs],
            "alerting": {"alertmanagers": [static(alertmanager)]},
        }),
    }  # fmt: skip
    async with contextlib.AsyncExitStack() as exits:
        runner = web.ServerRunner(web.Server(serve), shutdown_timeout=0.1)
        await runner.setup()
        exits.push_async_callback(runner.cleanup)
        await web.TCPSite(runner, "127.0.0.1", own).start()
        children = await exits.enter_async_context(Children(folder / "logs"))
        session = await exits.enter_async_context(aiohttp.ClientSession())
        for name, (port, usual, flags, config) in programs.items():
            (folder / f"{name}.yaml").write_text(yaml.safe_dump(config))
            program = getattr(binaries, name)
            command = [program, f"--config.file={folder}/{name}.yaml", f"--web.listen-address=127.0.0.1:{port}", *flags]
            child = await children.start(name, command, folder=program.parent)
            await wait_until_ready(child, f"http://127.0.0.1:{port}/-/ready", session)
            spec = {"type": "ExternalName", "externalName": "127.0.0.1", "ports": [{"port": port, "targetPort": usual}]}
            service = {"apiVersion": "v1", "kind": "Service", "metadata": {"name": name}, "spec": spec}
            await setup.create("/api/v1/namespaces/{}/services", service)
        await setup.create(f"{OPERATOR}/prometheuses", {
            "apiVersion": "monitoring.coreos.com/v1", "kind": "Prometheus", "metadata": {"name": "main"},
            "spec": {f"{one}Selector": {"matchLabels": {"release": "stack"}} for one in ("rule", "serviceMonitor")},
        })  # fmt: skip

        async def load_rules():
            loaded = []
            for _ in range(2000):
                selected = (await setup.get(OPERATOR, "prometheusrules?labelSelector=release%3Dstack"))["items"]
                groups = [group for rule in selected for group in rule["spec"]["groups"]]
                if groups != loaded:
                    (folder / "operator.rules").write_text(json.dumps({"groups": (loaded := groups)}))
                    (await session.post(f"http://127.0.0.1:{prometheus}/-/reload")).close()
                await asyncio.sleep(0.5)

        async def has_scraped():
            async with session.get(f"http://127.0.0.1:{prometheus}/api/v1/query?query=istio_requests_total") as answer:
                return (await answer.json())["data"]["result"]

        async def fire(*, has_ended=False, **labels):
            alert = {"labels": {"region": "eu", **labels}}
            if has_ended:
                alert["endsAt"] = datetime.datetime.now(datetime.UTC).isoformat()
            (await session.post(f"http://127.0.0.1:{alertmanager}/api/v2/alerts", json=[alert])).close()

        await eventually(has_scraped, every=0.3)
        exits.callback(asyncio.create_task(load_rules()).cancel)
        yield types.SimpleNamespace(pages=pages, fire=fire, url=f"http://127.0.0.1:{prometheus}")
