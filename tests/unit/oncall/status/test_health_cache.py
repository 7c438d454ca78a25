"""Changes of the store reach every subscriber, in reports of bounded size."""

import asyncio

from daemon.model.canary import CanaryRef
from daemon.oncall.status.health_cache import MAX_CHANGES, MAX_SUBSCRIBERS, ChangeFeed
from tests.support.builders import samples


async def test_changes_are_collected_until_they_are_taken() -> None:
    feed = ChangeFeed()
    with feed.subscribe() as one, feed.subscribe() as other:
        assert one is not None
        assert other is not None
        feed.handle_change(samples.REF)
        feed.handle_change(samples.REF)
        await one.wait()
        assert one.take() == frozenset({samples.REF})
        assert one.take() == frozenset()
        assert other.take() == frozenset({samples.REF})


async def test_a_subscriber_sleeps_until_the_next_change() -> None:
    feed = ChangeFeed()
    with feed.subscribe() as one:
        assert one is not None
        feed.handle_change(samples.REF)
        one.take()
        waiting = asyncio.create_task(one.wait())
        await asyncio.sleep(0)
        assert not waiting.done()
        feed.handle_change(samples.REF)
        await waiting


async def test_too_many_changes_are_not_named() -> None:
    feed = ChangeFeed()
    with feed.subscribe() as one:
        assert one is not None
        for number in range(10 * MAX_CHANGES):
            feed.handle_change(CanaryRef("shop", f"canary-{number}"))
        assert one.take() is None
        assert one.take() == frozenset()


async def test_a_place_is_free_again_when_a_subscriber_leaves() -> None:
    feed = ChangeFeed()
    places = [feed.subscribe() for _ in range(MAX_SUBSCRIBERS)]
    assert None not in [place.__enter__() for place in places]
    with feed.subscribe() as refused:
        assert refused is None
    for place in places:
        place.__exit__(None, None, None)
    with feed.subscribe() as one:
        assert one is not None


async def test_a_closed_feed_wakes_and_refuses_subscribers() -> None:
    feed = ChangeFeed()
    with feed.subscribe() as one:
        assert one is not None
        feed.close()
        await one.wait()
        one.take()
        assert one.closed
        await one.wait()
    with feed.subscribe() as late:
        assert late is None


def test_a_position_names_the_later_changes_unless_they_are_unknown():
    feed, first, second = ChangeFeed(position=7000), CanaryRef("shop", "a"), CanaryRef("shop", "b")
    start = feed.position
    feed.handle_change(first)
    feed.handle_change(second)
    assert [feed.list_since(start + seen) for seen in range(4)] == [{first, second}, {second}, set(), None]
    for _ in range(MAX_CHANGES):
        feed.handle_change(second)
    assert (feed.list_since(start), feed.list_since(start + 2), feed.list_since(0)) == (None, {second}, None)
