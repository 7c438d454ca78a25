"""Runs each file of ``tests/data/cases`` with the daemon and the embedded API. Its README describes the format."""

import asyncio
import contextlib
import datetime
import json
import re
import socket

import pytest
import yaml

from daemon.sandbox.kubernetes_api import KubernetesApi
from tests.support.cluster import daemon_runner
from tests.support.cluster.api import CRDS, ROOT, Cluster

NAMESPACE = "shop"
TIMEOUT_SECONDS = 45


def read_cases():
    for path in sorted((ROOT / "tests/data/cases").glob("*.yaml")):
        case = yaml.load(path.read_text(), yaml.CSafeLoader)
        yield pytest.param(case, id=path.stem, marks=[pytest.mark.slow] if case.get("slow") else [])


def plural(kind):
    name = re.sub("(?<=[^aeiou])y$", "ie", kind.lower())
    return f"{name}es" if name.endswith("s") else f"{name}s"


def namespace_of(document):
    return document["metadata"].get("namespace", NAMESPACE)


def write_missing_definitions(objects, folder):
    shipped = {path.stem for directory in CRDS for path in directory.glob("*.yaml")}
    for api_version, kind in {(one["apiVersion"], one["kind"]) for one in objects}:
        group, _, version = api_version.rpartition("/")
        name = f"{plural(kind)}.{group}"
        if "." not in group or group == "networking.k8s.io" or name in shipped:
            continue
        schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
        path = folder / f"{name}.yaml"
        path.write_text(json.dumps({
            "apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "metadata": {"name": name},
            "spec": {"group": group, "scope": "Namespaced", "names": {"plural": plural(kind), "kind": kind},
                     "versions": [{"name": version, "served": True, "storage": True, "schema": schema}]},
        }))  # fmt: skip
        yield path


def find_key(value, key):
    if isinstance(value, dict) and key in value:
        return value[key]
    children = value.values() if isinstance(value, dict) else value if isinstance(value, list) else ()
    return next((found for child in children if (found := find_key(child, key)) is not None), None)


@pytest.fixture
async def cluster(case, tmp_path):
    """Always the embedded API: the cases share a namespace, and contain only the fields that matter."""
    objects = case.get("objects", ())
    definitions = [*CRDS, *write_missing_definitions(objects, tmp_path)] if objects else []
    async with KubernetesApi(definitions, sorted({NAMESPACE, *map(namespace_of, objects)})) as api:
        yield Cluster(api.kubeconfig(tmp_path / "kubeconfig"), api.url, api)


class Run:
    def __init__(self, http, pullback, port):
        self.http, self.pullback, self.port = http, pullback, port
        self.paths, self.answer, self.daemon = {}, (0, None), None

    def fill(self, value):
        def format_time(match):
            time = datetime.datetime.now(datetime.UTC) + datetime.timedelta(seconds=int(match[1] or 0))
            return time.strftime("%Y-%m-%dT%H:%M:%SZ")

        text = re.sub(r"\$\{now([+-]\d+)?\}", format_time, json.dumps(value))
        return json.loads(text.replace("${daemon}", f"http://127.0.0.1:{self.port}"))

    async def call(self, method, path, body=None):
        headers = {"Content-Type": "application/merge-patch+json"} if method == "PATCH" else {}
        query = {} if method == "GET" else {"fieldManager": "case"}
        async with self.http.request(method, path, json=self.fill(body), headers=headers, params=query) as response:
            assert response.ok, f"{method} {path}: {await response.text()}"
            return await response.json()

    async def create(self, document):
        version, name = document["apiVersion"], document["metadata"]["name"]
        prefix = "apis" if "/" in version else "api"
        collection = f"/{prefix}/{version}/namespaces/{namespace_of(document)}/{plural(document['kind'])}"
        self.paths.setdefault(f"{document['kind']}/{name}", f"{collection}/{name}")
        await self.call("POST", collection, {key: value for key, value in document.items() if key != "status"})
        if "status" in document:
            await self.call("PATCH", f"{collection}/{name}/status", {"status": document["status"]})

    async def play(self, step):
        match step:
            case {"patch": key, "with": patch}:
                await self.call("PATCH", self.paths[key] + ("/status" if "status" in patch else ""), patch)
            case {"alert": body}:
                self.answer = await self.daemon.alert(self.fill(body))
            case {"until": check}:
                await self.expect([check], TIMEOUT_SECONDS)
            case _:
                await asyncio.sleep(step["sleep"])

    async def expect(self, checks, timeout):
        deadline = asyncio.get_running_loop().time() + timeout
        while wrong := [seen for holds, seen in [await self.check(one) for one in checks] if not holds]:
            assert asyncio.get_running_loop().time() < deadline, "\n".join([*wrong, f"last answer: {self.answer}"])
            await asyncio.sleep(0.2)

    async def check(self, check):
        """Returns whether the check holds, and what was seen."""
        if "any" in check:
            results = [await self.check(one) for one in check["any"]]
            return any(holds for holds, _ in results), " and ".join(seen for _, seen in results)
        if "not" in check:
            holds, seen = await self.check(check["not"])
            return not holds, f"not {seen}"
        if "rollback" in check:
            statuses = [one.get("status", {}) for one in await self.rollbacks()]
            types = [condition["type"] for status in statuses for condition in status.get("conditions", ())]
            return check["rollback"] in types, f"{check}: {types}, {[one.get('message') for one in statuses]}"
        value = await self.read(check)
        holds = re.search(check["matches"], value, re.MULTILINE) if "matches" in check else value in check["in"]
        return bool(holds), f"{check}: {value}"

    async def read(self, check):
        match check:
            case {"command": words}:
                _, out, err = await self.pullback(*words, with_kubeconfig=False)
                assert not err.startswith("usage:"), err
                return out + err
            case {"get": path}:
                return (await self.daemon.get(path))[1]
            case {"answer": key}:
                return self.answer[0] if key == "status" else find_key(self.answer[1], key)
            case {"hook": hook, "canary": name}:
                records = [one for one in await self.rollbacks() if one["metadata"]["name"].startswith(f"{name}-")]
                body = {"name": name, "namespace": NAMESPACE, "phase": "Progressing"}
                return (await self.daemon.hook(hook, {**body, "checksum": find_key(records, "checksum") or ""}))[0]
        value = await self.call("GET", self.paths[check["object"]])
        for part in check["path"] if isinstance(check["path"], list) else check["path"].split("."):
            value = dict(enumerate(value)).get(int(part)) if isinstance(value, list) else (value or {}).get(part)
        return value

    async def rollbacks(self):
        version = (await self.call("GET", "/apis/pullback.dev"))["preferredVersion"]["groupVersion"]
        return (await self.call("GET", f"/apis/{version}/rollbacks"))["items"]


@pytest.fixture
def port():
    """Objects contain the URL of the daemon before it starts. The socket keeps the port from other tests."""
    with socket.socket() as reserved:
        reserved.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        reserved.bind(("127.0.0.1", 0))
        yield reserved.getsockname()[1]


@pytest.mark.parametrize("case", list(read_cases()))
async def test_case(case, cluster, http, pullback, port, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("KUBECONFIG", str(cluster.kubeconfig))
    monkeypatch.setenv("COLUMNS", "400")
    for name, content in case.get("files", {}).items():
        (tmp_path / name).write_text(content if isinstance(content, str) else yaml.safe_dump(content))
    run = Run(http, pullback, port)
    async with contextlib.AsyncExitStack() as stack:
        if "objects" in case:
            for document in case["objects"]:
                await run.create(document)
            config = {"detection": {"mode": "off"}, **case.get("config", {})}
            (tmp_path / "pullback.yaml").write_text(yaml.safe_dump(config))
            config["web"] = {**config.get("web", {}), "port": port}
            config["kubernetes"] = {"discovery_interval": 60, **config.get("kubernetes", {})}
            run.daemon = await stack.enter_async_context(daemon_runner.running(cluster, tmp_path, **config))
            monkeypatch.setenv("PULLBACK_CONFIG", str(tmp_path / "pullback.yaml"))
        bodies = case.get("alert", [])
        alerts = [{"alert": body} for body in (bodies if isinstance(bodies, list) else [bodies])]
        for step in [*case.get("before", ()), *alerts, *case.get("after", ())]:
            await run.play(step)
        await asyncio.sleep(case.get("wait", 0))
        await run.expect(case["expect"], TIMEOUT_SECONDS if run.daemon else 0)
