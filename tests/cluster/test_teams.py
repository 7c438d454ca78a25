"""One installation serves two teams: one with Flagger, and one with Argo Rollouts."""

import asyncio
import contextlib
import dataclasses
import json
import re

import pytest
from playwright.async_api import expect

from tests.cluster import controllers, manifests
from tests.cluster.api import Api
from tests.cluster.channels import RECEIVER, received
from tests.cluster.commands import run, started, write_kubeconfig
from tests.cluster.installation import NAMESPACE, TEAM_NAMESPACES
from tests.cluster.outcome import Outcome
from tests.cluster.runner import TEST_NAMESPACE, WATCHED, prepared, unique_name
from tests.cluster.scenarios import NEW, STABLE, Scenario
from tests.cluster.stories import unexplained_failures
from tests.cluster.waiting import background, until
from tests.support.servers import browser

pytestmark = [pytest.mark.cluster, pytest.mark.timeout(1800)]

URL = f"http://{RECEIVER}.{TEST_NAMESPACE}.svc"
SECRETS = {"routing-key": "0" * 32} | {team: f"{URL}/{team}/chat" for team in TEAM_NAMESPACES}


def channels(team):
    files = "/etc/pullback/secrets"
    by_name = {
        "audit": {"kind": "webhook", "url": f"{URL}/{team}/audit"},
        "chat": {"kind": "microsoft-teams", "url_file": f"{files}/{team}"},
        "pager": {"kind": "pagerduty", "url": f"{URL}/{team}/pager", "routing_key_file": f"{files}/routing-key"},
    }
    return {f"{team}-{name}": channel | {"namespaces": [team]} for name, channel in by_name.items()}


VALUES = {
    "rbac.namespaces": [TEST_NAMESPACE, *TEAM_NAMESPACES],
    "secretFiles": [{"name": key, "secretName": "channels", "key": key} for key in SECRETS],
    "config.notices.channels": {name: one for team in TEAM_NAMESPACES for name, one in channels(team).items()},
}


async def as_member(api, directory):
    """A person who has only the role of the chart, and only in the namespace of the team."""
    create = api.target, "kubectl", f"--namespace={api.namespace}", "create"
    await run(*create, "serviceaccount", "member")
    await run(
        *create, "rolebinding", "member", "--clusterrole=pullback-operator", f"--serviceaccount={api.namespace}:member"
    )
    token = await run(*create, "token", "member")
    kubeconfig = await write_kubeconfig(api.target, directory / api.namespace, token.strip())
    return dataclasses.replace(api.target, kubeconfig=kubeconfig)


async def look_at_charts(target, releases):
    async with (
        started(target, "pullback", "dashboard", "--no-browser") as dashboard,
        browser.started() as chromium,
        browser.page(chromium) as page,
    ):
        printed = await asyncio.wait_for(dashboard.stdout.readuntil(b"Ctrl-C"), 60)
        await page.goto(re.search(r"is at (\S+)", printed.decode())[1])
        for release in releases:
            await expect(page.locator("body")).not_to_be_empty()
            await page.evaluate("hash => location.hash = hash", f"#/canaries/{release.api.namespace}/{release.name}")
            await expect(page.locator("h1")).to_contain_text(release.name, timeout=60_000)
            # The page opens with Pullback's own counts. Longer times have the charts of Prometheus.
            await expect(page.get_by_role("row", name="All requests")).to_contain_text("with status 500")
            await page.locator(".charts select").select_option("hour")
            chart = page.locator("figure", has_text="Requests").first
            try:
                await expect(chart).to_contain_text(re.compile(r"Stable\s*[12]\d"), timeout=60_000)
                await expect(chart.locator("canvas")).to_be_visible()
            finally:
                await page.screenshot(path=target.output / f"{release.api.namespace}.png", full_page=True)


async def test_each_team_hears_only_of_its_own_release(target, report, tmp_path):
    async with prepared(target, report, installs=False) as runner, contextlib.AsyncExitStack() as stack:
        users = {}

        async def set_up(namespace, controller):
            api = Api(target, namespace, runner.api.session)
            await api.renew_namespace(namespace)
            await api.create(manifests.programs())
            for kind in WATCHED:
                await stack.enter_async_context(background(api.watch(*kind)))
            release = controllers.BY_NAME[controller](api, unique_name("shop"), Scenario("errors", controller))
            await release.create()
            users[release] = await stack.enter_async_context(runner.users(release.name))

        async def fail(release):
            await release.deploy()
            await until(lambda: release.has_given_up() and users[release].get_only(STABLE, 15), "the rollback")
            outcome = Outcome(release.scenario, release.name, False, sorted(users[release].answers))
            report(str(outcome))
            assert outcome.seconds_to_zero < 30
            assert not unexplained_failures(users[release], NEW)

        await asyncio.gather(*map(set_up, TEAM_NAMESPACES, ("flagger", "argo"), strict=True))
        secret = manifests.resource("v1", "Secret", "channels", stringData=SECRETS)
        await Api(target, NAMESPACE, runner.api.session).create(secret)
        await runner.installation.install(VALUES)
        report(await run(target, "pullback", "protect", "--all", "--yes"))
        await asyncio.gather(*map(fail, users))

        for release in users:
            team, member = release.api.namespace, await as_member(release.api, tmp_path)
            told = {"-".join(path.split("/")[1:3]) for path in await received(runner.api, release.name)}
            assert told == set(channels(team))
            report(await run(member, "pullback", "status", f"{team}/{release.name}", check=False))
            status = await run(member, "pullback", "status", f"{team}/{release.name}", "--output=json", check=False)
            assert set(json.loads(status)["canaries"][0]["notifies"]) == told

        drills = (run(target, "pullback", "drill", f"--namespace={team}") for team in TEAM_NAMESPACES)
        report("".join(await asyncio.gather(*drills)))
        await look_at_charts(target, users)
        report(await run(target, "pullback", "doctor"))

        # Prometheus still has the series of the deleted monitors. While a late alert fires, unprotect exits with 1.
        await run(target, "pullback", "unprotect", "--all", "--yes", check=False)
        planned = await run(target, "pullback", "protect", "--all", "--output=yaml")
        assert (planned.count("kind: ServiceMonitor"), planned.count("kind: PodMonitor")) == (1, 3)
