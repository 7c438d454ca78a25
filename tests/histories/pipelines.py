"""Three releases in a row from a pipeline of any shape, and an observer of invariants 20 and 28 for its kind of route.

A weight belongs to the version that was deployed when the pipeline applied it, and a rollback ends it. The rule of the
testers belongs to every version.
"""

import asyncio

import aiohttp

from tests.histories import faults
from tests.histories.applications import DEPLOYMENTS, ROLLBACKS
from tests.histories.history import RECOVERY_SECONDS
from tests.support.builders import objects as builders
from tests.support.cluster import route_shapes
from tests.support.cluster.route_shapes import API, CANARY, REST, STABLE, TESTERS, Shape
from tests.support.cluster.scripted_verdicts import HEALTHY, STRUCK, SUSPECT
from tests.support.simulation import network as simulation


class Pipeline:
    """Writes the objects of the service `cart`."""

    def __init__(self, run, namespace, shape):
        self._run, self._api, self.namespace, self.shape = run, run.api, namespace, shape

    @property
    def shares(self):
        return self.shape.read_shares(self._api.read(self.shape.resource, self.shape.name, self.namespace))

    def deploy(self, version, name=CANARY):
        manifest = route_shapes.deployment(self.namespace, name, version)
        if self._api.read(DEPLOYMENTS, name, self.namespace) is None:
            self._api.create(route_shapes.service(self.namespace, name))
            self._api.create(manifest)
        else:
            self._api.patch(DEPLOYMENTS, name, self.namespace, {"spec": manifest["spec"]}, manager=self.shape.tool)

    def is_ready(self, name=CANARY):
        deployment = self._api.read(DEPLOYMENTS, name, self.namespace)
        status = deployment.get("status", {})
        return status.get("observedGeneration") == deployment["metadata"]["generation"] and status.get("readyReplicas")

    async def apply(self, manifest):
        """Repeats a server-side apply while Pullback owns a field, as docs/how-to/helm.md advises."""
        async with aiohttp.ClientSession(self._api.url) as http:
            for _ in range(RECOVERY_SECONDS):
                if await self.shape.apply(http, self.namespace, manifest):
                    return
                await asyncio.sleep(2)
        raise AssertionError("invariant 28: the pipeline cannot apply its route")

    def delete_canary(self):
        if self.shape.kind == "Ingress":
            self._api.delete(self.shape.resource, CANARY, self.namespace)
        for resource in (DEPLOYMENTS, "services"):
            self._api.delete(resource, CANARY, self.namespace)

    def annotate(self, **values):
        metadata = {"annotations": builders.pullback_annotations(**values)}
        self._api.patch(self.shape.resource, self.shape.name, self.namespace, {"metadata": metadata})

    # For the run

    def notice_change(self):
        """No controller reacts."""

    def run_pods(self, _deployment, status):
        return status


class OwnerObserver:
    """No write of Pullback gives a rule more than the pipeline has given it for the deployed version."""

    def __init__(self, run, shape):
        self._run, self._shape = run, shape
        self.violations, self.writes = [], []
        self._given = []
        """The shares that the pipeline wants, each with the time since when."""

    @property
    def given(self):
        return self._given[-1][1]

    def note(self, text):
        self.writes.append((self._run.loop.time(), "", "pipeline", text))

    def give(self, shares):
        self._given.append((self._run.loop.time(), shares))
        self.note(f"wants {shares}")

    def end_weights(self):
        self.give({rule: share * (rule == TESTERS) for rule, share in self.given.items()})

    def check_write(self, resource, change):
        if (resource, change.key[1]) != (self._shape.resource, self._shape.name):
            return
        process, now = simulation.PROCESS.get(), self._run.loop.time()
        before = self._shape.read_shares(change.previous and change.previous.value)
        after = self._shape.read_shares(change.stored.value)
        if after != before:
            self.writes.append((now, "", process.name if process else "another client", f"sets {after}"))
        # A fault can hide the last change from Pullback, so each one since the last known one counts.
        known = [shares for since, shares in self._given if self._run.is_known(since)][-1:]
        possible = known + [shares for since, shares in self._given if not self._run.is_known(since)]
        for rule, share in after.items() if process else ():
            owned = max(shares[rule] for shares in possible)
            if share > max(before[rule], owned):
                self.violations.append(f"invariant 20 at {now:.2f} s: {rule} gets {share}%, its owner gave {owned}%")


class PipelineHistory:
    def __init__(self, run, namespace, kind):
        self._run, self._random = run, run.loop.random
        omits_zero, is_annotated = self._random.random() < 0.7, self._random.random() < 0.5
        shape = Shape(kind, omits_zero, self._random.choice(["kubectl", "helm"]), is_annotated)
        self.application, self.observer = Pipeline(run, namespace, shape), OwnerObserver(run, shape)
        self._deletes = self._random.random() < 0.5
        self._stories = [self._random.choice([self._fail, self._fail, self._hold, self._promote]) for _ in range(3)]

    def __str__(self):
        parts = self.application.shape, "deletes" * self._deletes, *(story.__name__[1:] for story in self._stories)
        return f"{self.application.namespace} ({', '.join(map(str, filter(None, parts)))})"

    async def prepare(self):
        pipeline = self.application
        pipeline.deploy("v1", STABLE)
        if pipeline.shape.kind == "Ingress":
            await pipeline.apply(route_shapes.ingress("cart", STABLE))
        self.observer.give(pipeline.shares)

    async def play(self):
        pipeline = self.application
        resources = (*faults.RECORDS, pipeline.shape.resource)
        disturbing = self._run.start_for(pipeline, faults.disturb_namespace(self._run, pipeline.namespace, resources))
        self._run.on_calm(disturbing.cancel)
        for version, story in zip(("v2", "v3", "v4"), self._stories, strict=True):
            await self._begin(version)
            await story(version)

    async def _begin(self, version):
        """The version gets nothing of its predecessor, and then the weights of its own steps."""
        pipeline = self.application
        self.observer.note(f"deploys {version}")
        pipeline.deploy(version)
        await self._expect(pipeline.is_ready, "the new pods are ready")
        await self._sleep(self._run.SETTLE_SECONDS, 30)
        assert not pipeline.shares[REST], "invariant 28: a version has a weight that nobody has given it"
        for weight in (10, 100)[: self._random.randint(1, 2)]:
            await self._apply(weight, api=self._random.choice([weight, weight, 100, 0]))
            await self._expect_given()
            await self._sleep(2, 15)

    # Stories

    async def _promote(self, version):
        self.observer.note(f"promotes {version}")
        self.application.deploy(version, STABLE)
        await self._expect(lambda: self.application.is_ready(STABLE), "stable runs the version")
        await self._end()

    async def _hold(self, version):
        """The pipeline can take its next step meanwhile. It gets its last weights back, and can then remove them."""
        pipeline, cause = self.application, self._random.choice(["pause", SUSPECT, STRUCK])
        self._restrict(cause, is_active=True)
        await self._run.calm.wait()
        await self._sleep(60, 70)  # a task that has failed often waits for up to a minute
        if self._random.random() < 0.5:
            limit = max(share for rule, share in pipeline.shares.items() if rule != TESTERS)  # one for all paths
            await self._apply(self._random.choice([0, 50, 100]))
            await self._expect(lambda: pipeline.shares[REST] <= limit, "invariant 18: the limit holds")
            await self._sleep(5, 15)
        self._restrict(cause, is_active=False)
        await self._expect_given(within=4 * RECOVERY_SECONDS)
        await self._promote(version)

    async def _fail(self, version):
        pipeline, name = self.application, f"of-{version}"
        self.observer.note(f"rolls {version} back")
        metadata = {"namespace": pipeline.namespace, "name": name}
        spec = {"canaryRef": {"name": pipeline.shape.name}, "reason": "errors"}
        self._run.api.create(
            {"apiVersion": "pullback.dev/v1alpha1", "kind": "Rollback", "metadata": metadata, "spec": spec}
        )
        self.observer.end_weights()

        def is_at_zero():
            status = self._run.api.read(ROLLBACKS, name, pipeline.namespace).get("status", {})
            return "zeroedAt" in status and not any(pipeline.shares.values())

        await self._expect(is_at_zero, "invariant 6: the rollback holds 0%")
        await self._sleep(2, 30)
        if self._random.random() < 0.3:
            self.observer.note("releases the rollback")
            released = {"annotations": {"pullback.dev/released-by": "ann"}}
            self._run.api.patch(ROLLBACKS, name, pipeline.namespace, {"metadata": released})
            await self._sleep(20, 30)
        if self._random.random() < 0.5:
            # A known limit: a server-side apply leaves no trace if it omits an annotation that Pullback has removed.
            is_unseen = (pipeline.shape.kind, pipeline.shape.tool) == ("Ingress", "helm")
            await self._end()
            if is_unseen and not self._deletes:
                self.observer.give(self.observer.given | {TESTERS: 100})

    # Their parts

    async def _end(self):
        """The pipeline sends all requests to stable."""
        await self._apply(0, testers=0)
        await self._expect_given()
        if self._deletes:
            self.observer.note("deletes the canary")
            self.application.delete_canary()
        await self._sleep(2, 20)

    def _restrict(self, cause, *, is_active):
        self.observer.note(f"{'begins' if is_active else 'ends'} {getattr(cause, 'evidence', cause)}")
        if cause == "pause":
            self.application.annotate(paused=str(is_active))
        else:
            self._run.verdicts.set(self.application.namespace, cause if is_active else HEALTHY)

    async def _apply(self, weight, *, api=None, testers=100):
        wanted = {TESTERS: testers, API: weight if api is None else api, REST: weight}
        shape = self.application.shape
        await self.application.apply(shape.render(weight, api=api, testers=testers))
        self.observer.give({rule: wanted[rule] for rule in shape.rules})

    async def _expect_given(self, within=RECOVERY_SECONDS):
        def has_given():
            return self.application.shares == self.observer.given

        await self._expect(has_given, "invariant 28: the route is as the pipeline has applied it", within)

    async def _expect(self, condition, what, within=RECOVERY_SECONDS):
        await self._run.poll(lambda: self._run.calm.is_set() or condition(), within=3600)
        await self._run.until(condition, within, what)

    async def _sleep(self, low, high):
        await asyncio.sleep(self._random.uniform(low, high))
