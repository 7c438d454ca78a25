"""One service has two canaries at once. A rollback stays with its version (invariant 6)."""

import asyncio

import pytest

from tests.support.cluster import team_pipeline
from tests.support.cluster.incident_setup import NAMESPACE
from tests.support.cluster.passing_objects import DEPLOYMENTS, SERVICES, WEIGHT, PassingObjects
from tests.support.cluster.route_shapes import CANARY, Shape


class Canaries:
    def __init__(self, incident, layout):
        self.incident, self.objects = incident, PassingObjects(incident.api, NAMESPACE, layout)

    async def create(self, version):
        for manifest in self.objects.list_objects(version):
            self.objects.create(manifest)
        await asyncio.sleep(20)

    async def delete(self, version):
        for manifest in self.objects.list_objects(version):
            self.objects.delete(manifest)
        await asyncio.sleep(20)

    async def create_route_again(self, version, pause):
        workload, *_, route = self.objects.list_objects(version)
        self.incident.api.patch(DEPLOYMENTS, workload["metadata"]["name"], NAMESPACE, {"spec": {"replicas": 2}})
        self.objects.delete(route)
        await asyncio.sleep(pause)
        self.objects.create(route)
        await asyncio.sleep(30)

    async def roll_back(self, name):
        spec = {"canaryRef": {"name": name}, "reason": "errors"}
        metadata = {"namespace": NAMESPACE, "name": "by-hand"}
        self.incident.api.create(
            {"apiVersion": "pullback.dev/v1alpha1", "kind": "Rollback", "metadata": metadata, "spec": spec}
        )
        await asyncio.sleep(40)

    def read_shares(self, *versions):
        return [self.objects.read_share(self.objects.list_objects(version)[-1]) for version in versions]

    async def read_names(self):
        return {one["version"]: one["name"] for one in (await self.incident.read("canaries"))["canaries"]}


def run(scenario, folder, layout="ingress", *, is_protected=True):
    """The scenario begins when v2 is the only canary."""

    async def main(team):
        for resource in (DEPLOYMENTS, SERVICES):
            team.incident.api.delete(resource, CANARY, NAMESPACE)
        canaries = Canaries(team.incident, layout)
        canaries.objects.install()
        if is_protected:
            canaries.objects.protect()
        await canaries.create("v2")
        await scenario(canaries)

    team_pipeline.run(main, folder, Shape("VirtualService"), has_route=False)


@pytest.mark.parametrize("pause", [0, 30])
@pytest.mark.parametrize("layout", ["ingress", "route"])
def test_a_rolled_back_version_stays_at_zero_with_a_new_route(tmp_path, layout, pause):
    async def scenario(canaries):
        await canaries.create("v3")
        names = await canaries.read_names()
        await canaries.roll_back("cart")
        await canaries.create_route_again("v2", pause)

        assert canaries.read_shares("v2", "v3") == [0, WEIGHT]
        assert (await canaries.read_names(), len(canaries.incident.rollbacks)) == (names, 1)

    run(scenario, tmp_path, layout)


@pytest.mark.parametrize("layout", ["ingress", "route", "replicas"])
def test_a_rolled_back_version_that_returns_beside_its_fix_is_rolled_back_again(tmp_path, layout):
    async def scenario(canaries):
        await canaries.roll_back("cart")
        await canaries.delete("v2")
        await canaries.create("v3")
        await canaries.create("v2")

        assert canaries.read_shares("v2", "v3") == [0, WEIGHT]
        assert (await canaries.read_names())["v3"] == "cart"

    run(scenario, tmp_path, layout)


def test_a_canary_by_replicas_does_not_take_the_name_by_the_alphabet(tmp_path):
    async def scenario(canaries):
        await canaries.create("v10")
        await canaries.roll_back("cart")

        assert canaries.read_shares("v2", "v10") == [0, WEIGHT]

    run(scenario, tmp_path, "replicas")


def test_a_fix_gets_the_name_when_the_rolled_back_canary_is_deleted(tmp_path):
    """Helm creates the new objects before it deletes the old ones."""

    async def scenario(canaries):
        await canaries.roll_back("cart")
        await canaries.create("v3")
        await canaries.delete("v2")

        assert (await canaries.read_names(), canaries.read_shares("v3")) == ({"v3": "cart"}, [WEIGHT])

    run(scenario, tmp_path)


def test_a_second_canary_does_not_rename_its_service(tmp_path):
    async def scenario(canaries):
        await canaries.create("v3")
        for version in ("v2", "v3"):
            await canaries.delete(version)
        await canaries.create("v4")

        assert await canaries.read_names() == {"v4": "cart"}

    run(scenario, tmp_path, is_protected=False)
