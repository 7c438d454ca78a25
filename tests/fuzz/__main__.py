"""Runs every parser with random documents for a fixed time, and saves failures to the corpus (``make fuzz``)."""

from __future__ import annotations

import argparse
import hashlib
import json
import sys
import time
from typing import Any

import hypothesis

from tests.fuzz.mutations import mutated
from tests.fuzz.parsing import CORPUS, parsed
from tests.fuzz.targets import TARGETS, Target

_ROUND = 100
"""Documents per target before the next target."""


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=float, default=120, help="how long to go on (default 120)")
    parser.add_argument("targets", nargs="*", metavar="TARGET", help=f"default: all of {', '.join(TARGETS)}")
    options = parser.parse_args()
    wanted = {name: TARGETS[name] for name in options.targets or TARGETS}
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

    @hypothesis.settings(max_examples=_ROUND, database=None, deadline=None, report_multiple_bugs=False)
    @hypothesis.given(mutated(target.samples))
    def attempt(document: Any) -> None:
        last[:] = [document]
        parsed(target, document)

    try:
        attempt()
    except Exception as error:  # noqa: BLE001 - any exception is a finding
        written = json.dumps(last[0], indent=1)
        path = CORPUS / name / f"{hashlib.sha256(written.encode()).hexdigest()[:12]}.json"
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(written + "\n", "utf-8")
        print(f"{name}: {type(error).__name__}: {error}\n  saved as {path}", file=sys.stderr)
        return False
    return True


if __name__ == "__main__":
    sys.exit(main())
