"""Chromium for the tests of the dashboard: from PATH, else unpacked from Debian packages into the cache."""

import contextlib
import os
from collections.abc import AsyncIterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import playwright.async_api as playwright

from daemon.sandbox.programs.packages import default_cache, find_program

CHECKOUT = Path(__file__).parents[3]


@dataclass(frozen=True, slots=True)
class Browser:
    """A Chromium program, and the environment variables with which it starts."""

    program: Path
    environment: dict[str, str]


async def find_browser() -> Browser:
    """Raises `PackagesUnavailableError`."""
    cache = default_cache(os.environ, CHECKOUT, Path.home())
    found = await find_program(cache, "chromium", "chromium", dependencies=True)
    root = found.parents[2]
    unpacked = root / "usr/lib/chromium/chromium"
    if not found.is_relative_to(cache) or not unpacked.exists():
        return Browser(found, {})
    # The script in usr/bin looks for the program in the directories of the system.
    libraries = sorted({str(path.parent) for path in (root / "usr/lib").glob("*-linux-*/**/*.so*")})
    return Browser(unpacked, {"LD_LIBRARY_PATH": ":".join(libraries)})


@contextlib.asynccontextmanager
async def started() -> AsyncIterator[playwright.Browser]:
    """A Chromium without a window."""
    found = await find_browser()
    quiet = ("--disable-gpu", "--disable-quic", "--disable-background-networking", "--disable-component-update")
    async with playwright.async_playwright() as driver:
        browser = await driver.chromium.launch(
            executable_path=found.program, args=quiet, env={**os.environ, **found.environment}
        )
        try:
            yield browser
        finally:
            await browser.close()


@contextlib.asynccontextmanager
async def page(browser: playwright.Browser, **options: Any) -> AsyncIterator[playwright.Page]:
    """A page that must not report an error. ``options`` are those of a browser context."""
    context = await browser.new_context(**options)
    problems: list[str] = []

    def note(message: playwright.ConsoleMessage) -> None:
        if message.type in {"error", "warning"}:
            problems.append(message.text)

    shown = await context.new_page()
    shown.on("pageerror", lambda error: problems.append(str(error)))
    shown.on("console", note)
    try:
        yield shown
    finally:
        await context.close()
    # A refused action, and a daemon that restarts, are reported by Chromium itself.
    assert [one for one in problems if not one.startswith("Failed to load resource")] == []
