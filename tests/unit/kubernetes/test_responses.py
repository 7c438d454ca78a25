"""Reading lines from a stream."""

import asyncio
import itertools
from collections.abc import AsyncIterator
from typing import Any, cast

from hypothesis import given
from hypothesis import strategies as st

from daemon.kubernetes.transport import responses


class Stream:
    def __init__(self, chunks: list[bytes]) -> None:
        self._chunks = chunks

    async def iter_any(self) -> AsyncIterator[bytes]:
        for chunk in self._chunks:
            yield chunk


@given(st.lists(st.binary(max_size=12), max_size=8), st.lists(st.integers(0, 60), max_size=6))
def test_lines_do_not_depend_on_the_chunks_of_the_stream(lines: list[bytes], cuts: list[int]) -> None:
    raw = b"\n".join(lines)
    positions = [0, *sorted(min(cut, len(raw)) for cut in cuts), len(raw)]
    chunks = [raw[start:end] for start, end in itertools.pairwise(positions)]

    async def read() -> list[bytes | None]:
        return [line async for line in responses.read_lines(cast("Any", Stream(chunks)), 8)]

    expected = [None if len(line) > 8 else line for line in raw.split(b"\n") if len(line) > 8 or line.strip()]
    assert asyncio.run(read()) == expected
