"""What the tests of the dashboard in a browser share: its fixtures, and the steps of a person."""

from collections.abc import AsyncIterator
from pathlib import Path

import pytest
from playwright.async_api import Browser, Page, expect

from tests.support.cluster import dashboard_setup
from tests.support.cluster.daemon_runner import TOKEN, Daemon
from tests.support.cluster.dashboard_setup import Release
from tests.support.servers import browser

SECONDS = 60_000
"""Only ends a test that hangs."""
BEYOND_THE_EDGE = """() => [...document.querySelectorAll("body *")]
    .filter((one) => one.getBoundingClientRect().right > innerWidth && !one.closest("pre, svg, .uplot"))
    .map((one) => `${one.tagName}.${one.className}: ${one.textContent.slice(0, 40)}`)"""
"""What makes the page scroll sideways. Long texts in ``pre`` scroll on their own."""
CREDENTIALS = {"extra_http_headers": {"Authorization": f"Bearer {TOKEN}"}}
PHONE = {"viewport": {"width": 360, "height": 740}, "color_scheme": "dark"}


@pytest.fixture
async def chromium() -> AsyncIterator[Browser]:
    expect.set_options(timeout=SECONDS)
    async with browser.started() as found:
        yield found


@pytest.fixture
async def release(tmp_path: Path) -> AsyncIterator[Release]:
    async with dashboard_setup.release(tmp_path) as found:
        yield found


def address(daemon: Daemon) -> str:
    return str(daemon.http._base_url)


async def act(page: Page, button: str, reason: str = "", *, succeeds: bool = True) -> None:
    await page.locator(".actions").get_by_role("button", name=button, exact=True).click()
    dialog = page.get_by_role("dialog")
    if reason:
        await dialog.get_by_label("Reason").fill(reason)
    await dialog.get_by_role("button", name=button, exact=True).click()
    if succeeds:
        await expect(dialog).to_have_count(0)
