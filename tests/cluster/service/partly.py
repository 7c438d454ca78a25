"""A service without metrics, whose faults reach only a part of the requests. So only the gateway can see them."""

import asyncio
import random

import single

SHARES = {"forbidden": 0.1, "hang": 0.4, "broken-off": 0.5}
UNKNOWN_PATHS = 0.02


async def main():
    served = 0

    async def answer(path):
        nonlocal served
        if path not in single.PAGES:
            return 200 if path in {"/healthz", "/readyz", single.ASSET} else 404, single.headers(True), b""
        served += 1
        await asyncio.sleep(single.PAGES[path])
        fault = single.BEHAVIOR if served > single.AFTER else ""
        if fault == "cart" and path == "/cart":
            return 404, single.headers(False), b""
        if random.random() >= SHARES.get(fault, 0):
            return 404 if random.random() < UNKNOWN_PATHS else 200, single.headers(True), b""
        if fault == "hang":
            await asyncio.sleep(single.DELAYS["hang"])
        if fault == "broken-off":
            return 200, single.headers(False) | {"content-length": 100}, b"the first part"
        return 403, single.headers(False), b""

    await single.listen(answer)


if __name__ == "__main__":
    asyncio.run(main())
