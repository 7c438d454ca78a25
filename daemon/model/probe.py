"""The paths that a team has declared safe to call (invariant 34). The annotation ``pullback.dev/probe`` lists them."""

import re
from collections.abc import Iterable
from typing import NamedTuple, override

MAX_PROBES = 5
FAILED_PROBES = "probes"
"""The ``rule`` of a verdict that rests on probes."""
AWAITED_PROBES = "awaited-probes"
"""The ``rule`` of a verdict while the first users wait for the probes."""
_PROBE = re.compile(r"(?P<port>[a-z0-9-]{0,15})(?P<target>/[\w./~%?=&:@+-]{0,199})", re.ASCII)


class Probe(NamedTuple):
    """A request that is safe to send to a pod.

    ``port`` is the number or the name of a container's port. ``target`` is a path, and can have a query.
    """

    port: str
    target: str

    @override
    def __str__(self) -> str:
        return self.port + self.target

    @property
    def path(self) -> str:
        """The target without its query. Texts use it, because a query can have a secret."""
        return self.target.partition("?")[0]


def parse_probe(text: str) -> Probe | None:
    """Parses a text such as ``8080/cart``. The port is empty if the text has only a path."""
    found = _PROBE.fullmatch(text.strip())
    return Probe(found["port"], found["target"]) if found else None


def read_probes(value: str) -> tuple[Probe, ...]:
    """Parses the annotation ``pullback.dev/probe``. The result is empty unless each entry has a port and a path, and
    they are few enough."""
    entries = [parse_probe(entry) for entry in value.split(",", MAX_PROBES)]
    probes = tuple(probe for probe in entries if probe is not None and probe.port)
    return probes if len(probes) == len(entries) <= MAX_PROBES else ()


def write_probes(probes: Iterable[Probe]) -> str:
    return ",".join(map(str, probes))


def name_probes(probes: Iterable[Probe]) -> str:
    """Names the probes by their paths. Each text that rests on probes has these words."""
    return f"the probes of {', '.join(dict.fromkeys(probe.path for probe in probes))}"
