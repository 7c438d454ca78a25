"""Creates a release whose canary weight is a Helm value, and runs Helm commands."""

import asyncio
import base64
import gzip
import json
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from tests.support.builders.objects import Json
from tests.support.cluster.canary_setup import CanarySetup
from tests.support.cluster.discovered_canary import NAME

SECRETS = "/api/v1/namespaces/{}/secrets"
RELEASE = "summit"

_TEMPLATE = """\
{{{{- if .Values.routes }}}}
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata:
  name: {name}
spec:
  hosts: [api.summit.internal]
  http:
    - match: [{{headers: {{x-canary: {{exact: "true"}}}}}}]
      route: [{{destination: {{host: {name}, subset: canary}}, weight: 100}}]
    - timeout: {{{{ .Values.timeout }}}}
      route:
        - destination: {{host: {name}, subset: stable}}
          weight: {{{{ sub 100 (int .Values.canary.weight) }}}}
        - destination: {{host: {name}, subset: canary}}
          weight: {{{{ .Values.canary.weight }}}}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {name}-settings
data:
  timeout: {{{{ .Values.timeout | quote }}}}
{{{{- end }}}}
"""


def chart(folder: Path) -> Path:
    """Write the chart. With the value ``routes: false``, it has no objects."""
    path = folder / "chart"
    (path / "templates").mkdir(parents=True)
    (path / "Chart.yaml").write_text(f"apiVersion: v2\nname: {NAME}\nversion: 0.1.0\n")
    (path / "values.yaml").write_text("routes: true\ntimeout: 10s\ncanary:\n  weight: 0\n")
    (path / "templates" / "routes.yaml").write_text(_TEMPLATE.format(name=NAME))
    return path


def encode_release(body: Json) -> str:
    """Encode a release for ``data.release`` of a Secret."""
    return base64.b64encode(base64.b64encode(gzip.compress(json.dumps(body).encode()))).decode()


def decode_release(secret: Json) -> Json:
    """Decode the release in a Secret."""
    found: Json = json.loads(gzip.decompress(base64.b64decode(base64.b64decode(secret["data"]["release"]))))
    return found


def revision_secret(namespace: str, number: int, status: str, weight: Any) -> Json:
    """Return the Secret of one revision, for tests without Helm commands."""
    body = {
        "name": RELEASE,
        "namespace": namespace,
        "version": number,
        "info": {"status": status, "first_deployed": "2026-11-23T07:00:00Z", "description": "Upgrade complete"},
        "chart": {"metadata": {"name": NAME, "version": "0.1.0"}, "values": {"canary": {"weight": 0}}},
        "config": {"canary": {"weight": weight}},
        "manifest": "",
    }
    labels = {"name": RELEASE, "owner": "helm", "status": status, "version": str(number)}
    return {
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": {"namespace": namespace, "name": f"sh.helm.release.v1.{RELEASE}.v{number}", "labels": labels},
        "type": "helm.sh/release.v1",
        "data": {"release": encode_release(body)},
    }


async def revisions(setup: CanarySetup) -> list[Json]:
    """Return the Secrets of the release, the oldest revision first."""
    path = SECRETS.format(setup.namespace)
    async with setup.http.get(path, params={"labelSelector": f"owner=helm,name={RELEASE}"}) as response:
        assert response.status == 200, await response.text()
        items: list[Json] = (await response.json())["items"]
    return sorted(items, key=lambda one: int(one["metadata"]["labels"]["version"]))


async def read_revisions(setup: CanarySetup) -> list[tuple[str, str, Any]]:
    """Return for each revision the status in the label, the status in the JSON, and the weight."""
    found = []
    for secret in await revisions(setup):
        body = decode_release(secret)
        weight = body["config"]["canary"]["weight"]
        found.append((secret["metadata"]["labels"]["status"], body["info"]["status"], weight))
    return found


@dataclass(frozen=True, slots=True)
class Helm:
    """Runs Helm commands in a thread, because the library blocks."""

    kubeconfig: Path
    chart: Path
    setup: CanarySetup

    async def install(self, values: Json | None = None) -> None:
        """Install the first revision without objects, and without the field for server-side apply, as Helm 3 does.

        Helm 4 keeps this setting for the release. The first upgrade creates the objects.
        """
        await self._run(lambda helm: helm.install(self.chart, RELEASE, {**(values or {}), "routes": False}))
        (secret,) = await revisions(self.setup)
        body = decode_release(secret)
        del body["apply_method"]
        await self.setup.merge(
            SECRETS, secret["metadata"]["name"], {"data": {"release": encode_release(body)}}, manager="Helm"
        )

    async def upgrade(self, values: Json | None = None) -> Json:
        """Run ``helm upgrade --reuse-values --set …``."""
        result: Json = await self._run(
            lambda helm: helm.upgrade(self.chart, RELEASE, values or {}, reuse_values=True, timeout=20)
        )
        return result

    async def rollback(self, revision: int) -> None:
        """Run ``helm rollback``, as ``--atomic`` does after a failed upgrade."""
        await self._run(lambda helm: helm.rollback(RELEASE, version=revision, timeout=20))

    async def values(self) -> Json:
        """Run ``helm get values``."""
        found: Json = await self._run(lambda helm: helm.get_values(RELEASE))
        return found

    async def manifest(self) -> str:
        """Run ``helm get manifest``."""
        return str((await self._run(lambda helm: helm.status(RELEASE)))["manifest"])

    async def history(self) -> list[tuple[int, str]]:
        """Run ``helm history``. Return revisions and their status."""
        found = await self._run(lambda helm: helm.history(RELEASE))
        return [(one["revision"], one["status"]) for one in found]

    async def description(self) -> str:
        """Return the description of the newest revision."""
        return str((await self._run(lambda helm: helm.get_all(RELEASE)))["info"]["description"])

    async def _run(self, command: Callable[[Any], Any]) -> Any:
        # Imported here, because the library has 85 MB and other tests do not need it.
        import helm_python  # noqa: PLC0415

        def run() -> Any:
            with helm_python.Config(kubeconfig_path=self.kubeconfig, namespace=self.setup.namespace) as helm:
                return command(helm)

        return await asyncio.to_thread(run)
