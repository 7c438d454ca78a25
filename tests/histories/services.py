"""Three releases whose objects come, get other names and go at any moment, and an observer of invariant 28.

The service keeps one name, the records of all its releases, and the bake of a promoted version.
"""

import asyncio
import itertools

from tests.histories import faults
from tests.histories.applications import REVISIONS, ROLLBACKS
from tests.histories.history import RECOVERY_SECONDS
from tests.histories.pipelines import Pipeline
from tests.support.cluster import daemon_runner
from tests.support.cluster.passing_objects import LAYOUTS, PassingObjects
from tests.support.cluster.route_shapes import STABLE, Shape

SERVICES = list(itertools.product(LAYOUTS, (True, False)))
"""The layout, and whether the service is protected."""


class RecordObserver:
    """All records of releases have one name of the service, and none is deleted."""

    def __init__(self, run):
        self._run = run
        self.violations, self.writes, self.names = [], [], set()

    def note(self, text):
        self.writes.append((self._run.loop.time(), "", "pipeline", text))

    def check_write(self, resource, change):
        self.writes.append((self._run.loop.time(), "", resource, change))
        if resource == REVISIONS and change.stored.value.get("status", {}).get("routeAnnotations"):
            self.names.add(change.stored.value["spec"]["canaryRef"]["name"])


class ServiceHistory:
    def __init__(self, run, namespace, layout, *, is_protected):
        self._run, self._random, self._is_protected = run, run.loop.random, is_protected
        self.application, self.observer = Pipeline(run, namespace, Shape("Ingress")), RecordObserver(run)
        self._objects = PassingObjects(run.api, namespace, layout)
        self._stories = [self._random.choice([self._promote, self._fail, self._cancel]) for _ in range(2)]
        self._stories.append(self._promote)
        self._present = []

    def __str__(self):
        parts = self._objects.layout, "protected" * self._is_protected, *(one.__name__[1:] for one in self._stories)
        return f"{self.application.namespace} ({', '.join(filter(None, parts))})"

    async def prepare(self):
        self.application.deploy("v1", STABLE)
        self._objects.install()
        if self._is_protected:
            self._objects.protect()

    async def play(self):
        namespace = self.application.namespace
        disturbing = self._run.start_for(
            self.application, faults.disturb_namespace(self._run, namespace, faults.RECORDS)
        )
        self._run.on_calm(disturbing.cancel)
        versions = "v2", "v3", "v4"
        for version, story in zip(versions, self._stories, strict=True):
            await self._begin(version)
            await story(version)
        await self._run.calm.wait()
        await self._expect(lambda: self._read_phase("v4") == "Promoted", "the last promotion is recorded")
        assert all(map(self._read_phase, versions)), "invariant 28: the record of a release is gone"
        assert len(self.observer.names) == 1, f"invariant 28: the service had the names {self.observer.names}"
        assert self.observer.names == {"cart"} or not self._is_protected
        await asyncio.sleep(self._run.SETTLE_SECONDS)
        (canary,) = await self._read_canaries()
        assert {canary["name"]} == self.observer.names, f"invariant 28: the service is {canary['name']} now"
        assert "revert" in str(canary["next"]), "invariant 28: the promoted version has no bake"

    async def _begin(self, version):
        await asyncio.sleep(1)  # Kubernetes states its times in whole seconds, and they put the releases in order
        self.observer.note(f"deploys {version}")
        self._present = self._objects.list_objects(version)
        for manifest in self._random.sample(self._present, len(self._present)):
            self._objects.create(manifest)
            await self._pause()
        if self._run.api.list(ROLLBACKS, self.application.namespace) and self._objects.layout != "replicas":
            await self._repeat_step()
        await self._expect(lambda: self._read_phase(version) == "Analysing", f"{version} has a record")
        if self._objects.layout != "replicas" and self._random.random() < 0.5:
            self.observer.note("renames the route")
            before, self._present[-1] = self._present[-1], self._objects.build_route(version, "-b")
            steps = [lambda: self._objects.create(self._present[-1]), lambda: self._objects.delete(before)]
            for step in self._random.sample(steps, 2):
                step()
                await self._pause()

    async def _repeat_step(self):
        """A weight that comes before the image belongs to the version that was rolled back, and ends with it."""
        await self._expect(lambda: not self._list_open_rollbacks(), "the next version ends the rollback")
        self._objects.delete(self._present[-1])
        self._objects.create(self._present[-1])

    # Stories

    async def _promote(self, version):
        self.observer.note(f"promotes {version}")
        self.application.deploy(version, STABLE)
        await self._pause()
        await self._cancel(version)

    async def _fail(self, version):
        self.observer.note(f"rolls {version} back")
        (name,) = self.observer.names
        metadata = {"namespace": self.application.namespace, "name": f"of-{version}"}
        spec = {"canaryRef": {"name": name}, "reason": "errors"}
        self._run.api.create(
            {"apiVersion": "pullback.dev/v1alpha1", "kind": "Rollback", "metadata": metadata, "spec": spec}
        )

        def is_at_zero():
            status = self._run.api.read(ROLLBACKS, f"of-{version}", metadata["namespace"]).get("status", {})
            return "zeroedAt" in status and not self._objects.read_share(self._present[-1])

        await self._expect(is_at_zero, "invariant 6: the rollback holds 0%")
        await self._pause()
        await self._cancel(version)

    async def _cancel(self, _version):
        self.observer.note("deletes the canary")
        for manifest in self._random.sample(self._present, len(self._present)):
            self._objects.delete(manifest)
            await self._pause()

    # Their parts

    def _read_phase(self, version):
        records = self._run.api.list(REVISIONS, self.application.namespace)
        own = (record for record in records if record["spec"].get("images") == [f"cart:{version}"])
        return next((record.get("status", {}).get("phase") for record in own), None)

    def _list_open_rollbacks(self):
        records = self._run.api.list(ROLLBACKS, self.application.namespace)
        return [record for record in records if "completedAt" not in record.get("status", {})]

    async def _read_canaries(self):
        url = f"http://127.0.0.1:{self._run.replicas.port}/api/v1/canaries?namespace={self.application.namespace}"
        async with self._run.http.get(url, headers={"Authorization": f"Bearer {daemon_runner.TOKEN}"}) as answer:
            return (await answer.json())["canaries"]

    async def _expect(self, condition, what):
        await self._run.poll(lambda: self._run.calm.is_set() or condition(), within=3600)
        await self._run.until(condition, RECOVERY_SECONDS, what)

    async def _pause(self):
        await asyncio.sleep(self._random.choice([0, 0, 0.05, self._random.uniform(0, 8)]))
