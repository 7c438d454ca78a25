"""A gRPC service whose only metric counts its health checks. With a gateway and a host as arguments, its client."""

import asyncio
import os
import sys

import grpc
import single

CALLS_PER_SECOND, MOST_CALLS = 10, 6000


async def serve():
    checks = 0

    async def get(*_):
        return b""

    async def answer(path):
        nonlocal checks
        checks += path != "/metrics"
        return 200, {}, f'http_requests_total{{status="200"}} {checks}\n'.encode()

    handler = grpc.method_handlers_generic_handler("shop.Shop", {"Get": grpc.unary_unary_rpc_method_handler(get)})
    server = grpc.aio.server(handlers=[handler])
    server.add_insecure_port(f"{os.environ['POD_IP']}:9000")
    await server.start()
    await single.listen(answer)


async def call(gateway, host):
    channel = grpc.aio.insecure_channel(gateway, options=[("grpc.default_authority", host)])
    for _ in range(MOST_CALLS):
        await channel.unary_unary("/shop.Shop/Get")(b"", timeout=1).code()
        await asyncio.sleep(1 / CALLS_PER_SECOND)


if __name__ == "__main__":
    asyncio.run(call(*sys.argv[1:]) if sys.argv[1:] else serve())
