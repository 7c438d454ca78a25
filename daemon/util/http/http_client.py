"""Sends HTTP requests and limits the size of responses. Requests to image registries go only to allowed addresses.

Errors do not quote the response, because the users of a canary's namespace can read the results of checks. These users
may not have access to the service itself.
"""

import contextlib
import dataclasses
import ipaddress
import socket
import ssl
import string
import urllib.parse
import urllib.request
from collections.abc import AsyncIterator, Collection, Mapping
from typing import Any

import aiohttp
import yarl

from daemon.util import errors
from daemon.util.http import http_responses, trust
from daemon.util.parsing import json_reader


@dataclasses.dataclass(frozen=True, slots=True)
class HttpResponse:
    """A response with its body. ``is_complete`` is false if the body was longer than the limit."""

    url: yarl.URL
    status: int
    headers: Mapping[str, str]
    body: bytes
    is_complete: bool

    def json(self, service: str, *, values: int = json_reader.MAX_VALUES) -> Any:
        """The decoded body. Raises Unreadable if it is not JSON, or has more than so many ``values``."""
        try:
            if self.is_complete:
                return json_reader.loads(self.body, values=values)
        except json_reader.MalformedJsonError as error:
            raise errors.Unreadable(f"{service}: cannot read the answer: {error}") from error
        raise errors.Unreadable(f"{service}: the answer is larger than {len(self.body)} bytes")


async def send(
    session: aiohttp.ClientSession,
    method: str,
    url: yarl.URL,
    *,
    service: str,
    headers: Mapping[str, str] | None = None,
    data: Mapping[str, str] | None = None,
    max_bytes: int,
    tls: ssl.SSLContext | bool = True,
) -> HttpResponse:
    """Sends a request without following redirects. The caller sets a time limit.

    ``service`` is the name of the service in error messages. Raises Unavailable if there is no usable response.
    """
    async with open_response(session, method, url, service=service, headers=headers, data=data, tls=tls) as response:
        body, is_truncated = await http_responses.read_body(response, max_bytes)
        return HttpResponse(url, response.status, headers=response.headers, body=body, is_complete=not is_truncated)


@contextlib.asynccontextmanager
async def open_response(
    session: aiohttp.ClientSession,
    method: str,
    url: yarl.URL,
    *,
    service: str,
    headers: Mapping[str, str] | None = None,
    data: Mapping[str, str] | None = None,
    tls: ssl.SSLContext | bool = True,
) -> AsyncIterator[aiohttp.ClientResponse]:
    """Sends a request as ``send`` does, but yields the open response. The caller reads the body, and limits its
    size."""
    try:
        async with session.request(
            method,
            url,
            headers=headers,
            data=data,
            ssl=tls,
            timeout=aiohttp.ClientTimeout(total=None),
            allow_redirects=False,
        ) as response:
            yield response
    except (aiohttp.ClientError, OSError) as error:
        raise errors.Unavailable(f"{service}: {http_responses.describe(error)}") from error


# -- requests to image registries, with protection against server-side request forgery
#
# A pod template names the registry, so every person who can edit one chooses the target of the requests. They only go
# to public addresses over https. The configuration can allow private addresses and plain http for single hosts. The
# same rules apply to redirects and token services. The address of the socket is checked, because DNS answers can
# change.

_MAX_REDIRECTS = 3
_REDIRECT_STATUSES = frozenset({301, 302, 303, 307, 308})
_NAT64 = ipaddress.ip_network("64:ff9b::/96")


class PrivateAddressError(OSError):
    """The host has an address that is not public."""


class RestrictedHttpClient:
    """Sends requests to allowed hosts, and follows redirects to them."""

    def __init__(self, session: aiohttp.ClientSession, *, insecure: Collection[str], internal: Collection[str]) -> None:
        """``insecure`` and ``internal`` contain ``HOST`` or ``HOST:PORT``, as in image names.

        Hosts in ``internal`` can have private addresses. Hosts in ``insecure`` can also use plain http. ``session`` is
        used for these hosts and for a proxy.
        """
        self._session = session
        self._insecure = frozenset(map(str.lower, insecure))
        self._internal = self._insecure.union(map(str.lower, internal))

    def check_url(self, url: yarl.URL, service: str) -> None:
        """Raises Rejected if the URL has neither https nor an insecure host."""
        if url.scheme == "https" or (url.scheme == "http" and not self._insecure.isdisjoint(_host_names(url))):
            return
        raise errors.Rejected(f"{service}: expected https, got {url.scheme or 'no'} URL of {str(url.host)[:100]}")

    async def send(
        self,
        method: str,
        url: yarl.URL,
        *,
        service: str,
        headers: Mapping[str, str],
        max_bytes: int,
        tls: ssl.SSLContext | bool,
    ) -> HttpResponse:
        """Sends a request to an allowed host, and follows redirects. Raises Rejected if a host is not allowed."""
        current_headers = dict(headers)
        for _ in range(_MAX_REDIRECTS + 1):
            self.check_url(url, service)
            response = await self._send(
                method, url, service=service, headers=current_headers, max_bytes=max_bytes, tls=tls
            )
            location = response.headers.get("Location")
            if response.status not in _REDIRECT_STATUSES or not location:
                return response

            try:
                target = _resolve(url, location)
                has_other_origin = target.origin() != url.origin()
            except ValueError as error:
                raise errors.Rejected(f"{service}: redirects to an invalid URL") from error
            if has_other_origin:
                current_headers.pop("Authorization", None)
            url = target
        raise errors.Rejected(f"{service}: more than {_MAX_REDIRECTS} redirects")

    async def _send(self, method: str, url: yarl.URL, **options: Any) -> HttpResponse:
        if not self._internal.isdisjoint(_host_names(url)):
            return await send(self._session, method, url, **options)

        problem = f"{url.host} has a private address, and the option internal does not name it"
        rejection = errors.Rejected(f"{options['service']}: {problem}")
        if self._session.trust_env and _has_proxy(url):
            # The proxy resolves the name and connects, so only its own rules can check the address of a name.
            if not _can_be_public(str(url.host)):
                raise rejection
            return await send(self._session, method, url, **options)

        connector = aiohttp.TCPConnector(
            socket_factory=_open_public_socket, force_close=True, ssl=trust.system_context()
        )
        async with aiohttp.ClientSession(connector=connector, cookie_jar=aiohttp.DummyCookieJar()) as session:
            try:
                return await send(session, method, url, **options)
            except errors.Unavailable as error:
                cause = error.__cause__
                if isinstance(cause, aiohttp.ClientConnectorError) and isinstance(cause.os_error, PrivateAddressError):
                    raise rejection from error
                raise


def _host_names(url: yarl.URL) -> set[str]:
    """The names under which the configuration can list a host: ``HOST:PORT``, and ``HOST`` if the port is the default
    of the scheme."""
    host = f"[{url.host}]" if ":" in (url.host or "") else str(url.host)
    return {f"{host}:{url.port}", *([host] if url.is_default_port() else [])}


def _has_proxy(url: yarl.URL) -> bool:
    return url.scheme in urllib.request.getproxies() and not urllib.request.proxy_bypass(str(url.host))


def _open_public_socket(address_info: Any) -> socket.socket:
    """Creates the socket for the address that aiohttp connects to. Raises PrivateAddressError unless that is public."""
    family, type_, protocol, _, address = address_info
    if not is_public_address(ipaddress.ip_address(str(address[0]).partition("%")[0])):
        raise PrivateAddressError("not a public address")
    return socket.socket(family=family, type=type_, proto=protocol)


def _can_be_public(host: str) -> bool:
    """Whether a host is a name, or a public address in any notation."""
    if host.rstrip(".").lower() == "localhost":
        return False
    try:
        return is_public_address(ipaddress.ip_address(host))
    except ValueError:
        pass
    try:
        # 127.1, 0x7f000001 and 2130706433 are addresses too.
        return is_public_address(ipaddress.IPv4Address(socket.inet_aton(host)))
    except OSError:
        return True


def is_public_address(address: ipaddress.IPv4Address | ipaddress.IPv6Address) -> bool:
    """Whether an address is in the public internet. An IPv6 address can contain a private IPv4 address."""
    if isinstance(address, ipaddress.IPv6Address):
        embedded = address.ipv4_mapped or address.sixtofour
        if address in _NAT64:
            embedded = ipaddress.IPv4Address(int(address) & 0xFFFFFFFF)
        if embedded is not None:
            return is_public_address(embedded)
    return address.is_global and not address.is_multicast and not address.is_reserved


def _resolve(url: yarl.URL, location: str) -> yarl.URL:
    """The URL to which a redirect leads. It keeps the escapes of the path and the query, because a signature can cover
    them. Raises ValueError."""
    written = url.join(yarl.URL(urllib.parse.quote(location, safe=string.punctuation), encoded=True))
    return yarl.URL(f"{url.join(yarl.URL(location)).origin()}{written.raw_path_qs}", encoded=True)
