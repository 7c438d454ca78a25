"""Cuts a page of metrics into blocks of lines while it arrives, and finds the lines of some metrics in them. Pure.

* A page can have hundreds of megabytes, so no reader holds more of it than one block.
* A block has whole lines, and each begins with a line break.
* Most lines belong to other metrics. They are skipped without a step of Python for each.
"""

import codecs
import functools
import re
from collections.abc import Iterator

from daemon.monitoring.request_metrics import families, spellings
from daemon.util import errors

MAX_PAGE_BYTES = 512 * 1024 * 1024
"""The limit for a page of metrics after decompression, so that an endless page ends. The 20,000 series that
ingress-nginx may have just fit."""
_BLOCK_BYTES = 64 * 1024
"""The size of a block of lines. A search of one block takes about 0.1 ms."""
_SUFFIX = re.compile("_(?:bucket|count|sum|total)$")
_LINKERD = f"{families.LINKERD_REQUESTS}|{families.LINKERD.counter}|response_latency_ms_[a-z]+"
_NOT_OUTBOUND = rf'(?!(?:{_LINKERD})\{{direction="outbound")'
"""Skips the lines about outgoing calls, which a sidecar of Linkerd has under the same names as served requests."""
_FINITE_BUCKET = re.compile(r'\n[\w:]++(?<=_bucket)\{(?!.*le="\+Inf").*+')


class Blocks:
    """Cuts one page of metrics into blocks of whole lines. ``source`` is the name of the page in errors."""

    def __init__(self, source: str, max_bytes: int = MAX_PAGE_BYTES) -> None:
        self._source = source
        self._max_bytes = max_bytes
        self._unfinished = b"\n"
        self.size = 0
        """The bytes that have arrived."""

    def cut(self, chunk: bytes) -> Iterator[str]:
        """Yields the blocks that this chunk completes. An empty ``chunk`` ends the page. Raises Unreadable if the page
        is too large."""
        self.size += len(chunk)
        if self.size > self._max_bytes:
            raise errors.Unreadable(f"{self._source}: more than {self._max_bytes >> 20} MiB of metrics")
        chunk = chunk or b"\n"
        for start in range(0, len(chunk), _BLOCK_BYTES):
            received = self._unfinished + chunk[start : start + _BLOCK_BYTES]
            end = received.rfind(b"\n")
            # The rest of a line that is longer than a block becomes a comment.
            self._unfinished = received[end:] if len(received) - end <= _BLOCK_BYTES else b"\n#"
            yield _without_mark(received[:end]).decode("utf-8", "replace")


def _without_mark(block: bytes) -> bytes:
    """Removes the byte order mark with which some exporters for .NET begin a page."""
    return b"\n" + block[1 + len(codecs.BOM_UTF8) :] if block.startswith(codecs.BOM_UTF8, 1) else block


def find_runs(block: str, names: frozenset[str]) -> Iterator[tuple[str, str]]:
    """Yields the name and the text of each run: the consecutive series of one metric. A line ``# TYPE`` is a run of its
    own.

    The result has the metrics with these ``names``, and others that begin alike.
    """
    for run in _compile_runs(names).finditer(spellings.escape_exposition(block)):
        yield run["declared"] or run["name"], run[0]


def select_totals(block: str, names: frozenset[str]) -> str:
    """The lines of the metrics with these ``names``, as ``find_runs`` finds them. Of the buckets of a histogram, only
    the last one stays."""
    return _FINITE_BUCKET.sub("", "".join(lines for _, lines in find_runs(block, names)))


@functools.cache
def _compile_runs(names: frozenset[str]) -> re.Pattern[str]:
    # A line "# TYPE" has the name without its suffix.
    stems = "|".join(sorted({re.escape(_SUFFIX.sub("", name)) for name in names}))
    declaration = rf"# TYPE (?={stems})(?P<declared>[\w:]++).*+"
    first = rf"[ \t]*+(?={stems}){_NOT_OUTBOUND}(?P<name>[\w:]++).*+"
    return re.compile(rf"\n(?:{declaration}|{first}(?:\n{_NOT_OUTBOUND}(?P=name)\{{.*+){{0,1000}})")
