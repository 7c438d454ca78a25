"""A service whose pods start slowly, and answer 503 to the requests that exceed their capacity."""

import asyncio
import time

import single

START_SECONDS = 40
REQUESTS_PER_SECOND = 10


class Limited(single.Service):
    def __init__(self):
        super().__init__()
        self.busy_until = 0

    async def serve(self, path):
        now = time.monotonic()
        if self.busy_until > now + 1:
            return 503, False
        self.busy_until = max(now, self.busy_until) + 1 / REQUESTS_PER_SECOND
        return await super().serve(path)


if __name__ == "__main__":
    time.sleep(START_SECONDS)
    asyncio.run(single.listen(Limited().answer))
