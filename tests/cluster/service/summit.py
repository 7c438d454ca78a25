"""The service of the guide to a release process. It has no ordinary errors, because the guide's checks allow only 0.1%.

Half of the requests fail in a version that begins with `v3`, and with the setting `fragile` after `/begin-fragile`.
"""

import asyncio
import random
import time

import single
from prometheus_client import Counter, generate_latest

# Just above a bound of the histograms, so that a little delay moves no percentile into the next bucket.
SECONDS = 0.051
ERRORS = 0.5
BUSINESS = [Counter(name, name) for name in ("policy_evaluations", "audit_events", "user_sessions_created")]


async def main():
    fails = single.VERSION.startswith("v3")
    # Prometheus sees no increase in the first sample of a series, and a rollback leaves little time for a second one.
    for page in single.PAGES:
        single.TOTAL.labels("GET", page, 500)

    async def answer(path):
        nonlocal fails
        if path == "/metrics":
            return 200, {}, generate_latest()
        fails = fails or (path, single.BEHAVIOR) == ("/begin-fragile", "fragile")
        if path not in single.PAGES:
            return 200, single.headers(True), b""
        began = time.monotonic()
        await asyncio.sleep(SECONDS)
        status = 500 if fails and random.random() < ERRORS else 200
        single.DURATION.labels(path).observe(time.monotonic() - began)
        for counter in (single.TOTAL.labels("GET", path, status), *BUSINESS):
            counter.inc()
        return status, single.headers(status == 200), b""

    await single.listen(answer)


if __name__ == "__main__":
    asyncio.run(main())
