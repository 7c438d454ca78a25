"""The credentials of a kubeconfig user that change over time: token files and exec plugins. Also impersonation."""

import asyncio
import base64
import contextlib
import email.utils
import json
import os
import pathlib
import ssl
import sys
import tempfile
import urllib.parse
from collections.abc import Mapping
from typing import Any

import aiohttp

from daemon.kubernetes.transport.kubeconfig import Context, configuration_error
from daemon.util import errors
from daemon.util.parsing import formats
from daemon.util.parsing.lenient import field_text

_TOKEN_FILE_SECONDS = 60.0
_PLUGIN_VERSIONS = ("client.authentication.k8s.io/v1", "client.authentication.k8s.io/v1beta1")
_CLUSTER_FIELDS = ("server", "tls-server-name", "insecure-skip-tls-verify", "certificate-authority-data", "proxy-url")

_plugin_answers: dict[str, Mapping[str, Any]] = {}
"""The cached answer of each exec plugin. A command opens several connections, and a plugin can ask the person for a
code each time that it runs."""


def impersonation_headers(user: Mapping[str, Any]) -> list[tuple[str, str]]:
    headers = [
        (name, str(user[key]))
        for key, name in (("as", "Impersonate-User"), ("as-uid", "Impersonate-Uid"))
        if key in user
    ]
    headers += [("Impersonate-Group", str(group)) for group in user.get("as-groups", ())]
    for key, values in user.get("as-user-extra", {}).items():
        headers += [(f"Impersonate-Extra-{urllib.parse.quote(key, safe='')}", str(value)) for value in values]
    return headers


class TokenFile:
    """Reads a token from a file, again each minute, because the kubelet replaces the token of a service account."""

    def __init__(self, path: str, fallback: str) -> None:
        self._path = pathlib.Path(path)
        self._token = fallback
        self._valid_until = float("-inf")

    async def read_token(self) -> str:
        now = asyncio.get_running_loop().time()
        if now >= self._valid_until:
            with contextlib.suppress(OSError, UnicodeDecodeError):
                self._token = self._path.read_text("utf-8-sig").strip() or self._token
            if not self._token:
                raise errors.Unavailable(f"tokenFile {self._path}: expected a readable file with a token")
            self._valid_until = now + _TOKEN_FILE_SECONDS
        return self._token

    def observe(self, response: aiohttp.ClientResponse) -> None:
        if response.status == 401:
            self._valid_until = float("-inf")


class ExecPlugin:
    """Runs a credential plugin again when its answer expires. Its prompts reach the terminal."""

    def __init__(self, context: Context, tls: ssl.SSLContext) -> None:
        """A client certificate of the plugin is loaded into ``tls``. Raises ConfigurationError."""
        self._plugin = context.user["exec"]
        self._cluster = context.cluster
        self._tls = tls
        self._name = f"exec plugin {self._plugin.get('command')}"
        self._key = repr((self._plugin, self._cluster))
        self._certificate = None
        self._running: asyncio.Task[Mapping[str, Any]] | None = None
        if self._plugin.get("apiVersion") not in _PLUGIN_VERSIONS:
            raise configuration_error(
                f"{self._name}: apiVersion {self._plugin.get('apiVersion')} is not supported; use {_PLUGIN_VERSIONS[0]}"
            )

    async def read_token(self) -> str:
        """Returns the plugin's token, which is empty if the plugin provides only a certificate. Raises Unavailable."""
        status = _plugin_answers.get(self._key)
        if status is None:
            if self._running is None or self._running.done():
                self._running = asyncio.create_task(self._run())
            # A login can take longer than the request that has started it.
            status = await asyncio.shield(self._running)
        certificate = status.get("clientCertificateData")
        if certificate and certificate != self._certificate:
            with tempfile.NamedTemporaryFile("w", encoding="utf-8") as file:
                file.write(f"{certificate}\n{status.get('clientKeyData')}")
                file.flush()
                self._tls.load_cert_chain(file.name)
            self._certificate = certificate
        return field_text(status, "token")

    def observe(self, response: aiohttp.ClientResponse) -> None:
        """Drops an answer that the API server has refused, or that has expired by the clock of the API server."""
        expiry = formats.parse_time(_plugin_answers.get(self._key, {}).get("expirationTimestamp"))
        now = email.utils.parsedate(response.headers.get("Date", ""))
        if response.status == 401 or (expiry and now and expiry.utctimetuple()[:6] <= now[:6]):
            _plugin_answers.pop(self._key, None)

    async def _run(self) -> Mapping[str, Any]:
        plugin = self._plugin
        mode = self._plugin.get("interactiveMode")
        is_interactive = mode != "Never" and sys.stdin is not None and sys.stdin.isatty()
        if mode == "Always" and not is_interactive:
            raise errors.Unavailable(f"{self._name} has interactiveMode Always, and standard input is not a terminal")

        spec: dict[str, Any] = {"interactive": is_interactive}
        if plugin.get("provideClusterInfo"):
            spec["cluster"] = _describe_cluster(self._cluster)
        request = {"kind": "ExecCredential", "apiVersion": plugin["apiVersion"], "spec": spec}
        variables = {str(one.get("name")): str(one.get("value", "")) for one in plugin.get("env") or ()}

        try:
            process = await asyncio.create_subprocess_exec(
                *map(str, (plugin.get("command"), *(plugin.get("args") or ()))),
                env={**os.environ, **variables, "KUBERNETES_EXEC_INFO": json.dumps(request)},
                stdin=None if is_interactive else asyncio.subprocess.DEVNULL,
                stdout=asyncio.subprocess.PIPE,
            )
        except OSError as error:
            raise errors.Unavailable(f"{self._name}: {error.strerror}\n{plugin.get('installHint') or ''}") from error

        output, _ = await process.communicate()
        if process.returncode:
            raise errors.Unavailable(f"{self._name} failed with exit code {process.returncode}")
        with contextlib.suppress(AttributeError, LookupError, TypeError, ValueError):
            status: Mapping[str, Any] = json.loads(output)["status"]
            if status.get("token") or status.get("clientCertificateData"):
                _plugin_answers[self._key] = status
                return status
        raise errors.Unavailable(f"{self._name} printed no ExecCredential with a token or a certificate")


def _describe_cluster(cluster: Mapping[str, Any]) -> dict[str, Any]:
    described = {field: cluster[field] for field in _CLUSTER_FIELDS if field in cluster}
    if path := cluster.get("certificate-authority"):
        described["certificate-authority-data"] = base64.b64encode(pathlib.Path(path).read_bytes()).decode()
    extensions = {one.get("name"): one.get("extension") for one in cluster.get("extensions", ())}
    return described | {"config": extensions.get("client.authentication.k8s.io/exec")}
