"""The objects of a plan under each controller, and what their status says. ``objects`` are by ``Kind/name``."""

from tests.controllers import drivers
from tests.controllers.real_release import NAME
from tests.controllers.twins import team
from tests.controllers.twins.observation import End
from tests.support.traffic.canary_shares import MAIN_RULE, shares_by_rule

_HASH_LABEL = "rollouts-pod-template-hash"


class Argo:
    key = workload = drivers.ROLLOUT
    interval = 5
    restricted_seconds = 14
    """Longer than an analysis, so that its result arrives during the restriction."""
    quiet_seconds = 16
    """Longer than any timed step. A release that does nothing for this time waits for a person."""
    at_once = 24

    def __init__(self, plan, objects):
        self._plan, self._objects = plan, objects
        self._first_hash = None

    @staticmethod
    def command():
        flags = [flag for flag in drivers.Argo().flags() if flag != "--namespaced"]
        return drivers.Argo.program, *flags, "--qps=500", "--burst=1000", "--loglevel=warn"

    def manifests(self, team_url, _pullback_webhooks):
        """Triples of kind, name and spec."""
        for check in (team.PASSING, team.FAILING, team.INCONCLUSIVE):
            metric = {
                "name": check,
                "interval": f"{self.interval}s",
                "successCondition": f"result == '{team.PASSING}'",
                "failureCondition": f"result == '{team.FAILING}'",
                "provider": {"web": {"url": f"{team_url}/{check}", "jsonPath": "{$.result}"}},
            }
            for name, count in ((check, {"count": 2}), (f"endless-{check}", {})):
                if repr(name) in str(self._plan.strategy):
                    yield "AnalysisTemplate", name, {"metrics": [metric | count]}
        ((kind, strategy),) = self._plan.strategy.items()
        if kind == "blueGreen":
            services, routing = {"activeService": NAME, "previewService": drivers.CANARY}, {}
        elif self._plan.lost_share is not None:
            services, routing = {}, {}
        else:
            services = {"stableService": drivers.STABLE, "canaryService": drivers.CANARY}
            istio = {"virtualService": {"name": NAME, "routes": [MAIN_RULE]}}
            routing = {"trafficRouting": {"istio": istio, "managedRoutes": [{"name": "staff"}, {"name": "shadow"}]}}
            yield "VirtualService", NAME, drivers.virtual_service()
        for name in services.values():
            yield "Service", name, drivers.service()
        workload = drivers.workload(replicas=self._plan.replicas)
        yield "Rollout", NAME, workload | {"strategy": {kind: strategy | services | routing}}

    @property
    def _status(self):
        return self._objects.get(self.key, {}).get("status", {})

    def is_installed(self):
        self._first_hash = self._status.get("stableRS")
        return self._status.get("phase") == "Healthy"

    def step(self):
        """-1 before the release. A step with an analysis or an experiment begins when the status names its run."""
        if self._status["currentPodHash"] == self._first_hash:
            return -1
        if "blueGreen" in self._plan.strategy:
            return sum(field.endswith("AnalysisRunStatus") for field in self._status["blueGreen"])
        index, steps = self._status["currentStepIndex"], self._plan.strategy["canary"]["steps"]
        is_check = index < len(steps) and not steps[index].keys().isdisjoint({"analysis", "experiment"})
        has_run = not self._status["canary"].keys().isdisjoint({"currentStepAnalysisRunStatus", "currentExperiment"})
        return index - 1 if is_check and not has_run else index

    def end(self):
        if self._status.get("abort"):
            return End.ABORTED
        return End.PROMOTED if self._status["stableRS"] != self._first_hash else None

    def shares(self):
        if self._plan.lost_share is not None:
            return {}
        if "canary" in self._plan.strategy:
            return shares_by_rule(self._objects[drivers.ROUTE])
        rules = {MAIN_RULE: f"Service/{NAME}", "preview": f"Service/{drivers.CANARY}"}
        hashes = {rule: self._objects[key]["spec"]["selector"].get(_HASH_LABEL) for rule, key in rules.items()}
        return {rule: 100 for rule, selected in hashes.items() if selected != self._first_hash}

    def is_doomed(self):
        runs = (document for document in self._objects.values() if document["kind"] == "AnalysisRun")
        return any(run["spec"]["metrics"][0]["name"] == team.FAILING for run in runs)

    def progress(self):
        """Changes whenever the release does something."""
        if self.step() < 0:
            return "deployed"
        pauses = [condition["reason"] for condition in self._status.get("pauseConditions") or ()]
        if self._objects[self.key]["spec"].get("paused"):
            pauses.append("spec.paused")
        fields = self._status["canary"] | self._status["blueGreen"]
        checks = [run["status"] or "Pending" for field, run in fields.items() if field.endswith("AnalysisRunStatus")]
        checks += ["experiment"] if "currentExperiment" in fields else []
        return f"step {self._status.get('currentStepIndex', self.step())}, pauses {pauses}, checks {checks}"


class Flagger:
    key, workload = f"Canary/{NAME}", f"Deployment/{NAME}"
    interval = 10
    """The shortest that Flagger allows."""
    restricted_seconds = 25
    quiet_seconds = 25
    at_once = 21

    def __init__(self, plan, objects):
        self._plan, self._objects = plan, objects

    @staticmethod
    def command():
        return drivers.Flagger.program, *drivers.Flagger().flags(), "--kubeconfig-qps=500", "--log-level=info"

    def manifests(self, team_url, pullback_webhooks):
        """Triples of kind, name and spec."""
        strategy = self._plan.strategy
        provider = {"type": "prometheus", "address": f"{team_url}/{strategy['metric']}"}
        yield "MetricTemplate", "errors", {"provider": provider, "query": "errors"}
        yield "Deployment", NAME, drivers.workload(replicas=1)
        checks = {"pre-rollout": team.PRE_ROLLOUT, **strategy["gates"]}
        webhooks = [{"name": check, "type": type_, "url": f"{team_url}/{check}"} for type_, check in checks.items()]
        analysis = {
            "interval": f"{self.interval}s",
            "threshold": team.FLAGGER_THRESHOLD,
            "metrics": [{"name": "errors", "templateRef": {"name": "errors"}, "thresholdRange": {"max": 0.5}}],
            "webhooks": [*webhooks, *pullback_webhooks],
            **strategy["analysis"],
        }
        target = {"apiVersion": "apps/v1", "kind": "Deployment", "name": NAME}
        yield "Canary", NAME, {"targetRef": target, "service": {"port": 80}, "analysis": analysis}

    @property
    def _status(self):
        return self._objects.get(self.key, {}).get("status", {})

    def is_installed(self):
        return self._status.get("phase") == "Initialized"

    def step(self):
        """-1 before the release."""
        if self._status["phase"] == "Initialized":
            return -1
        analysis = self._plan.strategy["analysis"]
        if "iterations" in analysis:
            return self._status["iterations"]
        shares = self.shares()
        has_mirrored = bool(analysis.get("mirror") and shares)
        return has_mirrored + sum(weight <= shares.get(MAIN_RULE, 0) for weight in analysis["stepWeights"])

    def end(self):
        ends = {"Failed": End.ABORTED, **dict.fromkeys(("Promoting", "Finalising", "Succeeded"), End.PROMOTED)}
        return ends.get(self._status["phase"])

    def shares(self):
        return shares_by_rule(self._objects[drivers.ROUTE])

    def is_doomed(self):
        return self._status["failedChecks"] > 0

    def progress(self):
        """Changes whenever the release does something."""
        return f"step {self.step()}, {self._status['phase']}, {self._status['failedChecks']} failed checks"


BY_NAME = {"argo": Argo, "flagger": Flagger}
