"""Buttons in Slack, with a fake Slack and the permissions of the chart."""

import asyncio
import copy
import json
from collections.abc import AsyncIterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import aiohttp
import pytest

from daemon.app.dependencies import SystemClock, SystemRandom
from daemon.oncall.actions import button_service
from daemon.oncall.notices import notifiers
from daemon.oncall.notices.notifiers import NotifierDependencies
from daemon.oncall.notices.notifiers.slack_buttons import SlackSocket
from tests.chart.rendering import render
from tests.support.builders import objects as builders
from tests.support.builders.objects import Json
from tests.support.cluster import gitops_setup
from tests.support.cluster.api import Cluster
from tests.support.cluster.canary_setup import CANARIES, DEPLOYMENTS, CanarySetup
from tests.support.cluster.daemon_runner import Daemon, eventually, running
from tests.support.cluster.daemon_with_flagger import get_canary
from tests.support.cluster.revert_setup import image, promoted, ticking
from tests.support.cluster.settings_setup import BAD, GOOD, with_good_setting
from tests.support.cluster.shared_cluster import (
    ACCESS_KINDS,
    NAMESPACE_BINDINGS,
    NAMESPACE_ROLES,
    RELEASE,
    SharedCluster,
    create_if_missing,
    shared_cluster,
)
from tests.support.servers.notifier_servers import SLACK_TOKEN
from tests.support.servers.slack_app import APP_TOKEN, SlackApp

__all__ = ["shared_cluster"]

REVISIONS = "/apis/pullback.dev/v1alpha1/namespaces/{}/canaryrevisions"
ADA, BOB, EVE, STRANGER = "U0ADA", "U0BOB", "U0EVE", "U0STRANGER"
USERS = {ADA: "ada@example.com", BOB: "bob@example.com", EVE: "eve@example.com"}
"""Ada may approve, Bob has no role, and Pullback may not impersonate Eve."""


@dataclass(frozen=True, slots=True)
class Workspace:
    """A Slack workspace, and the canary whose messages it gets."""

    slack: SlackApp
    setup: CanarySetup

    async def roll_back(self, daemon: Daemon) -> Json:
        """Returns the message about the rollback, when it has all buttons."""
        status, answer = await daemon.alert(builders.webhook(builders.alert(self.setup.namespace)))
        assert status == 200, answer
        return await self.message("Release", "Show evidence")

    async def message(self, *buttons: str) -> Json:
        async def found() -> Json | None:
            return next((one for one in self.slack.cards if set(buttons) <= set(names(one))), None)

        message: Json = await eventually(found)
        return message

    async def dialog(self, message: Json, button: str, person: str = ADA) -> Json:
        count = len(self.slack.views)
        await self.slack.click(message, button, person)

        async def opened() -> bool:
            return len(self.slack.views) > count

        await eventually(opened)
        return self.slack.views[-1]

    async def refusal(self) -> str:
        """Returns the text of the only message that one person alone sees."""

        async def shown() -> bool:
            return bool(self.slack.ephemeral)

        await eventually(shown)
        (message,) = self.slack.ephemeral
        self.slack.ephemeral.clear()
        return f"{message['user']}: " + " ".join(one["text"]["text"] for one in message["blocks"])

    async def reply(self, message: Json, text: str) -> Json:
        async def posted() -> Json | None:
            return next((one for one in self.slack.thread(message["ts"]) if text in one["text"]), None)

        found: Json = await eventually(posted)
        return found

    async def recorded(self, text: str) -> None:
        """Waits until the timeline of a revision has an entry with this text."""

        async def found() -> bool:
            async with self.setup.http.get(REVISIONS.format(self.setup.namespace)) as response:
                records = (await response.json())["items"]
            entries = [one for record in records for one in record.get("status", {}).get("timeline", [])]
            return any(one["kind"] == "action" and text in one["text"] for one in entries)

        await eventually(found)


def names(message: Json) -> list[str]:
    return [
        one["text"]["text"] for block in message["blocks"] if block["type"] == "actions" for one in block["elements"]
    ]


@pytest.fixture
async def slack() -> AsyncIterator[SlackApp]:
    async with SlackApp() as server:
        yield server


def channels(slack: SlackApp, folder: Path) -> Json:
    """Returns the group ``notices`` of the settings."""
    for name, secret in {"bot": SLACK_TOKEN, "app": APP_TOKEN}.items():
        (folder / name).write_text(f"{secret}\n", encoding="utf-8")
    channel = {
        "kind": "slack", "token_file": str(folder / "bot"), "channel": "C0DEPLOYS", "api_url": slack.url,
        "timeout": 5, "buttons": {"app_token_file": str(folder / "app"), "users": USERS},
    }  # fmt: skip
    return {"channels": {"team": channel}}


async def connected(slack: SlackApp, count: int = 1) -> None:
    """Waits until the daemon has opened this number of connections, and the last one is open."""

    async def found() -> bool:
        return slack.opened == count and bool(slack.sockets)

    await eventually(found)


async def allow(shared: SharedCluster) -> None:
    """Creates the roles of the chart for Ada and Bob, and binds Ada to the role for approvers."""
    allowed = {person: user for person, user in USERS.items() if person != EVE}
    buttons = {"app_token_file": "/app", "users": allowed}
    channel = {"kind": "slack", "token_file": "/bot", "channel": "C0DEPLOYS", "buttons": buttons}
    values = {
        "rbac": {"namespaces": [shared.shop.namespace]},
        "people": {"allowImpersonation": True},
        "config": {"notices": {"channels": {"team": channel}}},
    }
    for manifest in render(values, name=RELEASE, namespace=RELEASE):
        if manifest["metadata"]["name"] == f"{RELEASE}-impersonation":
            await create_if_missing(shared.shop.http, ACCESS_KINDS[manifest["kind"]], manifest)
    subject = {"kind": "User", "name": USERS[ADA], "apiGroup": "rbac.authorization.k8s.io"}
    for role in (f"{RELEASE}-approver", "evidence"):
        reference = {"kind": "ClusterRole", "name": role, "apiGroup": "rbac.authorization.k8s.io"}
        binding = {"metadata": {"name": role}, "roleRef": reference, "subjects": [subject]}
        await shared.shop.create(NAMESPACE_BINDINGS, binding)
    rules = [{"apiGroups": [""], "resources": ["configmaps"], "verbs": ["get"]}]
    reader = {"metadata": {"name": "evidence"}, "rules": rules}
    await create_if_missing(shared.shop.http, ACCESS_KINDS["ClusterRole"], reader)


@pytest.fixture
async def workspace(shared_cluster: SharedCluster, slack: SlackApp) -> Workspace:
    await allow(shared_cluster)
    await shared_cluster.shop.add_canary()
    return Workspace(slack, shared_cluster.shop)


@pytest.fixture
async def daemon(shared_cluster: SharedCluster, workspace: Workspace, tmp_path: Path) -> AsyncIterator[Daemon]:
    async with shared_cluster.running(notices=channels(workspace.slack, tmp_path)) as found:
        await connected(workspace.slack)
        yield found


async def test_a_person_releases_a_rollback(
    shared_cluster: SharedCluster, workspace: Workspace, daemon: Daemon
) -> None:
    message = await workspace.roll_back(daemon)
    view = await workspace.dialog(message, "Release")
    assert "The rollback of" in view["blocks"][0]["text"]["text"]
    assert (await workspace.setup.record())["metadata"]["annotations"].get("pullback.dev/released-by") is None

    await workspace.slack.confirm(view, ADA, "it was <the> network")
    record = await workspace.setup.record("Completed")
    written = record["metadata"]["annotations"]
    assert written["pullback.dev/released-by"] == "ada@example.com"
    assert written["pullback.dev/released-reason"] == "it was <the> network"
    reply = await workspace.reply(message, "ada@example.com ended the rollback")
    assert "it was &lt;the&gt; network" in reply["text"]
    await workspace.recorded("ada@example.com (U0ADA) clicked release: opened the dialog")
    await workspace.recorded("ada@example.com (U0ADA) clicked release: ada@example.com ended")
    if (emulator := shared_cluster.daemon.emulator) is not None:
        found = {(one.impersonated_user, one.verb, one.resource) for one in emulator.requests if one.impersonated_user}
        assert found == {("ada@example.com", "patch", "rollbacks")}

    # The buttons of an ended rollback, and a second confirmation, do nothing.
    await workspace.message("Show evidence")
    await workspace.slack.confirm(view, ADA, "again")
    assert "has already ended" in await workspace.refusal()


@pytest.mark.parametrize(
    ("person", "problem"),
    [
        (STRANGER, "The configuration of Pullback has no Kubernetes user for U0STRANGER."),
        (BOB, 'User "bob@example.com" cannot patch resource "rollbacks"'),
        (EVE, "cannot impersonate"),
    ],
)
async def test_without_the_right_a_person_gets_the_command(
    workspace: Workspace, daemon: Daemon, person: str, problem: str
) -> None:
    message = await workspace.roll_back(daemon)
    if person == STRANGER:
        await workspace.slack.click(message, "Release", person)
    else:
        await workspace.slack.confirm(await workspace.dialog(message, "Release", person), person, "please")
    refusal = await workspace.refusal()
    assert refusal.startswith(f"{person}: Nothing is changed.")
    assert problem in refusal
    assert f"pullback release podinfo -n {workspace.setup.namespace} --reason ..." in refusal
    await workspace.recorded(f"({person}) clicked release: refused" if person in USERS else f"{person} clicked release")
    assert "pullback.dev/released-by" not in (await workspace.setup.record())["metadata"]["annotations"]


async def test_the_evidence_is_posted_once(workspace: Workspace, daemon: Daemon) -> None:
    message = await workspace.roll_back(daemon)
    for _ in range(2):
        await workspace.slack.click(message, "Show evidence", ADA)
    reply = await workspace.reply(message, "Evidence in ConfigMap")
    assert "canary      " in reply["blocks"][1]["text"]["text"]
    await workspace.slack.click(message, "Show evidence", BOB)
    assert 'User "bob@example.com" cannot get resource "configmaps"' in await workspace.refusal()
    assert len(workspace.slack.thread(message["ts"])) == 1


async def test_hostile_payloads_change_nothing(workspace: Workspace, daemon: Daemon) -> None:
    message = await workspace.roll_back(daemon)
    view = await workspace.dialog(message, "Release")
    (release, _) = next(one for one in message["blocks"] if one["type"] == "actions")["elements"]
    target = json.loads(release["value"])

    # Another message, another channel, another record.
    other = {"type": "message", "message_ts": "1.2", "channel_id": message["channel"]}
    await workspace.slack.click(message, "Release", ADA, container=other)
    assert "not the current message" in await workspace.refusal()
    for changed in ({"key": target["key"] + "0"}, {"canary": "other"}, {"namespace": "kube-system"}):
        action = {"action_id": release["action_id"], "value": json.dumps(target | changed)}
        await workspace.slack.click(message, "Release", ADA, actions=[action])
        assert "no record for this message" in await workspace.refusal()

    # No valid payload.
    action = {"action_id": "pullback-delete", "value": release["value"]}
    await workspace.slack.click(message, "Release", ADA, actions=[action])
    payloads: list[Any] = [None, [], "x", {}, {"type": "block_actions"}, {"type": "view_submission", "view": {"id": 1}}]
    for payload in payloads:
        await workspace.slack.send(payload)
    await workspace.slack.send({"type": "view_submission", "user": {"id": "<@U1>"}, "view": view})
    await workspace.slack.sockets[-1].send_str("{")
    await workspace.slack.sockets[-1].send_str("[" * 100_000)

    assert len(workspace.slack.views) == 1
    assert workspace.slack.opened == 1
    assert "pullback.dev/released-by" not in (await workspace.setup.record())["metadata"]["annotations"]


async def test_a_repeated_envelope_counts_once(workspace: Workspace, daemon: Daemon) -> None:
    message = copy.deepcopy(await workspace.roll_back(daemon))  # the end of the rollback removes the button
    view = await workspace.dialog(message, "Release")
    payload = {"type": "view_submission", "user": {"id": ADA}, "view": view}
    for _ in range(2):
        await workspace.slack.send(payload, "the-same")
    await workspace.reply(message, "ended the rollback")
    await workspace.slack.click(message, "Release", STRANGER)
    await workspace.refusal()
    assert len(workspace.slack.thread(message["ts"])) == 1


async def test_a_person_sees_that_slack_did_not_open_the_dialog(workspace: Workspace, daemon: Daemon) -> None:
    message = await workspace.roll_back(daemon)
    await workspace.slack.click(message, "Release", ADA, trigger_id="an-expired-trigger")
    assert "Click the button again" in await workspace.refusal()
    assert await workspace.dialog(message, "Release")


@pytest.mark.parametrize(("reason", "problem"), [
    ("refresh_requested", ""), ("warning", ""),
    ("too_many_websockets", "too many connections"), ("link_disabled", "Socket Mode is switched off"),
])  # fmt: skip
async def test_an_announced_end_of_a_connection_is_a_problem_only_if_a_new_one_does_not_help(
    slack: SlackApp, tmp_path: Path, reason: str, problem: str
) -> None:
    reports: list[str] = []
    async with aiohttp.ClientSession() as session:
        client: Any = None
        dependencies = NotifierDependencies(session, client, SystemClock())
        built: Any = notifiers.build(channels(slack, tmp_path)["channels"], dependencies)
        socket = SlackSocket(
            built, lambda _: asyncio.sleep(0), session,
            report=lambda _, text: reports.append(text), random_source=SystemRandom(),
        )  # fmt: skip
        task = asyncio.create_task(socket.run())
        await connected(slack)
        await slack.sockets[-1].send_json({"type": "disconnect", "reason": reason})
        await connected(slack, 2)
        task.cancel()
        await asyncio.wait([task])
    found = [one for one in reports if one]
    assert len(found) == bool(problem)
    assert problem in "".join(found)


async def test_lost_connections_are_replaced(workspace: Workspace, daemon: Daemon) -> None:
    message = await workspace.roll_back(daemon)
    view = await workspace.dialog(message, "Release")
    await workspace.slack.sockets[-1].send_json({"type": "disconnect", "reason": "refresh_requested"})
    await connected(workspace.slack, 2)
    # Until Slack closes the old connection, it can still use it.
    await workspace.slack.send({"type": "view_submission", "user": {"id": ADA}, "view": view}, connection=0)
    await workspace.reply(message, "ended the rollback")

    workspace.slack.refused = "internal_error"
    await workspace.slack.sockets[-1].close()
    requests = len(workspace.slack.requests)

    async def tried() -> bool:
        return len(workspace.slack.requests) > requests

    await eventually(tried)
    workspace.slack.refused = ""
    await connected(workspace.slack, 3)
    await workspace.slack.click(message, "Show evidence", ADA)
    await workspace.reply(message, "Evidence in ConfigMap")


async def test_people_approve_a_promotion(shared_cluster: SharedCluster, workspace: Workspace, tmp_path: Path) -> None:
    slack, setup = workspace.slack, workspace.setup
    groups: Any = {"policy": {"promotion": {"approval": "required"}}, "notices": channels(slack, tmp_path)}
    async with shared_cluster.running(**groups) as daemon:
        await connected(slack)
        hook = builders.hook(setup.namespace)

        async def waits() -> bool:
            status, answer = await daemon.hook("confirm-promotion", hook)
            return status == 403 and "approval-missing" in answer

        await eventually(waits)
        message = await workspace.message("Approve", "Not yet")
        assert "waits for an approval" in message["text"]
        assert "At 10%" in json.dumps(message["blocks"])

        await slack.confirm(await workspace.dialog(message, "Not yet"), ADA, "wait for the batch job")
        await workspace.reply(message, "does not approve")
        first, second = [await workspace.dialog(message, "Approve") for _ in range(2)]
        await slack.confirm(first, ADA, "looks good")
        await workspace.reply(message, "ada@example.com approved revision")
        written = (await setup.get(CANARIES, "podinfo"))["metadata"]["annotations"]
        assert written["pullback.dev/approved-by"] == "ada@example.com"
        await slack.confirm(second, ADA, "looks good")
        assert "has already approved" in await workspace.refusal()

        status, answer = await daemon.hook("confirm-promotion", hook)
        assert status == 200, answer

        async def updated() -> bool:
            return "was approved" in message["text"]

        await eventually(updated)
        assert names(message) == []
        await workspace.recorded("clicked approve")
        await workspace.recorded("clicked not-yet")


@pytest.fixture
def patient(monkeypatch: pytest.MonkeyPatch) -> None:
    """On a busy machine, the search for the owner can take longer than Slack waits."""
    monkeypatch.setattr(button_service, "_OWNER_SECONDS", 60)


@pytest.mark.usefixtures("patient")
async def test_the_dialog_of_a_release_names_the_owner_of_the_weight(
    cluster: Cluster, setup: CanarySetup, slack: SlackApp, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    await gitops_setup.create_release(setup, gitops_setup.KUSTOMIZATION)
    async with running(cluster, tmp_path, notices=channels(slack, tmp_path)) as daemon:
        await connected(slack)
        workspace = Workspace(slack, setup)
        await gitops_setup.roll_back(daemon, setup)
        message = await workspace.message("Release")
        assert f"Kustomization {setup.namespace}/delivery will undo 0%" in str(
            await workspace.dialog(message, "Release")
        )
        monkeypatch.setattr(button_service, "_OWNER_SECONDS", 0)
        assert "could not find out in time" in str(await workspace.dialog(message, "Release"))


@pytest.mark.usefixtures("patient")
@pytest.mark.parametrize(
    ("gitops", "warning", "result"),
    [
        (None, "", "is reverted and serves podinfo:1"),
        ("off", "delivery will undo the revert at", "has podinfo:1 only for now: Kustomization"),
        ("suspend", "unless Pullback can suspend it", "flux resume kustomization delivery"),
    ],
)
async def test_a_person_reverts_a_promotion(
    cluster: Cluster, setup: CanarySetup, slack: SlackApp, tmp_path: Path, gitops: str | None, warning: str, result: str
) -> None:
    role = {"kind": "Role", "name": "editor", "apiGroup": "rbac.authorization.k8s.io"}
    subject = {"kind": "User", "name": USERS[ADA], "apiGroup": "rbac.authorization.k8s.io"}
    rules = [
        {"apiGroups": ["apps"], "resources": ["deployments", "replicasets"], "verbs": ["get", "list", "patch"]},
        {"apiGroups": ["flagger.app"], "resources": ["canaries"], "verbs": ["get", "patch"]},
    ]
    await setup.create(NAMESPACE_ROLES, {"metadata": {"name": "editor"}, "rules": rules})
    await setup.create(NAMESPACE_BINDINGS, {"metadata": {"name": "editor"}, "roleRef": role, "subjects": [subject]})
    groups = {
        "policy": {"promotion": {"bake": "3650d", "approval": "none"}}, "notices": channels(slack, tmp_path),
        "follow_ups": {"gitops": gitops or "off"},
    }  # fmt: skip
    async with promoted(cluster, setup, tmp_path, groups=groups) as here:
        if gitops:
            await gitops_setup.adopt(setup, DEPLOYMENTS, "podinfo")
        await connected(slack)
        workspace = Workspace(slack, setup)
        assert await here.alert(canary="", deployment="podinfo-primary") == "ESCALATE alert-after-promotion"
        message = await workspace.message("Revert")
        view = await workspace.dialog(message, "Revert")
        assert "podinfo runs podinfo:2. It returns to revision 1: podinfo:1" in view["blocks"][0]["text"]["text"]
        assert warning in view["blocks"][0]["text"]["text"]

        tampered = view | {"private_metadata": json.dumps(json.loads(view["private_metadata"]) | {"choice": "other"})}
        await slack.confirm(tampered, ADA)
        assert "has changed since the dialog was opened" in await workspace.refusal()
        async with ticking(here):
            await slack.confirm(view, ADA)
            await workspace.reply(message, result)
            if gitops == "suspend":
                await workspace.reply(message, "is reverted and serves podinfo:1")
        assert await image(here, "podinfo-primary") == "podinfo:1"


@pytest.mark.usefixtures("patient")
@pytest.mark.parametrize("click", ["at once", "after a fix", "before a fix", "of an earlier release"])
async def test_the_button_has_the_target_of_the_printed_command(cluster, setup, slack, tmp_path, pullback, click):
    role = {"kind": "Role", "name": "editor", "apiGroup": "rbac.authorization.k8s.io"}
    subject = {"kind": "User", "name": USERS[ADA], "apiGroup": "rbac.authorization.k8s.io"}
    rules = [{"apiGroups": ["*"], "resources": ["*"], "verbs": ["get", "list", "patch", "update"]}]
    await setup.create(NAMESPACE_ROLES, {"metadata": {"name": "editor"}, "rules": rules})
    await setup.create(NAMESPACE_BINDINGS, {"metadata": {"name": "editor"}, "roleRef": role, "subjects": [subject]})
    async with with_good_setting(cluster, setup, tmp_path, pullback, notices=channels(slack, tmp_path)) as release:
        await connected(slack)
        workspace = Workspace(slack, setup)
        await release.promote(4, BAD)
        await release.system.alert(canary="", deployment="podinfo-primary")
        message = copy.deepcopy(await workspace.message("Revert"))
        command = f"pullback revert podinfo -n {setup.namespace} --to podinfo:3"
        assert command in message["text"]
        if click == "of an earlier release":
            (button, *_) = next(one for one in message["blocks"] if one["type"] == "actions")["elements"]
            value = json.loads(button["value"])
            button["value"] = json.dumps({name: value[name] for name in ("namespace", "canary", "key")})
        else:
            await slack.click(message, "Revert", STRANGER)
            assert command in await workspace.refusal()
        if click == "after a fix":
            await release.promote(5, BAD)

        async def has_ended():
            return "skipAnalysis" not in (await release.system.simulator.canary())["spec"]

        await slack.click(message, "Revert", ADA)
        await eventually(lambda: asyncio.sleep(0, slack.views or slack.ephemeral))
        assert slack.ephemeral == []
        if click == "before a fix":
            await release.promote(5, BAD)
            await slack.confirm(slack.views.pop(), ADA)
            assert "has changed since the dialog was opened" in await workspace.refusal()
            await slack.click(message, "Revert", ADA)
            await eventually(lambda: asyncio.sleep(0, slack.views))
        async with ticking(release.system):
            await slack.confirm(slack.views[-1], ADA)
            await workspace.reply(message, "is reverted and serves podinfo:3")
            await eventually(has_ended)
        await slack.click(message, "Revert", ADA)
        assert "Nothing is changed" in await workspace.refusal()
        assert (await image(release.system, "podinfo-primary"), await release.read_mode()) == ("podinfo:3", GOOD)


async def test_a_dialog_ends_no_rollback_after_the_next_deployment(shared_cluster, workspace, tmp_path):
    slack, setup = workspace.slack, workspace.setup
    async with shared_cluster.running(notices=channels(slack, tmp_path)) as daemon:
        await connected(slack)
        view = await workspace.dialog(await workspace.roll_back(daemon), "Release")
        await setup.merge(DEPLOYMENTS, "podinfo", {"spec": builders.deployment(setup.namespace, version="v10")["spec"]})

        async def is_pending():
            return (await get_canary(daemon, setup.namespace))["pending"]

        await eventually(is_pending)
        await slack.confirm(view, ADA, "wrong alert")
        refusal = await workspace.refusal()
        assert ("the canary has version v10 now" in refusal, "pullback release" in refusal) == (True, False), refusal
        assert "pullback.dev/released-by" not in (await setup.record())["metadata"]["annotations"]
