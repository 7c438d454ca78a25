"""Passes each request on to an internal service. Arguments: its host and its runtime."""

import asyncio
import contextlib
import functools
import re
import sys

import grpc
import single


async def by_http(host, path):
    reader, writer = await asyncio.open_connection(host, 80)
    with contextlib.closing(writer):
        writer.write(f"GET {path} HTTP/1.1\r\nHost: {host}\r\n\r\n".encode())
        head = (await reader.readuntil(b"\r\n\r\n")).decode().lower()
    return int(head.split()[1]), dict(re.findall(r"\n([\w-]+): (.*)\r", head))


@functools.cache
def channel(host):
    return grpc.aio.insecure_channel(f"{host}:80")


async def by_grpc(host, path):
    call = channel(host).unary_unary("/shop.Shop/Get")(path.encode())
    return 200 if await call.code() == grpc.StatusCode.OK else 500, dict(list(await call.trailing_metadata()))


async def answer(path):
    if path not in single.PAGES:
        return 200, {}, b""
    host, runtime = sys.argv[1:]
    status, headers = await (by_grpc if runtime == "grpc" else by_http)(host, path)
    return status, {name: headers[name] for name in ("x-version", "x-expected") if name in headers}, b""


if __name__ == "__main__":
    asyncio.run(single.listen(answer))
