"""The dashboard in a real browser: every page, live changes, hostile texts, and every action."""

import asyncio
import re
import time
from pathlib import Path

import pytest
from playwright.async_api import Browser, Page, expect

from daemon.model.comparison import Answers, Counts, Period, Row, StoredComparison
from tests.support.builders import objects as builders
from tests.support.cluster import daemon_runner
from tests.support.cluster.canary_setup import CANARIES, CanarySetup
from tests.support.cluster.daemon_runner import Daemon, eventually
from tests.support.cluster.dashboard_setup import ANN, EVE, NAMESPACE, Release
from tests.support.cluster.revert_setup import image, promoted, ticking
from tests.support.servers import browser
from tests.support.servers.dashboard_pages import BEYOND_THE_EDGE, CREDENTIALS, PHONE, act, address

pytestmark = pytest.mark.e2e

EVIL = "<script>alert(1)</script><b onload=x>&amp;\u202e\x1b[31m\"'"
EVIL_SHOWN = "<script>alert(1)</script><b onload=x>&amp;[31m\"'"


async def add_hostile_rollback(setup: CanarySetup, daemon: Daemon) -> str:
    await setup.add_canary(weight=10)
    alert = builders.alert(setup.namespace, alertname=EVIL)
    alert["annotations"] = {"summary": EVIL, "value": EVIL}
    await daemon.alert(builders.webhook(alert))
    name: str = (await setup.record("Proved"))["metadata"]["name"]
    return name


async def test_every_page_shows_hostile_texts_as_texts_and_fits_on_a_phone(
    chromium: Browser, release: Release, tmp_path: Path
) -> None:
    async with daemon_runner.running(release.cluster, tmp_path) as daemon:
        rollback = await add_hostile_rollback(release.setup, daemon)
        pages = {
            "": "1 canary is rolled back",
            "#/canaries/shop/podinfo": "Timeline",
            f"#/rollbacks/shop/{rollback}": "Proof",
        }
        for size in ({}, PHONE):
            async with browser.page(chromium, **CREDENTIALS, **size) as page:
                for path, expected in pages.items():
                    await page.goto(address(daemon) + path)
                    await expect(page.locator("main")).to_contain_text(expected)
                    await expect(page.get_by_text(EVIL_SHOWN).first).to_be_visible()
                    assert await page.locator("main script, main b[onload]").count() == 0
                    assert await page.evaluate(BEYOND_THE_EDGE) == [], path


async def test_a_change_is_visible_without_a_reload(chromium: Browser, release: Release, tmp_path: Path) -> None:
    await release.setup.add_canary(weight=10)
    delays = []
    async with (
        daemon_runner.running(release.cluster, tmp_path) as daemon,
        browser.page(chromium, **CREDENTIALS) as page,
    ):
        await page.goto(address(daemon))
        await expect(page.get_by_text("Live")).to_be_visible()
        clock = asyncio.get_running_loop().time
        for weight in (20, 30, 40, 50):
            await release.setup.set_weight(weight)
            began = clock()
            await expect(page.locator("li.row")).to_contain_text(f"Canary v2 {weight}%")
            delays.append(clock() - began)
        await daemon.alert(builders.webhook(builders.alert(NAMESPACE)))
        await expect(page.locator("li.row")).to_contain_text("Rolled back")
        # Screen readers hear it too.
        await expect(page.get_by_role("alert")).to_contain_text("shop/podinfo: Rolled back")
    # A page asks for changes every second. The limit only excludes its regular reading, which takes 30 s.
    assert min(delays) < 4, delays


async def test_the_page_survives_a_restart_of_the_daemon(chromium: Browser, release: Release, tmp_path: Path) -> None:
    await release.setup.add_canary(weight=10)
    async with browser.page(chromium, **CREDENTIALS) as page:
        async with daemon_runner.running(release.cluster, tmp_path) as daemon:
            url, port = address(daemon), int(address(daemon).rstrip("/").rpartition(":")[2])
            await page.goto(url)
            await expect(page.locator("li.row")).to_contain_text("Canary v2 10%")
        await expect(page.get_by_text("No connection")).to_be_visible()
        await release.setup.set_weight(30)
        async with daemon_runner.running(release.cluster, tmp_path, web={"port": port}):
            await expect(page.get_by_text("Live")).to_be_visible()
            await expect(page.locator("li.row")).to_contain_text("Canary v2 30%")


async def test_a_user_carries_out_every_action_of_a_release(
    chromium: Browser, release: Release, tmp_path: Path
) -> None:
    setup = release.setup
    await setup.add_canary(weight=10)

    async def annotation(name: str) -> str | None:
        found = (await setup.get(CANARIES, "podinfo"))["metadata"].get("annotations") or {}
        value: str | None = found.get(f"pullback.dev/{name}")
        return value

    async with (
        daemon_runner.running(release.cluster, tmp_path),
        release.serve_dashboard(ANN) as url,
        browser.page(chromium) as page,
    ):
        await page.goto(url)
        await page.get_by_role("link", name="shop/podinfo").click()
        await act(page, "Pause", "a <b>reason</b>")
        await expect(page.locator(".summary")).to_contain_text(f"Paused by {ANN}: a <b>reason</b>")
        assert await annotation("paused") == "true"
        await act(page, "Resume")
        await expect(page.locator(".actions")).to_contain_text("resumed")
        assert await annotation("paused") is None
        await act(page, "Skip soak times")
        await expect(page.locator(".actions")).to_contain_text("100%")
        assert await annotation("advance-by") == ANN
        await act(page, "Approve promotion", "tested")
        await expect(page.locator(".actions")).to_contain_text("approved")
        assert await annotation("approved-by") == ANN
        await act(page, "Roll back", "checkout fails")
        await expect(page.locator(".title")).to_contain_text("Rolled back")
        await expect(page.get_by_role("region", name="Evidence")).to_contain_text("checkout fails")
        assert await setup.weights() == [100, 0]
        await act(page, "End the rollback", "wrong alert")
        await expect(page.locator(".title")).not_to_contain_text("Rolled back")
        assert (await setup.record("Completed"))["metadata"]["annotations"]["pullback.dev/released-by"] == ANN


async def test_a_user_brings_the_last_version_back(chromium: Browser, release: Release, tmp_path: Path) -> None:
    async with (
        promoted(release.cluster, release.setup, tmp_path) as here,
        release.serve_dashboard(ANN) as url,
        browser.page(chromium) as page,
        ticking(here),
    ):
        await page.goto(f"{url}#/canaries/{NAMESPACE}/podinfo")
        await act(page, "Bring the last version back")

        async def reverted() -> bool:
            return await image(here, "podinfo-primary") == "podinfo:1"

        await eventually(reverted)
        await expect(page.locator(".actions")).to_contain_text("serves podinfo:1")


async def is_refused(page: Page, button: str, reason: str = "") -> None:
    """Try an action. The dialog says who may not do what."""
    await act(page, button, reason, succeeds=False)
    dialog = page.get_by_role("dialog")
    await expect(dialog.get_by_role("alert")).to_contain_text(re.compile(f"{EVE}.* cannot "))
    await page.keyboard.press("Escape")
    await expect(dialog).to_have_count(0)


async def test_a_user_without_the_right_sees_who_refuses_and_why(
    chromium: Browser, release: Release, tmp_path: Path
) -> None:
    setup = release.setup
    await setup.add_canary(weight=10)
    async with release.serve_dashboard(EVE) as url, browser.page(chromium) as page:
        await page.goto(url)
        await page.get_by_role("link", name="shop/podinfo").click()
        for button in ("Pause", "Approve promotion", "Roll back"):
            await is_refused(page, button, "a test")
        await is_refused(page, "Skip soak times")
        assert await setup.records() == []
        assert "annotations" not in (await setup.get(CANARIES, "podinfo"))["metadata"]
        await setup.merge(CANARIES, "podinfo", {"metadata": {"annotations": {"pullback.dev/paused": "true"}}})
        await is_refused(page, "Resume")
        async with daemon_runner.running(release.cluster, tmp_path) as daemon:
            await daemon.alert(builders.webhook(builders.alert(setup.namespace)))
            await setup.record("Proved")
            await is_refused(page, "End the rollback", "a test")


async def test_a_user_without_the_right_cannot_bring_the_last_version_back(
    chromium: Browser, release: Release, tmp_path: Path
) -> None:
    async with (
        promoted(release.cluster, release.setup, tmp_path) as here,
        release.serve_dashboard(EVE) as url,
        browser.page(chromium) as page,
    ):
        await page.goto(f"{url}#/canaries/{NAMESPACE}/podinfo")
        await is_refused(page, "Bring the last version back")
        assert await image(here, "podinfo-primary") == "podinfo:2"


async def test_a_laptop_shows_the_stored_comparison_without_prometheus_or_a_daemon(chromium, release, tmp_path):
    revisions, setup = "/apis/pullback.dev/v1alpha1/namespaces/{}/canaryrevisions", release.setup

    async def analysed():
        return [one for one in (await setup.get(revisions, ""))["items"] if one.get("status", {}).get("attempt")]

    await setup.add_canary()
    async with daemon_runner.running(release.cluster, tmp_path):
        (record,) = await eventually(analysed)
    new, old, now = Counts(30, 28, 30, 900), Counts(120, 0, 120, 4800), int(time.time())
    rows = tuple(Row(name, Answers(new, (("404", 28),)), Answers(old)) for name in ("", "/<b>cart" + "x" * 72))
    stored = StoredComparison(1, rows, (Period(now - 5, now, new, old),)).dump()
    await setup.merge(revisions, f"{record['metadata']['name']}/status", {"status": {"comparison": stored}})
    async with release.serve_dashboard(EVE) as url, browser.page(chromium, **PHONE) as page:
        await page.goto(url)
        await expect(page.locator("main")).to_contain_text("Canary 93%")
        await page.get_by_role("link", name="podinfo").click()
        await expect(page.get_by_role("row", name="/<b>cart")).to_contain_text("28 with status 404")
        await expect(page.get_by_role("heading", name="Mean time")).to_be_visible()
        await expect(page.locator("main")).not_to_contain_text("No Prometheus")
        assert await page.evaluate(BEYOND_THE_EDGE) == []


async def test_the_chart_of_a_revision_does_not_have_the_weight_of_the_previous_one(chromium, release, tmp_path):
    async def add_previous(route):
        canary = await (await route.fetch()).json()
        for current in canary["revisions"][:1]:
            previous = current | {"name": "previous", "weights": [{"weight": 100, "since": "2020-01-01T00:00:00Z"}]}
            canary["revisions"] = [current | {"weights": []}, previous]
        await route.fulfill(json=canary)

    await release.setup.add_canary(weight=0)
    async with (
        daemon_runner.running(release.cluster, tmp_path) as daemon,
        browser.page(chromium, **CREDENTIALS) as page,
    ):
        await page.route("**/api/**/canaries/shop/podinfo", add_previous)
        await page.goto(address(daemon) + "#/canaries/shop/podinfo")
        charts = page.locator("section.charts")
        await charts.get_by_role("combobox").select_option("hour")
        await expect(charts.get_by_role("heading", name="Weight")).to_be_visible()
        await charts.get_by_role("combobox").select_option("revision")
        await expect(charts).to_contain_text("No Prometheus")
        await expect(charts.get_by_role("heading", name="Weight")).to_have_count(0)
