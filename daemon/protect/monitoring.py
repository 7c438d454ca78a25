"""Finds Prometheus and Alertmanager, and calls them from the user's computer."""

import json
from collections.abc import Mapping, Sequence
from typing import Any

import aiohttp
import yaml
import yarl

from daemon import errors
from daemon.clients import http_responses
from daemon.kubernetes.status_fields import read_mapping, read_text
from daemon.kubernetes.transport.connection import ApiConnection
from daemon.protect.changes import MissingError

_PORTS = {"prometheus": 9090, "alertmanager": 9093}
_NAME_LABELS = ("app.kubernetes.io/name", "app.kubernetes.io/component", "app")
_TIMEOUT = aiohttp.ClientTimeout(total=15)
_MAX_BYTES = 64 * 1024 * 1024

Service = Mapping[str, Any]


def find_url(program: str, services: Sequence[Service], preferred_namespace: str = "") -> str:
    """The address of ``prometheus`` or ``alertmanager`` within the cluster. Raises MissingError."""
    found = [(one, port) for one in services if (port := _find_port(program, one))]
    # Charts and the operator add a headless Service for the same pods.
    with_address = {one["metadata"]["namespace"] for one, _ in found if not _is_headless(one)}
    found = [
        (one, port) for one, port in found if not (_is_headless(one) and one["metadata"]["namespace"] in with_address)
    ]
    found = [(one, port) for one, port in found if one["metadata"]["namespace"] == preferred_namespace] or found
    urls = [f"http://{one['spec'].get('externalName') or _host(one)}:{port}" for one, port in found]
    if len(urls) != 1:
        seen = (
            f"several Services of {program.title()} ({', '.join(urls)})" if urls else f"no Service of {program.title()}"
        )
        raise MissingError(f"found {seen}; name it with --{program} URL")
    return urls[0]


def _find_port(program: str, service: Service) -> int | None:
    metadata = service["metadata"]
    labels = {**(metadata.get("labels") or {}), **(service["spec"].get("selector") or {})}
    if not any(program in name for name in (metadata["name"], *(labels.get(one, "") for one in _NAME_LABELS))):
        return None
    ports = service["spec"].get("ports") or ()
    return next((one["port"] for one in ports if _PORTS[program] in {one["port"], one.get("targetPort")}), None)


def _is_headless(service: Service) -> bool:
    return bool(service["spec"].get("clusterIP") == "None")


def _host(service: Service) -> str:
    return f"{service['metadata']['name']}.{service['metadata']['namespace']}.svc"


class Endpoint:
    """Reaches a Service through the proxy of the API server, and every other address directly."""

    def __init__(
        self, url: str, services: Sequence[Service], api: ApiConnection, session: aiohttp.ClientSession
    ) -> None:
        self.url = yarl.URL(url)
        self._api = api
        self._session = session
        name, namespace, suffix, *_ = (*(self.url.host or "").split("."), "", "")
        is_service = suffix == "svc" or f"{self.url.host}.svc" in map(_host, services)
        self.namespace = namespace if is_service else ""
        """Empty unless the address is a Service."""
        self._proxy = f"/api/v1/namespaces/{namespace}/services/{self.url.scheme}:{name}:{self.url.port}/proxy"

    def __str__(self) -> str:
        return str(self.url.with_user(None))

    async def read_configuration(self, path: str, section: str, field: str) -> Mapping[str, Any]:
        """The YAML in a field of the answer. Empty if the program does not show it, as Thanos does not."""
        try:
            answer = await self.call("GET", path)
        except errors.NotFound:
            return {}
        document = yaml.safe_load(read_text(read_mapping(answer, section), field))
        return document if isinstance(document, dict) else {}

    async def call(self, method: str, path: str, body: Any = None, **query: str) -> Any:
        """The JSON of the answer. Raises ExternalError."""
        path = self.url.path.rstrip("/") + path
        request = f"{method} {self.url.with_user(None).with_path(path)}" + (
            " through the API server" if self.namespace else ""
        )
        try:
            if self.namespace:
                response = await self._api.send(method, self._proxy + path, query, body, None, _TIMEOUT)
            else:
                response = await self._session.request(
                    method, self.url.with_path(path), params=query, json=body, timeout=_TIMEOUT
                )
            async with response:
                raw, _ = await http_responses.read_body(response, _MAX_BYTES)
            if response.status != 200:
                kind = errors.NotFound if response.status == 404 else errors.Rejected
                raise kind(f"{request}: HTTP {response.status} {raw[:300].decode(errors='replace').strip()}")
            return json.loads(raw or "null")
        except (aiohttp.ClientError, OSError, ValueError) as error:
            raise errors.Unavailable(f"{request}: {http_responses.describe(error)}") from error
