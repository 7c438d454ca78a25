"""Decoding of lists and watch events. An invalid object does not affect the others."""

import asyncio
import json

import pytest

from daemon.kubernetes.transport import responses
from daemon.util.parsing import json_reader

DEEP = '{"a":' * 5_000 + "1" + "}" * 5_000


def encode(name: str, spec: str = "{}") -> str:
    return f'{{"metadata": {{"namespace": "shop", "name": "{name}", "resourceVersion": "7"}}, "spec": {spec}}}'


async def test_objects_beyond_the_limits_are_reported_and_the_others_decoded() -> None:
    large = json.dumps([0] * 60_000)
    items = [encode("first"), encode("deep", DEEP), encode("large", large), '{"metadata": 5}', encode("last")]
    raw = f'{{"metadata": {{"resourceVersion": "9", "continue": "x"}}, "items": [{", ".join(items)}]}}'
    page = responses.decode_page(raw.encode())
    found = [item async for item in page.objects()]
    assert (page.version, page.next) == ("9", "x")
    assert [(item.name, item.version) for item in found if not item.problem] == [("first", "7"), ("last", "7")]
    assert [(item.name, bool(item.document), item.problem.split(" than")[0]) for item in found[1:3]] == [
        ("deep", False, "nested deeper"), ("large", False, "more"),
    ]  # fmt: skip
    assert found[3].problem


def test_an_event_identifies_an_object_that_is_too_deep() -> None:
    event = responses.decode_event(f'{{"type": "DELETED", "object": {encode("deep", DEEP)}}}'.encode())
    assert (event.type, event.object.key, event.object.version) == ("DELETED", ("shop", "deep"), "7")


@pytest.mark.parametrize("raw", [b"<html>", b"[]", b'{"items": 5, "type": 1}', b"", b'{"a":' * 9999])
def test_invalid_documents_raise_one_type_of_error(raw: bytes) -> None:
    with pytest.raises(json_reader.MalformedJsonError):
        responses.decode_event(raw)
    with pytest.raises(json_reader.MalformedJsonError):
        responses.decode_page(raw)


async def test_other_tasks_run_during_the_decoding_of_a_page() -> None:
    runs = 0

    async def count_runs() -> None:
        nonlocal runs
        while True:
            runs += 1
            await asyncio.sleep(0)

    task = asyncio.create_task(count_runs())
    items = ", ".join(encode(str(number), json.dumps([[0]] * 16_000)) for number in range(40))
    page = responses.decode_page(f'{{"items": [{items}]}}'.encode())
    assert len([item async for item in page.objects()]) == 40
    task.cancel()
    assert runs >= 5
