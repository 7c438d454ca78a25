"""Deploys versions as a pipeline does without a controller, and reads their records by version."""

from tests.support.cluster.canary_setup import DEPLOYMENTS
from tests.support.cluster.daemon_runner import eventually
from tests.support.cluster.discovered_canary import workload
from tests.support.cluster.staged_release_setup import REVISIONS


async def read_records(setup):
    return {record["spec"]["version"]: record for record in (await setup.get(REVISIONS, ""))["items"]}


async def wait_for_phases(setup, **expected):
    async def have_phases():
        records = await read_records(setup)
        return {version: record.get("status", {}).get("phase") for version, record in records.items()} == expected

    await eventually(have_phases, within=20)


async def deploy(setup, name, version):
    pod = workload(setup.namespace, "canary", version)["spec"]["template"]["spec"]
    template = {"metadata": {"labels": {"version": version}}, "spec": pod}
    await setup.merge(DEPLOYMENTS, name, {"spec": {"template": template}})
