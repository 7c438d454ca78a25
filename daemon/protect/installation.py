"""The installed daemon, and what ``pullback protect`` adds to it.

The additions are further keys of the daemon's ConfigMap. Helm keeps keys that it has not written, and the settings of
the chart have priority over them.
"""

import base64
import hashlib
from collections.abc import Mapping
from typing import Any

import yaml

from daemon.kubernetes.client import KubernetesClient
from daemon.model.canary import CanaryRef
from daemon.model.resources import CONFIG_MAPS, DEPLOYMENTS, SERVICES, Resource
from daemon.options import decode_text
from daemon.ownership import USER
from daemon.parsing import _yaml_writer
from daemon.protect import changes
from daemon.protect.changes import Change, MissingError
from daemon.protect.monitoring import Endpoint
from daemon.server.authentication import webhook_password
from daemon.settings import DISCOVERED_FILE, Settings

ADDED_FOR = "pullback.dev/added-for"
"""A label of the objects that ``protect`` creates: the namespace of the daemon."""
_CHECKSUM = "checksum/discovered"
_PROTECTED_PREFIX = "protected_"
_SECRETS = Resource("", "v1", "secrets", "Secret")
_NETWORK_POLICIES = Resource("networking.k8s.io", "v1", "networkpolicies", "NetworkPolicy")


class Installation:
    """The objects of one release of the chart. They have the name of its ConfigMap."""

    def __init__(self, client: KubernetesClient, config_map: Mapping[str, Any], settings: Settings) -> None:
        self.client = client
        self.settings = settings
        self.namespace: str = config_map["metadata"]["namespace"]
        self.name: str = config_map["metadata"]["name"]
        self._data: Mapping[str, str] = config_map.get("data") or {}

    def __str__(self) -> str:
        return f"{self.namespace}/{self.name}"

    @property
    def discovered(self) -> dict[str, Any]:
        return yaml.safe_load(self._data.get(DISCOVERED_FILE, "")) or {}

    @property
    def protected(self) -> set[CanaryRef]:
        """The canaries that need the additions."""
        return {CanaryRef(*key.split("_", 2)[1:]) for key in self._data if key.startswith(_PROTECTED_PREFIX)}

    async def mark(self, refs: set[CanaryRef], *, is_protected: bool) -> None:
        await self._write(
            {f"{_PROTECTED_PREFIX}{one.namespace}_{one.name}": "" if is_protected else None for one in refs}
        )

    async def read_webhook_url(self) -> str:
        ports = [one["port"] for one in (await self.client.get(SERVICES, self.namespace, self.name))["spec"]["ports"]]
        if self.settings.web.tls.certificate_file:
            return f"https://{self.name}.{self.namespace}.svc:{ports[0]}"
        return f"http://{self.name}.{self.namespace}" + ("" if 80 in ports else f":{ports[0]}")

    async def read_password(self, namespace: str) -> str:
        """Empty if webhooks need no credentials. Raises MissingError."""
        flagger = self.settings.web.flagger
        if flagger.allow_anonymous:
            return ""
        if not flagger.secret_files:
            raise MissingError("the chart has no secrets.flagger.webhookSecrets; see docs/how-to/upgrade.md")
        # The chart mounts each entry as .../SECRET/KEY.
        name, key = flagger.secret_files[0].parent.name, flagger.secret_files[0].name
        data = (await changes.find(self.client, _SECRETS, self.namespace, name) or {}).get("data") or {}
        if key not in data:
            raise MissingError(f"there is no Secret {self.namespace}/{name} with the key {key}")
        return webhook_password(decode_text(base64.b64decode(data[key])).strip(), namespace)

    def plan_settings(self, description: str, discovered: Mapping[str, Any] | None) -> Change:
        """None removes the settings."""
        text = None if discovered is None else _yaml_writer.dump(dict(discovered))

        async def apply() -> None:
            await self._write({DISCOVERED_FILE: text})
            annotations = {_CHECKSUM: text and hashlib.sha256(text.encode()).hexdigest()}
            restart = {"spec": {"template": {"metadata": {"annotations": annotations}}}}
            await self.client.merge(USER, DEPLOYMENTS, self.namespace, self.name, restart)

        return Change(f"ConfigMap {self}: {description}; the pods of Pullback restart", apply, settings=discovered)

    async def plan_egress(self, *endpoints: Endpoint) -> list[Change]:
        """Without the policy of the chart, an additional one would forbid all other connections."""
        policy = await changes.find(self.client, _NETWORK_POLICIES, self.namespace, self.name)
        if policy is None:
            return []
        # A policy applies to the port of the pod, which can differ from that of the Service.
        rules = [
            {"to": [{"namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": one.namespace}}}]}
            if one.namespace else {"ports": [{"port": one.url.port, "protocol": "TCP"}]}
            for one in endpoints
        ]  # fmt: skip
        # Kubernetes deletes it together with the policy of the chart.
        kind = {"apiVersion": _NETWORK_POLICIES.api_version, "kind": _NETWORK_POLICIES.kind}
        owner = {**kind, "name": self.name, "uid": policy["metadata"]["uid"]}
        manifest = {
            **kind,
            "metadata": {"namespace": self.namespace, "name": f"{self.name}-monitoring", "ownerReferences": [owner]},
            "spec": {"podSelector": policy["spec"]["podSelector"], "policyTypes": ["Egress"], "egress": rules},
        }
        description = f"NetworkPolicy {self}-monitoring: let Pullback reach Alertmanager and Prometheus"
        return [Change(description, lambda: changes.put(self.client, _NETWORK_POLICIES, manifest))]

    async def plan_removal(self) -> list[Change]:
        planned = [self.plan_settings("remove the settings that protect has added", None)] if self.discovered else []
        if policy := await changes.find(self.client, _NETWORK_POLICIES, self.namespace, f"{self.name}-monitoring"):
            planned.append(changes.deletion(self.client, _NETWORK_POLICIES, policy))
        return planned

    async def _write(self, data: Mapping[str, str | None]) -> None:
        await self.client.merge(USER, CONFIG_MAPS, self.namespace, self.name, {"data": dict(data)})
