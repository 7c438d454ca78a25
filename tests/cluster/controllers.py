"""Sets a service up under Flagger, Argo Rollouts or the stage driver, and deploys its new version."""

import asyncio

from tests.cluster import manifests
from tests.cluster.api import is_ready
from tests.cluster.scenarios import NEW, ORDINARY_STEP_SECONDS, ORDINARY_STEPS, STABLE, STEP_SECONDS, STEPS, Scenario
from tests.cluster.waiting import happens, until

FLAGGER, ARGO = "flagger.app/v1beta1", "argoproj.io/v1alpha1"
STAGE_PROFILE = "steps"
DECLARATION = {"pullback.dev/intended-change": "/cart"}


class Controller:
    workload_kind = ("apps/v1", "Deployment")
    workload_suffix = ""

    def __init__(self, api, name, scenario):
        self.api, self.name, self.scenario = api, name, scenario
        self.router = api.router
        self.steps, self.step_seconds = STEPS, scenario.step_seconds
        if scenario.has_ordinary_pace:
            self.steps, self.step_seconds = ORDINARY_STEPS, ORDINARY_STEP_SECONDS
        self.workload = name + self.workload_suffix

    def template(self, version, app=None):
        template = manifests.pod_template(
            self.name, app or self.workload, self.scenario, self.api.target.service_image, version
        )
        template["metadata"]["annotations"] = self.router.pod_annotations(self.scenario, version)
        return template

    def annotated(self, canary):
        canary["metadata"]["annotations"] = dict(DECLARATION) if self.scenario.behavior == "declared" else {}
        return canary

    def entries(self):
        """The objects between the gateway and the route with the weights."""
        if not self.scenario.is_internal:
            return self.router.entries(self.name)
        caller, scenario = f"caller-{self.name}", Scenario("undisturbed", "none", runtime="caller")
        template = manifests.pod_template(caller, caller, scenario, self.api.target.service_image, STABLE)
        template["spec"]["containers"][0]["args"] = [self.name, self.scenario.runtime]
        return [
            manifests.deployment(caller, template),
            manifests.service(caller, caller),
            self.router.direct_route(self.name, caller),
        ]

    def objects(self):
        raise NotImplementedError

    def ready_pods(self, version):
        return [pod for pod in self.api.pods(self.name, version) if is_ready(pod)]

    async def create(self):
        for body in self.objects():
            await self.api.create(body)
        await until(lambda: self.ready_pods(STABLE), "a stable pod")

    async def deploy(self):
        await self.api.patch(*self.workload_kind, self.workload, template=self.template(NEW))

    async def scale(self, pods):
        await self.api.patch(*self.workload_kind, self.workload, replicas=pods)

    def weight(self):
        return self.api.weight(self.name)

    def has_given_up(self):
        return self.api.has_rollback(self.name)


class Flagger(Controller):
    def __init__(self, api, name, scenario):
        super().__init__(api, name, scenario)
        self.interval = self.step_seconds

    def spec(self):
        return {
            **self.router.for_flagger(self.name, self.scenario),
            "targetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": self.name},
            "analysis": {"interval": f"{self.interval + 1}s", "threshold": 5, "stepWeights": self.steps},
        }

    def objects(self):
        return [
            manifests.deployment(self.name, self.template(STABLE), self.scenario.pods),
            self.annotated(manifests.resource(FLAGGER, "Canary", self.name, spec=self.spec())),
            *self.entries(),
        ]

    def phase(self):
        return self.api.status("Canary", self.name).get("phase")

    async def run_now(self, interval):
        """Flagger runs at once when the interval changes. This saves three idle intervals before the first step."""
        await self.api.patch(FLAGGER, "Canary", self.name, analysis={"interval": f"{interval}s"})

    def is_available(self, deployment):
        return self.api.status("Deployment", deployment).get("availableReplicas") == self.scenario.pods

    async def create(self):
        await super().create()
        await until(lambda: self.is_available(f"{self.name}-primary"), "the primary pods")
        await self.run_now(self.interval)
        await until(lambda: self.phase() == "Initialized", "Flagger to initialize the canary")

    async def deploy(self):
        if self.scenario.has_replicas:
            # Flagger has just run, so it notices the pods only after most of an interval.
            await self.run_now(self.interval + 1)
            await asyncio.sleep(self.interval / 4)
            await self.api.patch(
                *self.workload_kind, self.workload, template=self.template(NEW), replicas=self.scenario.pods
            )
            return
        await super().deploy()
        if self.scenario.has_ordinary_pace:
            await self.run_now(self.interval + 1)
            return
        # With a long interval, no regular run starts the first step just before the next change would end it.
        await self.run_now(2 * self.step_seconds)
        await happens(lambda: self.ready_pods(NEW) and self.is_available(self.name), STEP_SECONDS)
        await self.run_now(self.interval)

    def has_promoted(self):
        return self.phase() == "Succeeded"

    def has_given_up(self):
        return self.phase() == "Failed" or super().has_given_up()


class FlaggerWithCheck(Flagger):
    """At each step, Flagger asks the canary whether the database works."""

    def spec(self):
        spec = super().spec()
        url = f"http://{self.name}-canary.{self.api.namespace}/check"
        spec["analysis"]["webhooks"] = [{"name": "database", "type": "rollout", "url": url}]
        return spec


class Argo(Controller):
    workload_kind = (ARGO, "Rollout")

    def strategy(self):
        pause = {"pause": {"duration": self.step_seconds}}
        steps = [step for weight in self.steps for step in ({"setWeight": weight}, pause)]
        return {
            **self.router.for_argo(self.name, self.api.namespace),
            "minPodsPerReplicaSet": self.scenario.pods,
            "steps": steps,
        }

    def objects(self):
        spec = manifests.deployment(self.name, self.template(STABLE), self.scenario.pods)["spec"]
        spec["strategy"] = {"canary": self.strategy()}
        return [
            *self.router.split(self.name, self.scenario, {"stable": self.name, "canary": self.name}),
            *self.entries(),
            self.annotated(manifests.resource(ARGO, "Rollout", self.name, spec=spec)),
        ]

    async def create(self):
        await super().create()
        await until(lambda: self.api.status("Rollout", self.name).get("phase") == "Healthy", "a healthy Rollout")

    async def scale(self, pods):
        await self.api.patch(
            ARGO, "Rollout", self.name, replicas=pods, strategy={"canary": {"minPodsPerReplicaSet": pods}}
        )

    def has_promoted(self):
        return self.api.status("Rollout", self.name).get("phase") == "Healthy"

    def has_given_up(self):
        return self.api.status("Rollout", self.name).get("abort") or super().has_given_up()


class ArgoWithShrinkingStable(Argo):
    """Each version has only the pods for its weight."""

    def strategy(self):
        steps = [{"setWeight": 10}, {"pause": {"duration": 10}}, {"setWeight": 80}, {"pause": {"duration": 60}}]
        return super().strategy() | {"dynamicStableScale": True, "minPodsPerReplicaSet": 1, "steps": steps}

    def has_shrunk_stable(self):
        return len(self.ready_pods(STABLE)) < self.scenario.pods / 2


class ArgoWithoutRouter(Argo):
    """One Service selects both versions."""

    def __init__(self, api, name, scenario, **options):
        super().__init__(api, name, scenario, **options)
        if scenario.starts_slowly:
            # For a smaller weight, Argo Rollouts would add the canary's pod, and stable would keep all of its own.
            self.steps = (100 // scenario.pods,) * len(STEPS)

    def objects(self):
        route = self.router.direct_route(self.name, self.name)
        return [manifests.service(self.name, self.name), route, super().objects()[-1]]

    def strategy(self):
        return {"steps": super().strategy()["steps"]}

    def weight(self):
        return round(100 * len(self.ready_pods(NEW)) / self.scenario.pods)


class BlueGreen(ArgoWithoutRouter):
    def objects(self):
        *others, rollout = super().objects()
        rollout["spec"]["strategy"] = {"blueGreen": {"activeService": self.name, "autoPromotionSeconds": 10}}
        return [*others, rollout]

    def weight(self):
        return 100 if self.has_promoted() else 0


class StageDriver(Controller):
    workload_suffix = "-canary"

    def objects(self):
        stable = f"{self.name}-stable"
        *services, route = self.router.split(self.name, self.scenario, {"stable": stable, "canary": self.workload})
        self.annotated(route)["metadata"]["annotations"] |= {
            "pullback.dev/stage-driver": "true",
            "pullback.dev/profile": STAGE_PROFILE,
        }
        return [
            manifests.deployment(stable, self.template(STABLE, stable)),
            manifests.deployment(self.workload, self.template(STABLE), 0),
            *services,
            route,
            *self.entries(),
        ]

    async def deploy(self):
        await self.api.patch(
            *self.workload_kind, self.workload, template=self.template(NEW), replicas=self.scenario.pods
        )

    def has_promoted(self):
        return self.api.weight(self.name) == 100


BY_NAME = {
    "flagger": Flagger,
    "flagger-check": FlaggerWithCheck,
    "argo": Argo,
    "argo-dynamic": ArgoWithShrinkingStable,
    "none": StageDriver,
    "replicas": ArgoWithoutRouter,
    "blue-green": BlueGreen,
}
