"""One application under a real controller, with Pullback. No container runs: this module marks the pods as ready."""

import asyncio
import contextlib
import datetime
import json
import os
import subprocess

from tests.support.builders import objects as builders
from tests.support.cluster import controller_recordings
from tests.support.cluster.apiserver import free_port
from tests.support.cluster.daemon_runner import running
from tests.support.traffic import traffic_observer

NAME = "cart"
API_VERSIONS = {
    "Pod": "v1",
    "Service": "v1",
    "Deployment": "apps/v1",
    "ReplicaSet": "apps/v1",
    "Rollout": "argoproj.io/v1alpha1",
    "AnalysisTemplate": "argoproj.io/v1alpha1",
    "Canary": "flagger.app/v1beta1",
    "VirtualService": "networking.istio.io/v1",
    "DestinationRule": "networking.istio.io/v1",
    "Ingress": "networking.k8s.io/v1",
    "TraefikService": "traefik.io/v1alpha1",
    "HTTPRoute": "gateway.networking.k8s.io/v1",
    "HTTPProxy": "projectcontour.io/v1",
    "TrafficSplit": "split.smi-spec.io/v1alpha2",
    "Rollback": "pullback.dev/v1alpha1",
    "CanaryRevision": "pullback.dev/v1alpha1",
}
_FURTHER_VERSIONS = {
    "AnalysisRun": "argoproj.io/v1alpha1",
    "Experiment": "argoproj.io/v1alpha1",
    "MetricTemplate": "flagger.app/v1beta1",
}
"""Kinds that a ``RealRelease`` does not watch."""
WAIT_SECONDS = 90


def api_version(kind):
    return (API_VERSIONS | _FURTHER_VERSIONS)[kind]


def collection(kind):
    version = api_version(kind)
    plural = {"Canary": "canaries", "Ingress": "ingresses", "HTTPProxy": "httpproxies"}.get(kind, f"{kind.lower()}s")
    return f"/{'apis' if '/' in version else 'api'}/{version}/namespaces/{{}}/{plural}"


def now():
    return datetime.datetime.now(datetime.UTC)


@contextlib.contextmanager
def process(folder, program, *flags):
    # For an ALB, Argo Rollouts creates a client of AWS. It must not look for a metadata service.
    environment = {"HOME": str(folder), "AWS_EC2_METADATA_DISABLED": "true"}
    with (
        (folder / f"{program.name}.log").open("wb") as log,
        subprocess.Popen([program, *flags], stdout=log, stderr=log, cwd=folder, env=environment) as started,
    ):
        try:
            yield started
        finally:
            started.kill()


class RealRelease:
    """``objects`` has the objects of the namespace by ``Kind/name``. ``broken`` has versions and pods that fail."""

    def __init__(self, driver, cluster, setup, pullback, folder, settings, manager="pipeline"):
        self.manager = manager
        self.driver, self.namespace, self.port = driver, setup.namespace, free_port()
        self.objects, self.events, self.broken, self.starts_pods = {}, [], set(), True
        self._cluster, self.setup, self._pullback, self._folder = cluster, setup, pullback, folder
        self._settings, self._marks, self._daemon_stack = settings, [], contextlib.AsyncExitStack()

    async def start(self, stack, assets):
        tasks = [asyncio.create_task(one) for one in (self._run_kubelet(), *map(self._watch, API_VERSIONS))]
        stack.push_async_callback(cancel_all, tasks)
        if self.driver.program:
            flags = [f"--kubeconfig={self._cluster.kubeconfig}", f"--namespace={self.namespace}", *self.driver.flags()]
            self.controller = stack.enter_context(process(self._folder, assets / self.driver.program, *flags))
        await stack.enter_async_context(self._daemon_stack)
        await self.restart_daemon()
        await self.driver.install(self)
        await self.until(lambda: self.driver.is_settled(self) and self.percent("v1") == 100)

    async def stop_daemon(self):
        await self._daemon_stack.aclose()

    async def restart_daemon(self):
        await self.stop_daemon()
        settings = {
            "web": {"port": self.port},
            "kubernetes": {"namespaces": [self.namespace], "discovery_interval": 15, "timeout": 10},
            "lease": {"namespace": self.namespace, "duration": 15, "renew_deadline": 10, "retry_period": 1},
            "proof": {"window": 1, "read_interval": 0.5},
            "detection": {"mode": "off"},
        }
        daemon = running(self._cluster, self._folder, **settings | self._settings)
        self.daemon = await self._daemon_stack.enter_async_context(daemon)

    # What people and alerts do

    async def create(self, kind, name, spec):
        document = {"apiVersion": API_VERSIONS[kind], "kind": kind, "metadata": {"name": name}, "spec": spec}
        path = collection(kind).format(self.namespace)
        async with self.setup.http.post(path, json=document, params={"fieldManager": self.manager}) as response:
            assert response.status == 201, await response.text()

    async def patch(self, key, manager=None, **body):
        kind, name = key.split("/")
        if kind == "Rollout":
            # Argo Rollouts can miss a change that closely follows its own write.
            await self.until(
                lambda: all((now() - at).total_seconds() > 1 for at, _, one in self.events if one["kind"] == kind)
            )
        path = f"{name}/status" if "status" in body else name
        await self.setup.merge(collection(kind), path, body, manager=manager or self.manager)

    async def deploy(self, version):
        """Returns when the version waits at its first step, and Pullback has recorded it."""
        await self.driver.deploy(self, version)
        await self.until(lambda: self.percent(version) == self.driver.weight and self.driver.is_waiting(self))
        await self.until(lambda: self.revision(version).get("phase") == "Analysing")

    async def promote(self, version):
        await self.driver.promote(self)
        await self.until(lambda: self.revision(version).get("phase") == "Promoted" and self.percent(version) == 100)
        await self.until(lambda: self.driver.is_settled(self))

    async def alert(self, severity="critical", **fields):
        """Returns the reason of the decision."""
        fingerprint = {"critical": "c" * 16, "warning": "a" * 16}[severity]
        alert = builders.alert(self.namespace, NAME, severity=severity, fingerprint=fingerprint, **fields)
        status, answer = await self.daemon.alert(builders.webhook(alert))
        assert status == 200, answer
        return answer["alerts"][0]["reason"]

    async def command(self, name, *options, exit_code=0):
        code, out, err = await self._pullback(name, NAME, "-n", self.namespace, *options)
        assert code == exit_code, out + err
        return out

    # What has happened

    def of_kind(self, kind):
        return [one for one in self.objects.values() if one["kind"] == kind]

    def status(self, key):
        return self.objects.get(key, {}).get("status", {})

    def revision(self, version):
        records = (one for one in self.of_kind("CanaryRevision")[::-1] if f"{NAME}:{version}" in one["spec"]["images"])
        return next(records, {}).get("status", {})

    def condition(self, type_):
        """The message of this condition of the newest Rollback."""
        conditions = [
            one for last in self.of_kind("Rollback")[-1:] for one in last.get("status", {}).get("conditions", ())
        ]
        return next((one["message"] for one in conditions if one["type"] == type_), "")

    def pods(self, version):
        return [pod for pod in self.of_kind("Pod") if traffic_observer.version_of(pod) == version]

    def ready(self, version):
        """The ready pods, as the ReplicaSets and Deployments report them."""
        owners = self.of_kind("ReplicaSet") + self.of_kind("Deployment")
        same = (one for one in owners if traffic_observer.version_of(one["spec"]["template"]) == version)
        return max((one["status"].get("readyReplicas", 0) for one in same), default=0)

    def percent(self, version, objects=None):
        return traffic_observer.percent((objects or self.objects).values(), version, self.driver.entry_services)

    def history(self, version):
        """The percentage of the version after each write, with the written object.

        With a router, each pass of an aborted Rollout points the canary Service at the canary pods and then at stable.
        So that switch does not count as the end of the traffic.
        """
        objects = {}
        for type_, document in self._ordered_events():
            if not self._is_switch_to_stable(objects, document):
                traffic_observer.apply_event(objects, type_, document)
            yield self.percent(version, objects), document

    def seen_at(self, written):
        """When a watch has delivered this object of ``history``."""
        return next(at for at, _, document in self.events if document is written)

    def _is_switch_to_stable(self, objects, document):
        if (document["kind"], document["metadata"]["name"]) != ("Service", f"{NAME}-canary"):
            return False
        status = objects.get(f"Rollout/{NAME}", {}).get("status", {})
        selected = document["spec"]["selector"].get("rollouts-pod-template-hash")
        return bool(status.get("abort")) and selected == status.get("stableRS") and not self.driver.entry_services

    def find_outages(self):
        def is_broken_pod(type_, document):
            return type_ == "MODIFIED" and document["kind"] == "Pod" and not traffic_observer.is_ready(document)

        return traffic_observer.find_outages(self._ordered_events(), self.driver.entry_services, is_broken_pod)

    async def until(self, condition):
        deadline = asyncio.get_running_loop().time() + WAIT_SECONDS
        while not condition():
            assert asyncio.get_running_loop().time() < deadline, self._describe()
            await asyncio.sleep(0.05)

    def mark(self, name, version="v2"):
        self._marks.append((len(self.events), name, self.percent(version)))

    def save(self, name):
        if os.environ.get("RECORD_CONTROLLERS"):
            controller_recordings.write(name, self.namespace, self.events, self._marks)

    def _ordered_events(self):
        """One etcd has all kinds, so their resource versions give the order of the writes."""
        events = (one[1:] for one in self.events if one[2]["kind"] != "Deployment")  # only real pods count
        return sorted(events, key=lambda one: int(one[1]["metadata"]["resourceVersion"]))

    def _describe(self):
        (self._folder / "objects.json").write_text(json.dumps(self.objects, indent=1))
        phases = [
            f"{key}: {self.status(key)['phase']} {self.status(key).get('message', '')}"
            for key in self.objects
            if "phase" in self.status(key) and not key.startswith("Pod/")
        ]
        shares = traffic_observer.shares(self.objects.values(), self.driver.entry_services)
        return "\n".join([f"timeout; objects and logs are in {self._folder}", str(shares), *phases])

    async def _watch(self, kind):
        async with self.setup.http.get(
            collection(kind).format(self.namespace), params={"watch": "true", "resourceVersion": "0"}
        ) as response:
            async for line in response.content:
                event = json.loads(line)
                self.events.append((now(), event["type"], event["object"]))
                traffic_observer.apply_event(self.objects, event["type"], event["object"])

    async def _run_kubelet(self):
        headers = {"Content-Type": "application/merge-patch+json"}
        while True:
            for pod in self.of_kind("Pod"):
                is_ready = self.broken.isdisjoint({traffic_observer.version_of(pod), pod["metadata"]["name"]})
                if traffic_observer.is_ready(pod) is not is_ready and (self.starts_pods or not is_ready):
                    ready = {"type": "Ready", "status": str(is_ready), "lastTransitionTime": f"{now():%FT%TZ}"}
                    status = {"phase": "Running", "conditions": [ready]}
                    path = f"{collection('Pod').format(self.namespace)}/{pod['metadata']['name']}/status"
                    async with self.setup.http.patch(path, json={"status": status}, headers=headers) as response:
                        assert response.status in {200, 404}, await response.text()
            for route in self.of_kind("HTTPRoute") + self.of_kind("HTTPProxy"):
                await self._accept_route(route, headers)
            await asyncio.sleep(0.1)

    async def _accept_route(self, route, headers):
        """No gateway runs, so this writes its report."""
        condition = {"status": "True", "message": "", "lastTransitionTime": route["metadata"]["creationTimestamp"]}
        condition["observedGeneration"] = route["metadata"]["generation"]
        if route["kind"] == "HTTPProxy":
            status = {"conditions": [condition | {"type": "Valid", "reason": "Valid"}]}
        else:
            accepted = [condition | {"type": name, "reason": name} for name in ("Accepted", "ResolvedRefs")]
            parent = {"parentRef": route["spec"]["parentRefs"][0], "controllerName": "example.com/gateway"}
            status = {"parents": [parent | {"conditions": accepted}]}
        if route.get("status") != status:
            path = f"{collection(route['kind']).format(self.namespace)}/{route['metadata']['name']}/status"
            async with self.setup.http.patch(path, json={"status": status}, headers=headers) as response:
                assert response.status in {200, 404}, await response.text()


async def cancel_all(tasks):
    for task in tasks:
        task.cancel()
    results = await asyncio.gather(*tasks, return_exceptions=True)
    assert [one for one in results if isinstance(one, Exception)] == []
