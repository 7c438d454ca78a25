"""Cuts single metrics out of a block of a gateway's page. Pure.

A step of Python for each line takes a tenth of a second for the page of a shared gateway. These functions search for
the part that has the metric, take one step for each set of labels, and leave the numbers as text until they are needed.
"""

from collections.abc import Iterator

from daemon.detection.clients.request_counters import read_count, split_series

_LIMIT = ',le="'
_END_OF_LIMIT = '"} '


def find_lines(page: str, name: str) -> list[str]:
    """Returns the series of one metric. ``page`` must begin with a line break."""
    start = name + "{"
    return [line for line in _cut_part(page, "\n" + start).split("\n") if line.startswith(start)]


def split_value(line: str) -> tuple[str, str]:
    """The labels of a series, and its value as text."""
    head, brace, value = line.rpartition("}")
    if brace and "#" not in head:
        return head.partition("{")[2], value
    labels, _, number = split_series(line)  # an exemplar has braces and a value, too
    return labels, str(number)


def find_histograms(page: str, name: str) -> Iterator[tuple[str, str]]:
    """Yields the labels of each series of a histogram, and a short text with its numbers for ``read_histogram``.
    ``page`` must begin with a line break."""
    bucket = f"\n{name}_bucket{{"
    total = f"\n{name}_sum{{"
    part = _cut_part(page, f"\n{name}_") + "\n"
    position = 0
    # Proxies write the buckets of a series, and then its sum.
    while (sum_at := part.find(total, position)) >= 0:
        end = part.find("\n", sum_at + 1)
        labels, _, seconds = part[sum_at + len(total) : end].rpartition("} ")
        before, *buckets = part[position:sum_at].split(bucket + labels + _LIMIT)
        numbers = "\n".join((*buckets, _END_OF_LIMIT + seconds))
        if buckets and "{" not in numbers and bucket not in before:
            yield labels, numbers
        else:
            yield from _find_by_line(part[position:end], name)
        position = end
    yield from _find_by_line(part[position:], name)


def read_histogram(numbers: str) -> Iterator[tuple[str, float]]:
    """The label ``le`` and the count of each bucket. The sum has an empty label."""
    for line in numbers.split("\n"):
        bound, _, text = line.partition(_END_OF_LIMIT)
        if (value := read_count(text)) is not None:
            yield bound, value


def _find_by_line(part: str, name: str) -> Iterator[tuple[str, str]]:
    """The slow path of ``find_histograms``, for another order of lines or labels, and for exemplars."""
    for line in (*find_lines(part, f"{name}_bucket"), *find_lines(part, f"{name}_sum")):
        labels, bound, value = split_series(line)
        yield labels.removesuffix(',le=""'), f"{bound}{_END_OF_LIMIT}{value}"


def _cut_part(page: str, start: str) -> str:
    """Returns the part of the page from the first line with this ``start`` to the last one."""
    if (first := page.find(start)) < 0:
        return ""
    end = page.find("\n", page.rfind(start) + 1)
    return page[first:end] if end >= 0 else page[first:]
