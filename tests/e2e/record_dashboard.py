"""Records the pictures of the dashboard in the documentation: `python -m tests.e2e.record_dashboard docs/images`.

They show a rollback of the demo. Only this module needs Pillow.
"""

import asyncio
import importlib
import io
import os
import sys
import tempfile
from pathlib import Path
from typing import Any

from playwright.async_api import Page

from daemon.kubernetes.records.revision_client import read_revision
from daemon.model.comparison import read_comparison
from daemon.sandbox.demo.shop import NAME, NAMESPACE
from daemon.sandbox.demo.stack import LoadProfile, Stack, start_stack
from daemon.sandbox.programs.packages import default_cache, find_alerting
from tests.support.servers import browser
from tests.support.servers.external_services import CHECKOUT

ERROR_SHARE = 0.2
HEALTHY_SECONDS, AFTER_SECONDS = 20.0, 1.0
"""Before the first error, and for the page to follow."""
FRAME_SECONDS, SHOWN_MILLISECONDS = 0.5, 600
HEALTHY_FRAMES = 1
WIDTH, HEIGHT = 1100, 1050
ANIMATION_HEIGHT = 724
COLOURS = 64


async def record(folder: Path) -> None:
    binaries = await find_alerting(default_cache(os.environ, CHECKOUT, Path.home()))
    profile = LoadProfile(requests_per_second=200.0, scrape_seconds=2.0, detection="act", soaks=True)
    with tempfile.TemporaryDirectory() as work:
        async with (
            start_stack(Path(work), binaries, print, profile) as stack,
            browser.started() as chromium,
            browser.page(chromium, viewport={"width": WIDTH, "height": HEIGHT}, color_scheme="light") as page,
        ):
            address = stack.daemon_url.replace("://", f"://pullback:{stack.token}@")
            await page.goto(f"{address}/#/canaries/{NAMESPACE}/{NAME}")
            frames: list[bytes] = []
            await asyncio.sleep(HEALTHY_SECONDS)
            filming = asyncio.create_task(film(page, frames))
            await asyncio.sleep(HEALTHY_FRAMES * FRAME_SECONDS)
            await stack.break_canary(ERROR_SHARE)
            await stack.until(lambda: stack.status().get("zeroedAt"), "the rollback", within=60)
            await asyncio.sleep(AFTER_SECONDS)
            filming.cancel()
            await asyncio.gather(filming, return_exceptions=True)
            await stack.until(lambda: has_last_counts(stack), "its counts", within=60)
            await page.get_by_text("with status 500").first.wait_for()
            await asyncio.sleep(AFTER_SECONDS)
            save_animation([*frames, await take_frame(page)], folder / "rollback.gif")
            await stack.until(lambda: stack.status().get("phase") == "Completed", "its end", within=60)
            await page.screenshot(path=folder / "canary.png")
            await page.get_by_role("link", name="Show the rollback").click()
            await page.get_by_text("Where the time went").wait_for()
            await page.screenshot(path=folder / "rollback.png")


def has_last_counts(stack: Stack) -> bool:
    records = map(read_revision, stack.api.list("canaryrevisions.pullback.dev", NAMESPACE))
    return any(one.final for one in filter(None, map(read_comparison, records)))


async def take_frame(page: Page) -> bytes:
    return await page.screenshot(clip={"x": 0, "y": 0, "width": WIDTH, "height": ANIMATION_HEIGHT})


async def film(page: Page, frames: list[bytes]) -> None:
    while True:
        frames.append(await take_frame(page))
        await asyncio.sleep(FRAME_SECONDS)


def save_animation(frames: list[bytes], path: Path) -> None:
    image: Any = importlib.import_module("PIL.Image")
    pictures = [image.open(io.BytesIO(one)).convert("RGB") for one in frames]
    # One palette for all frames, so that only what changes is stored.
    palette = pictures[-1].quantize(COLOURS)
    first, *others = [one.quantize(COLOURS, palette=palette, dither=0) for one in pictures]
    durations = [SHOWN_MILLISECONDS] * len(others) + [2500]
    first.save(path, save_all=True, append_images=others, duration=durations, loop=0, optimize=True)


if __name__ == "__main__":
    asyncio.run(record(Path(sys.argv[1])))
