"""A service that asks its backend for a price, through the gateway. It fails if the answer lacks that field."""

import asyncio
import contextlib
import os

import single

BACKEND, GATEWAY = os.environ["BACKEND"].split("@")


class Frontend(single.Service):
    async def serve(self, path):
        reader, writer = await asyncio.open_connection(*GATEWAY.rsplit(":", 1))
        with contextlib.closing(writer):
            writer.write(f"GET {path} HTTP/1.1\r\nHost: {BACKEND}.test\r\n\r\n".encode())
            head = await reader.readuntil(b"\r\n\r\n")
        if b"x-price" not in head.lower():
            return 500, False
        return await super().serve(path)


if __name__ == "__main__":
    asyncio.run(single.listen(Frontend().answer))
