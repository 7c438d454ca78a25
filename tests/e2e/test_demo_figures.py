"""The figures of the dashboard agree with the load generator, and the user of the demo can start more releases."""

import asyncio
import os
import re
import subprocess
import sys
from pathlib import Path

import pytest
from playwright.async_api import expect

from daemon.sandbox.demo import shop
from daemon.sandbox.demo.playground import Playground
from daemon.sandbox.demo.stack import CHECKOUT, LoadProfile, start_stack
from tests.support.servers import browser

pytestmark = [pytest.mark.e2e, pytest.mark.slow, pytest.mark.timeout(400)]

SCRAPE_SECONDS = 3


async def test_the_pages_show_what_the_clients_have_counted(tmp_path, alerting_binaries):
    expect.set_options(timeout=60_000)
    async with (
        start_stack(tmp_path, alerting_binaries, print, LoadProfile(200, SCRAPE_SECONDS, "act")) as stack,
        browser.started() as chromium,
        browser.page(chromium, viewport={"width": 360, "height": 740}) as page,
    ):
        tally, address = stack.load.tally, stack.daemon_url.replace("://", f"://pullback:{stack.token}@")
        await stack.until(lambda: len(list(tally.of(shop.NEW))) > 200, "healthy requests", within=90)
        await stack.break_canary(0.2)
        await stack.until(lambda: stack.status().get("provedAt"), "the proof", within=120)
        failed, first_error = tally.by_version_and_status[shop.NEW, 500], tally.first_error_at(shop.NEW)

        await page.goto(f"{address}/#/rollbacks/shop/{stack.record()['metadata']['name']}")
        counts = await page.get_by_text(re.compile(rf"^{failed} of its last \d+ requests failed")).inner_text()
        requests = int(counts.split()[4])
        least, most = (tally.responded_after(first_error - lead, shop.NEW) for lead in (0, 2 * SCRAPE_SECONDS))
        assert least <= requests <= most
        await expect(page.get_by_role("row", name="Decided Pullback")).not_to_contain_text("+0.000 s")
        await expect(page.locator(".waterfall td:last-child span").last).to_be_visible()

        for path, figure in (("", ".spark .values .canary"), ("canaries/shop/podinfo", ".chart:has-text('Errors') b")):
            await page.goto(f"{address}/#/{path}")
            if path:
                # The page opens with Pullback's own counts. Longer times have the charts of Prometheus.
                await expect(page.get_by_role("row", name="All requests")).to_contain_text("with status 500")
                await page.locator(".charts select").select_option("hour")
            shown = float(re.search(r"([\d.]+)%", await page.locator(figure).first.inner_text())[1])
            assert shown == pytest.approx(100 * failed / requests, abs=0.51)
        await expect(page.locator(".summary .headline dd")).to_have_text("All requests go to stable.")
        await expect(page.locator(".summary").get_by_text("requests failed")).to_have_count(1)
        await expect(page.locator(".summary")).not_to_contain_text("false alarm")
        await expect(page.locator(".stages .failed")).to_contain_text("rolled back")
        await expect(page.get_by_role("row", name="podinfo-primary-0")).to_contain_text("Stable v1")
        await expect(page.locator(".timeline li:has-text('requests:'):has-text('✓')")).to_have_count(0)


async def test_a_user_releases_approves_and_reverts(tmp_path):
    async with start_stack(tmp_path, None, print, LoadProfile(50)) as stack:
        lines = []
        user = Playground(stack, 0.5, lines.append)
        following = asyncio.create_task(user.follow_cluster())
        try:
            for word, expected in (
                ("bad", "Failed: canary v3 at 0%, stable v1"),
                ("good", "WaitingPromotion: canary v4 at 50%, stable v1; type approve"),
                ("approve", "Succeeded: canary v4 at 0%, stable v4"),
                ("revert", "Succeeded: canary v1 at 0%, stable v1"),
            ):
                await user.handle(word)
                await stack.until(lambda line=expected: line in lines, expected, within=90)
            stack.api.delete("canaries", shop.NAME, shop.NAMESPACE)
            await stack.until(lambda: lines[-1].startswith("Deleted: "), "the end of the canary")
            await user.handle("good")
            assert (following.done(), lines[-1]) == (
                False,
                "the Canary or its Deployment is deleted; start the demo again",
            )
        finally:
            following.cancel()
        assert stack.load.tally.by_version_and_status["v4", 200] > stack.load.tally.by_version_and_status["v4", 500]


def test_the_wheel_contains_the_files_of_the_demo(tmp_path):
    environment = {name: value for name, value in os.environ.items() if name != "SSL_CERT_FILE"}  # see conftest.py
    install = [sys.executable, "-m", "pip", "install", "--quiet", "--no-deps", "--no-compile", "--target", tmp_path]
    subprocess.run([*install, CHECKOUT], env=environment, check=True, timeout=300)
    code = "from daemon.sandbox.demo.stack import *; print(*RULES, ROUTE, *CRDS[1].iterdir(), sep='\\n')"
    paths = subprocess.check_output([sys.executable, "-c", code], cwd=tmp_path, text=True).splitlines()
    assert len(paths) == 5
    assert all(Path(one).resolve().is_relative_to(tmp_path) and Path(one).stat().st_size > 200 for one in paths)
