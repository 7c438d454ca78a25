"""``protect`` reads the same pages as the daemon, and keeps only what it needs."""

import functools

import aiohttp
import pytest

from daemon.monitoring.access import ANONYMOUS
from daemon.monitoring.request_metrics import discovery
from daemon.setup.protect import monitoring, workers
from daemon.util import errors
from tests.support.builders import samples
from tests.support.servers import metric_pages

COUNTER = "http_server_requests_seconds_count"


@pytest.mark.parametrize("is_compressed", [False, True])
async def test_a_page_of_spring_with_5000_series_is_read_to_its_end(is_compressed):
    page = functools.partial(metric_pages.spring_with_exemplars, 5000)
    async with metric_pages.serving(page, is_compressed=is_compressed) as server, aiohttp.ClientSession() as session:
        pod = monitoring.Endpoint(str(server.make_url("/metrics")), (), None, session, access=ANONYMOUS)
        text = await pod.read_text(discovery.list_names(()))
    found = discovery.describe_pod_metrics(samples.canary(), text, scrape_seconds=15)
    assert (found.counters[0].name, found.histogram) == (COUNTER, "http_server_requests_seconds_bucket")
    assert discovery.add_up(text, COUNTER) == 9 * 5000
    assert len(text) < server.sent / 20


async def test_workers_are_found_among_other_metrics():
    sizes = iter([40] * 5 + [30] * 12)
    async with (
        metric_pages.serving(lambda: metric_pages.spring(next(sizes))) as server,
        aiohttp.ClientSession() as session,
    ):
        pod = monitoring.Endpoint(str(server.make_url("/metrics")), (), None, session, access=ANONYMOUS)
        assert await workers.has_falling_counter([pod], COUNTER)


async def test_a_part_of_an_answer_does_not_count_as_the_whole(monkeypatch):
    monkeypatch.setattr(monitoring, "_MAX_BYTES", 2**20)
    async with (
        metric_pages.serving(lambda: [f'{COUNTER}{{status="200"}} 1\n' * 50_000]) as server,
        aiohttp.ClientSession() as session,
    ):
        with pytest.raises(errors.Unreadable, match="more than 1 MiB"):
            await monitoring.Endpoint(str(server.make_url("/metrics")), (), None, session, access=ANONYMOUS).read_text(
                [COUNTER]
            )
