"""Without its Deployment, a canary has the revision of its newest record, in whichever order a start reads objects."""

import itertools

import pytest

from daemon.app.cluster_view import build_cluster_view, build_event_handlers
from daemon.app.dependencies import Dependencies
from daemon.cli.cluster import connect
from daemon.kubernetes import informer, listing
from daemon.model.canary import CanaryRef
from tests.support.builders import objects as builders
from tests.support.cluster.canary_setup import DEPLOYMENTS, ROUTES
from tests.support.cluster.daemon_runner import configuration, running
from tests.support.cluster.discovered_canary import NAME, create_release, to
from tests.support.cluster.finish_setup import CANARY, STABLE
from tests.support.cluster.pipeline import deploy, read_records, wait_for_phases
from tests.support.cluster.staged_release_setup import REVISIONS


async def read_revisions_in_each_order(settings, ref):
    revisions = set()
    async with connect(settings) as client:
        lister = listing.Lister(client, [ref.namespace])
        handlers = build_event_handlers(build_cluster_view(settings, client, Dependencies()))
        lists = []
        for index, (versions, _) in enumerate(handlers):
            _, objects, _ = await lister.list_kind(versions)
            if objects:
                lists.append((index, objects))
        for ordered_lists, arrange in itertools.product(itertools.permutations(lists), (list, reversed)):
            view = build_cluster_view(settings, client, Dependencies())
            receivers = [receive for _, receive in build_event_handlers(view)]
            for index, objects in ordered_lists:
                for received in arrange(objects):
                    receivers[index](informer.Event.UPDATED, received)
            revisions.add(view.store.canary(ref).revision)
    return revisions


@pytest.mark.parametrize("has_opt_in", [True, False], ids=["opt-in route", "one route"])
@pytest.mark.parametrize(
    ("stable_version", "phase", "destinations"),
    [
        pytest.param("v5", "Promoted", [to("stable")], id="promoted"),
        pytest.param("v5", "Analysing", [to("stable")], id="promoted while the daemon was stopped"),
        pytest.param("v4", "Analysing", [to("stable", 100), to("canary", 0)], id="stopped at 0"),
        pytest.param("v4", "Analysing", [to("stable")], id="removed while the daemon was stopped"),
        pytest.param("v4", "Cancelled", [to("stable", 100), to("canary", 0)], id="cancelled"),
    ],
)
async def test_the_first_of_two_releases_never_counts(
    cluster, setup, tmp_path, has_opt_in, stable_version, phase, destinations
):
    await create_release(setup, weight=50)
    async with running(cluster, tmp_path):
        await wait_for_phases(setup, v4="Analysing")
        await deploy(setup, STABLE, "v4")
        await deploy(setup, CANARY, "v5")
        await wait_for_phases(setup, v4="Promoted", v5="Analysing")
    records = await read_records(setup)
    for version, status in (("v4", {"startedAt": builders.ago(minutes=30)}), ("v5", {"phase": phase})):
        await setup.merge(REVISIONS, f"{records[version]['metadata']['name']}/status", {"status": status})
    await deploy(setup, STABLE, stable_version)
    await setup.merge(ROUTES, NAME, {"spec": {"http": [{"route": destinations}]}})
    await setup.delete(DEPLOYMENTS, CANARY)
    if not has_opt_in:
        await setup.delete(ROUTES, f"{NAME}-opt-in")

    settings = configuration(cluster.kubeconfig, tmp_path)
    revisions = await read_revisions_in_each_order(settings, CanaryRef(setup.namespace, NAME))

    expected = "" if phase == "Cancelled" else records["v5"]["status"]["revision"]
    assert revisions == {expected}
