"""Connections through a SOCKS5 proxy, such as that of ``ssh -D``."""

from typing import Any, override

import aiohttp
import aiohttp_socks


class SocksConnector(aiohttp_socks.ProxyConnector):
    """Connects through a SOCKS proxy, and converts its errors to those of aiohttp, which the callers expect."""

    @override
    async def connect(self, *arguments: Any, **options: Any) -> aiohttp.connector.Connection:
        try:
            return await super().connect(*arguments, **options)
        except (
            aiohttp_socks.ProxyError,
            aiohttp_socks.ProxyConnectionError,
            aiohttp_socks.ProxyTimeoutError,
            EOFError,
        ) as error:
            raise aiohttp.ClientConnectionError(f"SOCKS proxy: {error}") from error
