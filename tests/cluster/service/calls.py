"""A gRPC service that counts its calls as the usual interceptors do. Probes and metrics have the HTTP port."""

import asyncio
import os

import grpc
import single
from prometheus_client import Counter

HANDLED = Counter("grpc_server_handled_total", "Calls", ["grpc_type", "grpc_service", "grpc_method", "grpc_code"])


async def main():
    service = single.Service()

    async def get(path, context):
        status, is_expected = await service.serve(path.decode())
        HANDLED.labels("unary", "shop.Shop", "Get", "OK" if status == 200 else "Internal").inc()
        context.set_trailing_metadata(tuple(single.headers(is_expected).items()))
        context.set_code(grpc.StatusCode.OK if status == 200 else grpc.StatusCode.INTERNAL)
        return b""

    handler = grpc.method_handlers_generic_handler("shop.Shop", {"Get": grpc.unary_unary_rpc_method_handler(get)})
    server = grpc.aio.server(handlers=[handler])
    server.add_insecure_port(f"{os.environ['POD_IP']}:9000")
    await server.start()
    await single.listen(service.answer)


if __name__ == "__main__":
    asyncio.run(main())
