"""A real API server with the objects of a company. No controller runs.

Pods and other built-in objects go straight into its etcd, with their status and managedFields. That takes seconds
instead of minutes.
"""

import asyncio
import base64
import collections
import datetime
import json
import pathlib
import subprocess
import sys
import time
import uuid

from tests.support.cluster import apiserver

_KINDS = {
    "Pod": ("v1", "pods"),
    "Service": ("v1", "services/specs"),
    "Deployment": ("apps/v1", "deployments"),
    "ReplicaSet": ("apps/v1", "replicasets"),
    "CanaryRevision": ("pullback.dev/v1alpha1", "pullback.dev/canaryrevisions"),
    "EndpointSlice": ("discovery.k8s.io/v1", "endpointslices"),
}
_EPOCH = time.time() - time.monotonic()
REVISIONS = {1: "5cdfc66d4d", 2: "7b8cb8dc5d"}


class Plane(apiserver.ControlPlane):
    """Its audit log has the requests of the daemon, and those of the commands, which run as alice."""

    _relay = ""

    def _apiserver_flags(self, etcd):
        self.etcd, policy = etcd, self._folder / "audit.json"
        rule = {
            "level": "Metadata",
            "users": [apiserver.DAEMON, "alice"],
            "omitStages": ["ResponseStarted", "ResponseComplete"],
        }
        policy.write_text(json.dumps({"apiVersion": "audit.k8s.io/v1", "kind": "Policy", "rules": [rule]}))
        return [
            *super()._apiserver_flags(etcd),
            f"--audit-policy-file={policy}",
            f"--audit-log-path={self._folder}/audit",
        ]

    def _spawn(self, name, *flags):
        """Apart from the stand-ins, so that the scheduler does not make them wait for each other."""
        with (self._folder / f"{pathlib.Path(name).name}.log").open("wb") as log:
            self._processes.append(
                subprocess.Popen([self._assets / name, *flags], stdout=log, stderr=log, start_new_session=True)
            )

    def start_relay(self):
        port = apiserver.free_port()
        self._spawn(
            sys.executable, pathlib.Path(__file__).with_name("cached_lists.py"), str(port), self.url.rpartition(":")[2]
        )
        self._relay = f"http://127.0.0.1:{port}"

    def write_kubeconfig(self, path, token):
        path.write_text(super().write_kubeconfig(path, token).read_text().replace(self.url, self._relay or self.url))
        return path

    @property
    def pid(self):
        return self._processes[1].pid

    def requests(self, user=apiserver.DAEMON):
        events = (json.loads(line) for line in (self._folder / "audit").read_text().split("\n")[:-1] if user in line)
        return collections.Counter(
            f"{event['verb']} {event.get('objectRef', {}).get('resource', '')}" for event in events
        )

    async def store(self, http, objects, *, delete=False):
        operations = []
        for document in objects:
            key = _encode(
                f"/registry/{_KINDS[document['kind']][1]}/{document['metadata']['namespace']}/{document['metadata']['name']}"
            )
            put = {"requestPut": {"key": key, "value": _encode(json.dumps(document, separators=(",", ":")))}}
            operations.append({"requestDeleteRange": {"key": key}} if delete else put)
        for start in range(0, len(operations), 50):
            async with http.post(f"{self.etcd}/v3/kv/txn", json={"success": operations[start : start + 50]}) as answer:
                assert answer.ok, await answer.text()


def _encode(text):
    return base64.b64encode(text.encode()).decode()


def clock():
    return asyncio.get_running_loop().time()


def utc_now():
    return datetime.datetime.fromtimestamp(_EPOCH + clock(), datetime.UTC)


def now():
    return utc_now().strftime("%Y-%m-%dT%H:%M:%SZ")


def _fields(value):
    """As in managedFields."""
    if isinstance(value, dict):
        return {".": {}} | {f"f:{name}": _fields(part) for name, part in value.items()}
    if isinstance(value, list) and value and isinstance(value[0], dict):
        keys = (json.dumps(dict([next(iter(part.items()))]), separators=(",", ":")) for part in value)
        return {f"k:{key}": _fields(part) for key, part in zip(keys, value, strict=False)}
    return {}


def build(kind, namespace, name, metadata, **parts):
    version, uid = _KINDS[kind][0], str(uuid.uuid5(uuid.NAMESPACE_OID, f"{kind}/{namespace}/{name}"))
    entry = {"operation": "Update", "apiVersion": version, "time": now(), "fieldsType": "FieldsV1"}
    managed = [entry | {"manager": f"of-{part}", "fieldsV1": {f"f:{part}": _fields(parts[part])}} for part in parts]
    own = {"namespace": namespace, "name": name, "uid": uid, "creationTimestamp": now(), "managedFields": managed}
    return {"apiVersion": version, "kind": kind, "metadata": metadata | own, **parts}


def template(app, image, port, container_name="app"):
    probe = {"httpGet": {"path": "/actuator/health", "port": port}, "periodSeconds": 10}
    container = {
        "name": container_name,
        "image": image,
        "ports": [{"containerPort": port, "name": "http", "protocol": "TCP"}],
        "env": [{"name": f"SHOP_SETTING_{n}", "value": f"a-value-of-the-usual-length-{n}"} for n in range(35)],
        "resources": {"requests": {"cpu": "500m", "memory": "1Gi"}, "limits": {"memory": "1Gi"}},
        "volumeMounts": [{"mountPath": f"/var/run/part-{n}", "name": f"part-{n}"} for n in range(6)],
        "readinessProbe": probe,
        "livenessProbe": probe,
    }
    return {
        "metadata": {"labels": {"app": app}, "annotations": {"prometheus.io/port": str(port)}},
        "spec": {"containers": [container], "volumes": [{"name": f"part-{n}", "emptyDir": {}} for n in range(6)]},
    }


def pods(namespace, exporters, of_template):
    """About 10 KB each."""
    steps = ("PodReadyToStartContainers", "Initialized", "Ready", "ContainersReady", "PodScheduled")
    running = {"ready": True, "started": True, "restartCount": 0, "state": {"running": {"startedAt": now()}}}
    status = {
        "phase": "Running",
        "startTime": now(),
        "conditions": [{"type": step, "status": "True", "lastTransitionTime": now()} for step in steps],
        "containerStatuses": [
            {"name": container["name"], "image": container["image"], "imageID": "sha256:" + "5e" * 32, **running}
            for container in of_template["spec"]["containers"]
        ],
    }
    pod = build("Pod", namespace, "", of_template["metadata"], spec=of_template["spec"], status=status)
    for number, exporter in enumerate(exporters):
        yield pod | {
            "metadata": pod["metadata"] | {"name": exporter.name, "uid": str(uuid.uuid4())},
            "spec": pod["spec"] | {"nodeName": f"node-{number}"},
            "status": status | {"podIP": exporter.address, "podIPs": [{"ip": exporter.address}]},
        }


def workload(namespace, service_name, of_template, exporters, revision, generation):
    """A Deployment with its ReplicaSet and its EndpointSlice."""
    labels, count = {"app": of_template["metadata"]["labels"]["app"]}, len(exporters)
    spec = {"replicas": count, "selector": {"matchLabels": labels}, "template": of_template}
    status = dict.fromkeys(("replicas", "readyReplicas", "availableReplicas", "updatedReplicas"), count)
    status["observedGeneration"], metadata = generation, {"labels": labels, "generation": generation}
    yield build("Deployment", namespace, labels["app"], metadata, spec=spec, status=status)
    yield build("ReplicaSet", namespace, f"{labels['app']}-{REVISIONS[revision]}", metadata, spec=spec, status=status)
    endpoints = [{"addresses": [exporter.address], "conditions": {"ready": True}} for exporter in exporters]
    metadata = {"labels": {"kubernetes.io/service-name": service_name}}
    yield build("EndpointSlice", namespace, service_name, metadata, addressType="IPv4", endpoints=endpoints)


def services(namespace, name):
    for suffix, app in (("", f"{name}-primary"), ("-primary", f"{name}-primary"), ("-canary", name)):
        spec = {"selector": {"app": app}, "ports": [{"name": "http", "port": 80, "targetPort": "http"}]}
        yield build("Service", namespace, name + suffix, {}, spec=spec | {"clusterIP": "None", "clusterIPs": ["None"]})
