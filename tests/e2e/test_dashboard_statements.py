"""Each statement of the dashboard is true, also while the canary, the daemon or the dashboard itself changes."""

import re

import pytest
import yarl
from playwright.async_api import expect

from tests.support.builders import objects as builders
from tests.support.builders.analyses import STEEP
from tests.support.cluster import daemon_runner
from tests.support.cluster.canary_setup import CANARIES
from tests.support.cluster.daemon_runner import eventually
from tests.support.cluster.daemon_with_flagger import AT_5, get_canary, run_with_flagger
from tests.support.cluster.dashboard_setup import ANN, NAMESPACE
from tests.support.cluster.revert_setup import image, ticking
from tests.support.servers import browser
from tests.support.servers.dashboard_pages import BEYOND_THE_EDGE, PHONE, act

pytestmark = pytest.mark.e2e

PAGE = f"#/canaries/{NAMESPACE}/podinfo"
LONG_BAKE = {"bake": "3650d"}
"""The clock of the simulated Flagger is in the past."""
UTC_OR_BACKTICK = re.compile(r"\d\d:\d\d:\d\dZ|`")


def with_flagger(release, folder, approval="none"):
    """podinfo:2 has 50% of the requests. Flagger takes a step only when the test lets it."""
    groups = {"policy": {"promotion": {"approval": approval, **LONG_BAKE}}, "detection": {"mode": "off"}}
    return run_with_flagger(
        release.cluster, release.setup, folder, until=AT_5, settings=STEEP, replica_sets=True, groups=groups
    )


async def open_dialog(page, button, reason=""):
    await page.locator(".actions").get_by_role("button", name=button, exact=True).click()
    dialog = page.get_by_role("dialog")
    await dialog.get_by_role("textbox").fill(reason)
    await expect(dialog).to_contain_text("The same in a terminal")
    return dialog


async def test_an_old_dialog_names_the_new_version_and_offers_its_rollback(chromium, release, tmp_path):
    async with (
        with_flagger(release, tmp_path) as system,
        release.serve_dashboard(ANN) as url,
        browser.page(chromium, **PHONE) as page,
    ):
        await page.goto(url + PAGE)
        await expect(page.locator(".timeline")).to_be_visible()
        dialog = await open_dialog(page, "Roll back", "2 fails")
        # The person confirms before the dialog has learned of the deployment.
        await page.route("**/preview", lambda route: route.abort())
        await system.simulator.deploy("3")
        await dialog.get_by_role("button", name="Roll back", exact=True).click()
        await expect(dialog.get_by_role("alert")).to_contain_text("the canary has version 3 now")
        await expect(dialog.get_by_role("alert")).to_contain_text("The canary still gets 50% of the requests")
        assert (await release.setup.records(), await system.simulator.weights()) == ([], [50, 50])
        assert await page.evaluate(BEYOND_THE_EDGE) == []

        await page.unroute("**/preview")
        await dialog.get_by_role("button", name="Continue with 3", exact=True).click()
        await expect(dialog.get_by_role("heading")).to_have_text("Roll back: shop/podinfo 3")
        await expect(dialog.get_by_role("textbox")).to_have_value("2 fails")
        await dialog.get_by_role("button", name="Roll back", exact=True).click()
        await expect(dialog).to_have_count(0)
        assert await system.simulator.weights() == [100, 0]


async def test_a_dialog_follows_a_promotion_and_its_revert_shows_progress(chromium, release, tmp_path):
    async with (
        with_flagger(release, tmp_path) as system,
        release.serve_dashboard(ANN, policy={"promotion": LONG_BAKE}) as url,
        browser.page(chromium, timezone_id="Asia/Tokyo") as page,
    ):
        await page.goto(url + PAGE)
        await expect(page.locator(".timeline")).to_be_visible()
        dialog = await open_dialog(page, "Roll back", "2 fails")
        await system.tick_until("Succeeded")
        await expect(dialog.get_by_role("alert")).to_contain_text("2 is promoted")
        await expect(dialog.get_by_role("button", name="Roll back", exact=True)).to_be_disabled()
        await expect(page.locator(".summary dl")).to_contain_text(re.compile(r"until .* GMT\+9"))
        await expect(page.locator("main")).not_to_contain_text(UTC_OR_BACKTICK)

        await dialog.get_by_role("button", name="Bring the last version back", exact=True).click()
        await expect(dialog).to_contain_text("The last good version comes back")
        previews = []
        page.on("request", lambda request: request.url.endswith("/preview") and previews.append(request))
        await dialog.get_by_role("button", name="Bring the last version back", exact=True).click()
        await expect(dialog.get_by_role("status")).to_contain_text("In progress. A revert")
        await system.tick()
        await expect(page.locator(".traffic")).to_contain_text("Canary 1")
        assert (await dialog.get_by_role("alert").count(), previews) == (0, [])
        async with ticking(system):
            result = page.locator(".actions > [role=status]")
            await expect(result).to_contain_text("serves podinfo:1")
        await expect(result).to_be_focused()
        assert (await image(system, "podinfo-primary"), await release.setup.records()) == ("podinfo:1", [])


async def test_without_a_daemon_the_next_step_is_to_start_it(chromium, release, tmp_path):
    async with release.serve_dashboard(ANN) as url, browser.page(chromium, **PHONE) as page:
        await release.setup.add_canary(weight=50)
        async with daemon_runner.running(release.cluster, tmp_path):
            await page.goto(url + PAGE)
            await expect(page.locator(".timeline")).to_be_visible()
            dialog = await open_dialog(page, "Pause")
            await expect(dialog).to_contain_text("Alerts still roll the canary back.")
        await expect(dialog).to_contain_text("Start the daemon")
        await expect(dialog.get_by_role("button", name="Pause", exact=True)).to_be_in_viewport(ratio=1)
        await expect(dialog).not_to_contain_text("still roll")
        await dialog.get_by_role("button", name="Pause", exact=True).click()
        await expect(page.locator(".actions")).to_contain_text("nothing rolls the canary back; start the daemon")
        await expect(page.locator(".title")).to_contain_text("Paused")
        await expect(page.locator(".summary dl")).to_contain_text("Start the daemon.")

        await act(page, "Roll back", "it fails", succeeds=False)
        await expect(dialog.get_by_role("alert")).to_contain_text("pullback plan")
        await expect(page.locator("body")).not_to_contain_text(UTC_OR_BACKTICK)
        await dialog.get_by_role("button", name="Cancel", exact=True).click()
        await page.get_by_role("link", name="Show the rollback").click()
        await expect(page.locator(".change")).to_have_text("50%, not at 0% yet")
        await expect(page.locator(".title")).to_contain_text("Version v2")
        await expect(page.locator("main")).not_to_contain_text("is being rolled back")


async def test_a_rollback_keeps_its_reason_and_its_headline_until_the_canary_is_deleted(chromium, release, tmp_path):
    reason = "b; a false alarm maybe, (really) end. See `kubectl logs` -> 10:00:00Z"
    await release.setup.add_canary(weight=10)
    await release.setup.add_canary("cart", weight=10)
    async with (
        daemon_runner.running(release.cluster, tmp_path),
        release.serve_dashboard(ANN) as url,
        browser.page(chromium) as page,
    ):
        await page.goto(url + PAGE)
        await act(page, "Roll back", reason)
        await expect(page.locator(".summary dl")).to_contain_text(reason)
        await expect(page.get_by_role("region", name="Rollbacks")).to_contain_text(reason)
        await expect(page.locator(".timeline")).to_contain_text(f"{ANN} requested a rollback: {reason}")
        rollback = await page.get_by_role("link", name="Show the rollback").get_attribute("href")

        await page.get_by_role("link", name="Pullback").click()
        search = page.get_by_role("searchbox")
        await search.fill("cart")
        await expect(page.locator("li.row")).to_have_count(1)
        await expect(page.get_by_role("heading", level=1)).to_have_text("1 canary is rolled back")
        await search.fill("nothing")
        await page.get_by_role("link", name="Show all").click()
        await expect(search).to_have_value("")

        await page.goto(url.partition("?")[0] + rollback)
        await expect(page.locator(".summary")).to_contain_text(reason)
        await release.setup.delete(CANARIES, "podinfo")
        await expect(page.locator(".summary")).to_contain_text("The canary is deleted.")


async def test_a_release_that_awaits_its_approval_says_what_it_needs(chromium, release, tmp_path):
    async with (
        with_flagger(release, tmp_path, approval="required") as system,
        release.serve_dashboard(ANN, policy={"stages": []}) as url,
        browser.page(chromium) as page,
    ):
        earlier = builders.pullback_annotations(approved="earlier", approved_by=ANN)
        await release.setup.merge(CANARIES, "podinfo", {"metadata": {"annotations": earlier}})
        await system.tick_until("WaitingPromotion")
        await page.goto(url + PAGE)
        summary = page.locator(".summary dl")
        await expect(summary).to_contain_text("This release is not approved yet.")
        await act(page, "Roll back", "a test")
        await act(page, "End the rollback")
        await expect(summary).to_contain_text("Flagger starts the release again at 50%")
        await expect(summary).not_to_contain_text("Approve")

        async def has_ended():
            return (await get_canary(system.daemon, NAMESPACE))["limit"]["weight"] != 0

        await eventually(has_ended)
        await system.tick()
        assert await system.simulator.weights() == [50, 50], "the page has told the truth"


async def test_an_unknown_weight_is_not_shown_as_0(chromium, release):
    """Pullback cannot read the routes of this provider, and Flagger reports no weight in this phase."""
    await release.setup.add_canary(weight=0, phase="WaitingPromotion")
    await release.setup.merge(CANARIES, "podinfo", {"spec": {"provider": "appmesh", "analysis": None}})
    async with release.serve_dashboard(ANN) as url, browser.page(chromium) as page:
        for path in ("#/", PAGE):
            await page.goto(url + path)
            await expect(page.locator(".traffic")).to_contain_text("share unknown")
            await expect(page.locator(".traffic")).not_to_contain_text("%")


async def test_a_tab_of_an_earlier_dashboard_asks_for_the_new_address(chromium, release):
    await release.setup.add_canary(weight=10)
    async with browser.page(chromium) as page:
        warning = page.get_by_role("alert", name="Warning about this page")
        async with release.serve_dashboard(ANN) as url:
            await page.goto(url + PAGE)
            await expect(page.locator(".actions")).to_be_visible()
        await expect(warning).to_contain_text("pullback dashboard does not answer")
        async with release.serve_dashboard(ANN, port=yarl.URL(url).port):
            await expect(warning).to_contain_text("has started again, with a new secret. Open the address")
