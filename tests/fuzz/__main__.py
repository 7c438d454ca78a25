"""Runs every parser with random documents for a fixed time, and saves failures to the corpus (``make fuzz``)."""

import argparse
import gc
import hashlib
import json
import resource
import sys
import time
from typing import Any

import hypothesis

from tests.fuzz.mutations import mutated
from tests.fuzz.parsing import CORPUS, parsed
from tests.fuzz.targets import TARGETS, Target

_ROUND = 100
"""Documents per target before the next target."""
_MAX_SECONDS, _MAX_GROWTH_KIB = 0.5, 32 * 1024
"""CPU time for one document, and by how much it may raise the peak memory of the process."""


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=float, default=120, help="how long to go on (default 120)")
    parser.add_argument("targets", nargs="*", metavar="TARGET", help=f"default: all of {', '.join(TARGETS)}")
    options = parser.parse_args()
    wanted = {name: TARGETS[name] for name in options.targets or TARGETS}
    gc.freeze()  # a full collection of the imported modules would count as the time of a document
    ends, failed, tried = time.monotonic() + options.seconds, set[str](), 0
    while time.monotonic() < ends and failed != set(wanted):
        for name in sorted(wanted.keys() - failed):
            if time.monotonic() >= ends:
                break
            if not _round(name, wanted[name]):
                failed.add(name)
            tried += _ROUND
    print(f"{tried} documents, {len(wanted)} parsers, failed: {', '.join(sorted(failed)) or 'none'}")
    return 1 if failed else 0


def _round(name: str, target: Target) -> bool:
    last: list[Any] = []
    exceeded: list[Any] = []

    @hypothesis.settings(max_examples=_ROUND, database=None, deadline=None, report_multiple_bugs=False)
    @hypothesis.given(mutated(target.samples))
    def attempt(document: Any) -> None:
        last[:] = [document]
        if exceeded:
            return  # the peak does not rise again for the same document, so hypothesis could not repeat the failure
        began, peak = time.process_time(), _peak_memory()
        parsed(target, document)
        seconds, growth = time.process_time() - began, _peak_memory() - peak
        if seconds > _MAX_SECONDS or growth > _MAX_GROWTH_KIB:
            exceeded.extend((document, ResourceWarning(f"{seconds:.1f} s of CPU time, and {growth // 1024} MiB")))

    try:
        attempt()
    except Exception as error:  # noqa: BLE001 - any exception is a finding
        _save(name, last[0], error)
        return False
    if exceeded:
        _save(name, *exceeded)
    return not exceeded


def _peak_memory() -> int:
    """In KiB. It includes the memory of libraries in C++ and Rust."""
    return resource.getrusage(resource.RUSAGE_SELF).ru_maxrss


def _save(name: str, document: Any, error: Exception) -> None:
    written = json.dumps(document, indent=1)
    path = CORPUS / name / f"{hashlib.sha256(written.encode()).hexdigest()[:12]}.json"
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(written + "\n", "utf-8")
    print(f"{name}: {type(error).__name__}: {error}\n  saved as {path}", file=sys.stderr)


if __name__ == "__main__":
    sys.exit(main())
