"""How a user installs, deploys and promotes an application with each controller.

``weight`` is the percentage at which a new version waits. ``entry_services`` get requests without a route.
"""

from daemon.kubernetes.flagger.canary import build_webhooks
from daemon.server.authentication import webhook_password
from tests.controllers.real_release import NAME
from tests.support.builders import alb_ingresses as alb
from tests.support.cluster.apiserver import free_port
from tests.support.cluster.daemon_runner import WEBHOOK_SECRET
from tests.support.traffic.traffic_observer import is_ready

ROLLOUT, ROUTE = f"Rollout/{NAME}", f"VirtualService/{NAME}"
STABLE, CANARY = f"{NAME}-stable", f"{NAME}-canary"
ALB_INGRESSES = ["public", "internal"]
ANALYSED_STEPS = [{"setWeight": 25}, {"analysis": {"templates": [{"templateName": "smoke"}]}}, {"setWeight": 75}]
"""Without a pause step. No analysis ends, because no Job runs."""


def template(version, app=NAME):
    container = {"name": "app", "image": f"{NAME}:{version}", "ports": [{"containerPort": 80}]}
    return {"metadata": {"labels": {"app": app}}, "spec": {"containers": [container]}}


def workload(app=NAME, replicas=4):
    return {"replicas": replicas, "selector": {"matchLabels": {"app": app}}, "template": template("v1", app)}


def service(app=NAME):
    return {"selector": {"app": app}, "ports": [{"port": 80}], "clusterIP": "None"}


def virtual_service(weight=0, *, subsets=False):
    sides = (("stable", 100 - weight), ("canary", weight))
    route = [
        {"destination": {"host": NAME, "subset": side} if subsets else {"host": f"{NAME}-{side}"}, "weight": share}
        for side, share in sides
    ]
    return {"hosts": [NAME], "http": [{"name": "main", "route": route}]}


def ingress(backend):
    path = {"path": "/", "pathType": "Prefix", "backend": {"service": {"name": backend, "port": {"number": 80}}}}
    return {"ingressClassName": "nginx", "rules": [{"host": "cart.example", "http": {"paths": [path]}}]}


class Argo:
    program = "rollouts-controller"

    def __init__(self, router="istio", *, weight=25, reference="", spec=None, **strategy):
        self.router, self.weight = router, 100 if router == "blue-green" else weight
        self.entry_services = (NAME,) if router in {"replicas", "blue-green"} else ()
        self.workload, self.scaled = f"Deployment/{reference}" if reference else ROLLOUT, ROLLOUT
        self._reference, self._spec, self._strategy = reference, spec or {}, strategy

    def flags(self):
        return [
            "--namespaced", "--leader-elect=false", f"--metricsPort={free_port()}", f"--healthzPort={free_port()}",
            "--istio-api-version=v1", "--traffic-split-api-version=v1alpha2", "--traefik-api-group=traefik.io",
            "--traefik-api-version=traefik.io/v1alpha1",
        ]  # fmt: skip

    async def install(self, release):
        for name in (NAME, STABLE, CANARY):
            await release.create("Service", name, service())
        strategy = await (self._blue_green if self.router == "blue-green" else self._canary)(release)
        spec = workload() | {"strategy": strategy} | self._spec
        if self._reference:
            await release.create("Deployment", self._reference, workload(replicas=0))
            del spec["template"]
            spec["workloadRef"] = {"apiVersion": "apps/v1", "kind": "Deployment", "name": self._reference}
        await release.create("Rollout", NAME, spec)

    async def _blue_green(self, release):
        """The analysis after the switch never ends, because no Job runs."""
        await self._add_analysis(release)
        analysis = {"postPromotionAnalysis": {"templates": [{"templateName": "smoke"}]}}
        services = {"activeService": NAME, "previewService": CANARY}
        return {"blueGreen": services | analysis | {"abortScaleDownDelaySeconds": 5}}

    async def _add_analysis(self, release):
        pod = {"spec": {**template("test")["spec"], "restartPolicy": "Never"}}
        metric = {"name": "smoke", "provider": {"job": {"spec": {"template": pod}}}}
        await release.create("AnalysisTemplate", "smoke", {"metrics": [metric]})

    async def _canary(self, release):
        if self._strategy.get("steps") is ANALYSED_STEPS:
            await self._add_analysis(release)
        routing, services = {}, {"stableService": STABLE, "canaryService": CANARY}
        for router in self.router.split("+"):
            match router:
                case "istio" | "subsets" | "ping-pong":
                    await release.create("VirtualService", NAME, virtual_service(subsets=router == "subsets"))
                    routing["istio"] = {"virtualService": {"name": NAME, "routes": ["main"]}}
                case "nginx":
                    await release.create("Ingress", NAME, ingress(STABLE))
                    routing["nginx"] = {"stableIngress": NAME}
                case "alb" | "alb-ping-pong":
                    path = alb.path(NAME, prefix="/*") | {"pathType": "ImplementationSpecific"}
                    for name in ALB_INGRESSES:
                        await release.create("Ingress", name, alb.spec(path, host=f"{name}.example"))
                        # With managedRoutes, Argo Rollouts starts no pod while the Ingress has no annotation at all.
                        annotations = {f"{alb.PREFIX}/target-type": "ip"}
                        await release.patch(f"Ingress/{name}", metadata={"annotations": annotations})
                    routing["alb"] = {"ingresses": ALB_INGRESSES, "rootService": NAME, "servicePort": 80}
                    routing["alb"] |= self._strategy.get("trafficRouting", {}).get("alb", {})
                case "traefik":
                    backends = [{"name": name, "port": 80} for name in (STABLE, CANARY)]
                    await release.create("TraefikService", NAME, {"weighted": {"services": backends}})
                    routing["traefik"] = {"weightedTraefikServiceName": NAME}
                case "smi":
                    routing["smi"] = {"rootService": NAME}
        if self.router == "subsets":
            subsets = [{"name": name, "labels": {"app": NAME}} for name in ("stable", "canary")]
            await release.create("DestinationRule", NAME, {"host": NAME, "subsets": subsets})
            rule = {"name": NAME, "stableSubsetName": "stable", "canarySubsetName": "canary"}
            routing["istio"]["destinationRule"], services = rule, {}
        elif self.router.endswith("ping-pong"):
            services = {"pingPong": {"pingService": STABLE, "pongService": CANARY}}
        canary = {"steps": [{"setWeight": self.weight}, {"pause": {}}]} | self._strategy
        if routing:
            canary |= services | {"trafficRouting": canary.get("trafficRouting", {}) | routing}
            if "dynamicStableScale" not in canary:
                canary.setdefault("abortScaleDownDelaySeconds", 5)
        return {"canary": canary}

    async def deploy(self, release, version):
        await release.patch(self.workload, spec={"template": template(version)})

    async def promote(self, release):
        await release.patch(ROLLOUT, status={"promoteFull": True})

    def is_waiting(self, release):
        status = release.status(ROLLOUT)
        return status.get("phase") == "Paused" or "AnalysisRunStatus" in str(status)

    def is_settled(self, release):
        return release.status(ROLLOUT).get("phase") == "Healthy"


class Flagger:
    """The provider is a flag of the controller, as in Flagger's tutorials. A promotion needs the end of a pause."""

    program, weight, entry_services, scaled = "flagger", 25, (), f"Deployment/{NAME}"

    def __init__(self, provider="istio", **analysis):
        self.provider, self._analysis = provider, analysis or {"stepWeights": [self.weight]}

    def flags(self):
        return [
            f"--mesh-provider={self.provider}", f"--port={free_port()}", "--control-loop-interval=1s",
            f"--metrics-server=http://127.0.0.1:{free_port()}",
        ]  # fmt: skip

    async def install(self, release):
        password = webhook_password(WEBHOOK_SECRET, release.namespace)
        webhooks = build_webhooks(f"http://127.0.0.1:{release.port}", release.namespace, password)
        spec = {
            "targetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": NAME},
            "service": {"port": 80},
            "analysis": {"interval": "10s", "threshold": 5, "webhooks": webhooks, **self._analysis},
        }
        if self.provider == "nginx":
            await release.create("Ingress", NAME, ingress(NAME))
            spec["ingressRef"] = {"apiVersion": "networking.k8s.io/v1", "kind": "Ingress", "name": NAME}
        if self.provider == "gatewayapi:v1":
            spec["service"] |= {"hosts": ["cart.example"], "gatewayRefs": [{"name": "public"}]}
        await release.create("Deployment", NAME, self.workload())
        await release.create("Canary", NAME, spec)

    def workload(self):
        return workload(replicas=2) | {"template": self.template("v1")}

    def template(self, version):
        return template(version)

    async def deploy(self, release, version):
        await self._pause(release, None)
        await release.patch(self.scaled, spec={"template": self.template(version)})
        await release.until(lambda: release.percent(version) == self.weight)
        await self._pause(release, "true")

    async def promote(self, release):
        await self._pause(release, None)

    async def _pause(self, release, value):
        await release.patch(f"Canary/{NAME}", metadata={"annotations": {"pullback.dev/paused": value}})

    def is_waiting(self, release):
        return release.status(f"Canary/{NAME}").get("canaryWeight") == self.weight

    def is_settled(self, release):
        return release.status(f"Canary/{NAME}").get("phase") in {"Initialized", "Succeeded"}


class NoController:
    program, weight, entry_services, scaled = "", 25, (), f"Deployment/{CANARY}"

    async def install(self, release):
        for name in (STABLE, CANARY):
            await release.create("Service", name, service(name))
            await release.create("Deployment", name, workload(name, 2))
        await release.create("VirtualService", NAME, virtual_service())

    async def deploy(self, release, version):
        await release.patch(self.scaled, spec={"replicas": 2, "template": template(version, CANARY)})
        await release.until(lambda: sum(map(is_ready, release.pods(version))) == 2)
        await release.patch(ROUTE, spec=virtual_service(self.weight))

    async def promote(self, release):
        await release.patch(ROUTE, spec=virtual_service(100))
        await release.command("finish", "--yes")

    def is_waiting(self, release):
        return release.status(self.scaled).get("replicas") == 2

    def is_settled(self, release):
        return release.status(f"Deployment/{STABLE}").get("readyReplicas") == 2


DRIVERS = {
    "argo-istio": Argo(),
    "argo-subsets": Argo("subsets"),
    "argo-ping-pong": Argo("ping-pong"),
    "argo-nginx": Argo("nginx"),
    "argo-alb": Argo("alb"),
    "argo-alb-ping-pong": Argo("alb-ping-pong"),
    "argo-traefik": Argo("traefik"),
    "argo-smi": Argo("smi"),
    "argo-two-routers": Argo("istio+smi"),
    "argo-replicas": Argo("replicas"),
    "argo-blue-green": Argo("blue-green"),
    "argo-workload-ref": Argo(reference="cart-template"),
    "argo-dynamic-scale": Argo(dynamicStableScale=True),
    "argo-max-weight": Argo(
        "nginx", steps=[{"setWeight": 250}, {"pause": {}}], trafficRouting={"maxTrafficWeight": 1000}
    ),
    "flagger-istio": Flagger(),
    "flagger-nginx": Flagger("nginx"),
    "flagger-traefik": Flagger("traefik"),
    "flagger-gateway-api": Flagger("gatewayapi:v1"),
    "flagger-contour": Flagger("contour"),
    "flagger-smi": Flagger("smi:v1alpha2"),
    "none-istio": NoController(),
}
