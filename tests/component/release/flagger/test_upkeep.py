"""A deployment does not take Pullback's webhooks away, and Pullback takes no turns with a tool."""

import asyncio
import json

import pytest

from tests.support.cluster.canary_setup import CANARIES
from tests.support.cluster.daemon_runner import eventually
from tests.support.cluster.protected_flagger import OWN, protected_flagger
from tests.support.servers.notice_setup import notice_servers


@pytest.fixture
async def flagger(cluster, setup, tmp_path):
    async with protected_flagger(cluster, setup, tmp_path) as running:
        yield running


async def apply(setup, manager, hooks):
    """A server-side apply without force. Returns its status."""
    body = {"apiVersion": "flagger.app/v1beta1", "kind": "Canary", "metadata": {"name": "podinfo"}}
    body["spec"] = {"analysis": {"threshold": 5} | ({"webhooks": hooks} if hooks else {})}
    path, headers = f"{CANARIES.format(setup.namespace)}/podinfo", {"Content-Type": "application/apply-patch+yaml"}
    parameters = {"fieldManager": manager.removesuffix("!"), "force": str(manager.endswith("!")).lower()}
    async with setup.http.patch(path, data=json.dumps(body), headers=headers, params=parameters) as answer:
        return answer.status


@pytest.mark.parametrize("gates", [False, True], ids=["holds", "gates"])
async def test_the_same_webhooks_return_after_those_of_the_team(flagger, gates):
    await flagger.protect(flagger.team_webhook(), gates=gates)
    own = (await flagger.webhooks())[1:]
    team = [flagger.team_webhook("load", "rollout"), flagger.team_webhook()]
    for deployed in (team, team[::-1], None):
        await flagger.change(analysis={"webhooks": deployed})
        await flagger.until(flagger.webhooks, [*(deployed or ()), *own])


async def test_the_next_apply_has_no_conflict_and_can_remove_a_webhook_of_the_team(flagger, setup):
    async def is_handed_over():
        entries = (await flagger.read())["metadata"]["managedFields"]
        return [entry["manager"] for entry in entries if "f:webhooks" in str(entry)] == ["helm"]

    for manager, name in (("helm!", "first"), ("helm", "second"), ("helm", None)):
        assert await apply(setup, manager, name and [flagger.team_webhook(name)]) == 200
        await flagger.until(flagger.names, [*filter(None, [name]), *OWN])
        if name:
            await eventually(is_handed_over)


async def test_a_manifest_with_the_needed_webhooks_decides_about_the_others(flagger):
    await flagger.protect(gates=True)
    kept = [webhook for webhook in await flagger.webhooks() if webhook["type"] != "event"]
    await flagger.change(analysis={"webhooks": kept})
    await eventually(lambda: _lacks(flagger, "pullback-event"))

    await flagger.change(analysis={"webhooks": None})
    await flagger.until(flagger.webhooks, kept)


async def _lacks(flagger, text):
    return text not in str(await flagger.annotations())


async def test_webhooks_return_that_were_removed_while_no_daemon_ran(flagger):
    await flagger.system.stop()
    await flagger.change(analysis={"webhooks": None})
    async with flagger.system.open_daemon():
        await flagger.until(flagger.names, OWN)


@pytest.mark.parametrize("by", ["manifest", "command"])
async def test_a_team_ends_the_protection(flagger, setup, pullback, by):
    if by == "command":
        code, out, err = await pullback("unprotect", "podinfo", "-n", setup.namespace, "--yes")
        assert code == 0, out + err
    else:
        removed = {"pullback.dev/detection": None}
        await flagger.change(annotations=removed, analysis={"webhooks": [flagger.team_webhook()]})
    await eventually(lambda: _lacks(flagger, "pullback.dev/"))
    await asyncio.sleep(0.5)
    assert await flagger.names() == ["migrate"]


@pytest.mark.parametrize("source", ["another namespace", "another object"])
async def test_a_copied_annotation_restores_no_webhook(flagger, setup, source):
    copy = json.loads((await flagger.annotations())["pullback.dev/webhooks"])
    if source == "another object":
        copied = json.dumps(copy | {"object": f"{setup.namespace}/cart"})
    else:  # as 0.12.0 has stored it, without its object
        copied = json.dumps({"webhooks": copy["webhooks"]}).replace(f"//{setup.namespace}:", "//staging:")
    await flagger.change(annotations={"pullback.dev/webhooks": copied}, analysis={"webhooks": None})
    await asyncio.sleep(1)
    assert await flagger.names() == []


async def test_an_annotation_alone_gets_no_password(cluster, setup, tmp_path):
    async with protected_flagger(cluster, setup, tmp_path) as flagger:
        await flagger.change(annotations={"pullback.dev/webhooks": None}, analysis={"webhooks": None})
        await asyncio.sleep(0.5)
        assert "@" not in json.dumps(await flagger.read())


@pytest.mark.parametrize(
    ("manager", "tool", "restorations"),
    [("argocd-controller", "Argo CD", 1), ("kustomize-controller", "Flux", 1), ("an-operator", "A tool", 10)],
)
async def test_people_hear_once_what_to_commit(cluster, setup, tmp_path, pullback, manager, tool, restorations):
    async def remove_until_they_stay_away():
        for _ in range(restorations):
            await flagger.change(manager, analysis={"webhooks": [flagger.team_webhook()], "threshold": 7})
            await flagger.until(flagger.names, ["migrate", *OWN])
        await flagger.change(manager, analysis={"webhooks": [flagger.team_webhook()]})
        await flagger.until(_events, ["webhooks-removed"])
        await asyncio.sleep(0.5)
        assert await flagger.names() == ["migrate"]

    async def _events():
        return [key for key in servers.event_keys() if "webhooks" in key]

    async with (
        notice_servers(tmp_path) as servers,
        protected_flagger(cluster, setup, tmp_path, notices=servers.notices) as flagger,
    ):
        await remove_until_they_stay_away()
        _, out, _ = await pullback("status", "podinfo", "-n", setup.namespace, "-o", "json")
        protection = str(json.loads(out))

        # The next release is protected again, as far as the tool allows it.
        await flagger.system.simulator.deploy("2")
        await flagger.system.tick()
        await flagger.until(flagger.names, ["migrate", *OWN])
        restorations -= 1
        await remove_until_they_stay_away()

    (message,) = (text for text in map(str, servers.slack.messages) if "needs a commit" in text)
    for text in (message, protection):
        assert f"{tool} keeps removing" in text
        assert f"pullback protect {setup.namespace}/podinfo -o yaml" in text
    assert servers.pager.events == []
