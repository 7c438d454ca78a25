"""The installed daemon, and what ``pullback protect`` adds to it.

The additions are further keys of the daemon's ConfigMap. Helm keeps keys that it has not written, and the settings of
the chart have priority over them.
"""

import base64
import dataclasses
import datetime
import hashlib
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from typing import Any, override

import yaml

from daemon.kubernetes.client import KubernetesClient
from daemon.model.canary import CanaryRef
from daemon.model.resources import CONFIG_MAPS, DEPLOYMENTS, PODS, SERVICES, Resource
from daemon.server.authentication import webhook_password
from daemon.settings import DISCOVERED_FILE, Settings
from daemon.settings.analysis import GatewaySettings, RequestMetricSettings
from daemon.setup.protect import changes
from daemon.setup.protect.changes import Change, MissingError
from daemon.setup.protect.gateways import entries
from daemon.setup.protect.monitoring import Endpoint
from daemon.traffic.ownership import USER
from daemon.util import errors
from daemon.util.concurrency import conflicts
from daemon.util.parsing import formats, yaml_writer
from daemon.util.parsing.lenient import at, mapping, sequence, string_map

ADDED_FOR = "pullback.dev/added-for"
"""A label of the objects that ``protect`` creates: the namespace of the daemon."""
_CHECKSUM = "checksum/discovered"
_PROTECTED_PREFIX = "protected_"
_ATTEMPTS = 100
"""How often a write is tried after conflicts. Of commands that run at the same time, one succeeds in each attempt."""
_SECRETS = Resource("", "v1", "secrets", "Secret")
NETWORK_POLICIES = Resource("networking.k8s.io", "v1", "networkpolicies", "NetworkPolicy")

type Edit = Callable[[Mapping[str, Any]], Mapping[str, Any]]
"""A function from the present discovered settings to the wanted ones."""


class Installation:
    """The objects of one release of the chart. They have the name of its ConfigMap."""

    def __init__(self, client: KubernetesClient, config_map: Mapping[str, Any], settings: Settings) -> None:
        self.client = client
        self.settings = settings
        self.namespace: str = config_map["metadata"]["namespace"]
        self.name: str = config_map["metadata"]["name"]
        self._data: Mapping[str, str] = mapping(config_map.get("data"))
        self._release = _name_release(config_map)
        found = [entry["name"] for entry in sequence(at(self.discovered, "detection", "metrics"))]
        self.has_metrics_by_hand = [entry.name for entry in settings.detection.metrics] != found
        """Whether the values of the chart set ``detection.metrics``. That list replaces the discovered one."""

    @override
    def __str__(self) -> str:
        return f"{self.namespace}/{self.name}"

    @property
    def discovered(self) -> dict[str, Any]:
        return _load_discovered(self._data)

    @property
    def protected(self) -> set[CanaryRef]:
        """The canaries that need the additions."""
        return {CanaryRef(*key.split("_", 2)[1:]) for key in self._data if key.startswith(_PROTECTED_PREFIX)}

    @property
    def gateways_by_hand(self) -> list[GatewaySettings]:
        """The gateways that the values of the chart name. The chart also grants the permissions for them."""
        discovered = entries.read(self.discovered)
        return [one for one in self.settings.detection.gateways if one not in discovered]

    def expect_metrics(self, added: Iterable[RequestMetricSettings]) -> None:
        """Lets the rest of the plan use these counters, before the settings have them."""
        detection = self.settings.detection
        metrics = tuple({entry.name: entry for entry in (*detection.metrics, *added)}.values())
        self.settings = self.settings.model_copy(
            update={"detection": detection.model_copy(update={"metrics": metrics})}
        )

    def gateways_of(self, refs: Iterable[CanaryRef]) -> set[str]:
        """The keys of the gateways that these canaries were marked with."""
        return {*self._data.get(_name_mark(one), "").split() for one in refs}

    async def mark(self, refs: set[CanaryRef], *, is_protected: bool) -> None:
        await self.write_marks(dict.fromkeys(refs, () if is_protected else None))

    async def write_marks(self, gateways: Mapping[CanaryRef, Collection[str] | None]) -> None:
        """Marks each canary as protected, with the keys of the gateways that it needs. None removes its mark."""
        data = {
            _name_mark(ref): None if keys is None else " ".join(sorted({*keys, *self.gateways_of([ref])}))
            for ref, keys in gateways.items()
        }
        await self.client.merge(
            actor=USER, resource=CONFIG_MAPS, namespace=self.namespace, name=self.name, body={"data": data}
        )

    async def read_owners(self) -> changes.Owners:
        """Reads the owner for the objects that ``protect`` adds: the chart's ClusterRole for viewers.

        Kubernetes deletes an object with this owner after the uninstall, which then needs no permission for it. Only an
        object without a namespace can own those of other namespaces. The result is empty if this release has no such
        role, or the person may not read it.
        """
        kind = {"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRole"}
        name = f"{self.name}-viewer"
        try:
            role = await self.client.get_path(f"/apis/{kind['apiVersion']}/clusterroles/{name}")
        except errors.NotFound, errors.Rejected:
            return []
        return [{**kind, "name": name, "uid": role["metadata"]["uid"]}] if _name_release(role) == self._release else []

    async def read_account(self) -> str:
        return str(at(await self._find_deployment(), "spec", "template", "spec", "serviceAccountName") or self.name)

    async def has_outdated_pods(self, now: datetime.datetime) -> bool:
        """Whether a pod with earlier settings can still be the leader."""
        spec = at(await self._find_deployment(), "spec")
        if spec is None:
            return False
        labels = ",".join(f"{name}={value}" for name, value in string_map(at(spec, "selector", "matchLabels")).items())
        for pod in await changes.find_all(self.client, PODS, self.namespace, labels):
            killed_at = formats.parse_time(at(pod, "metadata", "deletionTimestamp"))
            is_running = at(pod, "status", "phase") == "Running" and (killed_at is None or now < killed_at)
            if is_running and _read_checksums(pod) != _read_checksums(spec["template"]):
                return True
        return False

    async def read_webhook_url(self) -> str:
        ports = [one["port"] for one in (await self.client.get(SERVICES, self.namespace, self.name))["spec"]["ports"]]
        if self.settings.web.tls.certificate_file:
            return f"https://{self.name}.{self.namespace}.svc:{ports[0]}"
        return f"http://{self.name}.{self.namespace}" + ("" if 80 in ports else f":{ports[0]}")

    async def read_password(self, namespace: str) -> str:
        """Derives the password of the webhooks of a namespace. Empty if webhooks need no credentials. Raises
        ``MissingError``."""
        flagger = self.settings.web.flagger
        if flagger.allow_anonymous:
            return ""
        if not flagger.secret_files:
            raise MissingError("the chart has no secrets.flagger.webhookSecrets")
        # The chart mounts each entry as .../SECRET/KEY.
        name = flagger.secret_files[0].parent.name
        key = flagger.secret_files[0].name
        data = mapping(at(await changes.find(self.client, _SECRETS, self.namespace, name), "data"))
        if key not in data:
            raise MissingError(f"there is no Secret {self.namespace}/{name} with the key {key}")
        return webhook_password(base64.b64decode(data[key]).decode("utf-8-sig").strip(), namespace)

    def plan_settings(self, description: str, discovered: Mapping[str, Any] | None) -> Change:
        """Plans to replace the discovered settings. None removes them."""
        return self._plan_edit(description, lambda _: discovered or {})

    async def plan_update(self, description: str, edit: Edit) -> list[Change]:
        """Plans to edit the discovered settings and to restart the pods. Empty if the pods already have the result.

        ``edit`` runs again on what another command has written meanwhile.
        """
        if edit(self.discovered) != self.discovered:
            return [self._plan_edit(description, edit)]
        if await self._build_restart() is None:
            return []
        return [Change(f"Deployment {self}: restart the pods, which have earlier settings", self._restart)]

    def _plan_edit(self, description: str, edit: Edit) -> Change:
        async def write() -> None:
            current = await self.client.get(CONFIG_MAPS, self.namespace, self.name)
            present = _load_discovered(mapping(current.get("data")))
            if (wanted := edit(present)) != present:
                data = {DISCOVERED_FILE: yaml_writer.dump(dict(wanted)) if wanted else None}
                await self.client.merge(
                    actor=USER,
                    resource=CONFIG_MAPS,
                    namespace=self.namespace,
                    name=self.name,
                    body=_guard(current, data=data),
                )

        async def apply() -> None:
            await conflicts.retry(write, attempts=_ATTEMPTS)
            await self._restart()

        values = edit(self.discovered)
        if entries.read(values):  # a list in the values of the chart replaces the present one
            values = entries.add(values, self.gateways_by_hand)
        return Change(f"ConfigMap {self}: {description}; the pods of Pullback restart", apply, settings=values or None)

    async def _restart(self) -> None:
        async def attempt() -> None:
            if patch := await self._build_restart():
                await self.client.merge(
                    actor=USER, resource=DEPLOYMENTS, namespace=self.namespace, name=self.name, body=patch
                )

        await conflicts.retry(attempt, attempts=_ATTEMPTS)

    async def _build_restart(self) -> dict[str, Any] | None:
        """Builds the patch that restarts the pods with the present settings. None if the Deployment is current.

        The Deployment is read before the ConfigMap, so that no older checksum replaces a newer one.
        """
        deployment = await self._find_deployment()
        text = at(await self.client.get(CONFIG_MAPS, self.namespace, self.name), "data", DISCOVERED_FILE)
        checksum = hashlib.sha256(text.encode()).hexdigest() if text else None
        if deployment is None or _read_checksums(deployment["spec"]["template"]).get(_CHECKSUM) == checksum:
            return None
        return _guard(deployment, spec={"template": {"metadata": {"annotations": {_CHECKSUM: checksum}}}})

    async def _find_deployment(self) -> dict[str, Any] | None:
        return await changes.find(self.client, DEPLOYMENTS, self.namespace, self.name)

    async def plan_egress(self, *endpoints: Endpoint) -> list[Change]:
        # A policy applies to the port of the pod, which can differ from that of the Service.
        rules = [
            {"to": [{"namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": one.namespace}}}]}
            if one.namespace
            else {"ports": [{"port": one.url.port, "protocol": "TCP"}]}
            for one in endpoints
        ]
        return await self.plan_policy("monitoring", "Alertmanager and Prometheus", rules, {})

    async def plan_policy(
        self, suffix: str, target: str, rules: Sequence[Mapping[str, Any]], labels: Mapping[str, str]
    ) -> list[Change]:
        """Plans a NetworkPolicy that lets Pullback reach ``target``.

        It plans none if the chart has no policy, because an additional one would then forbid all other connections.
        """
        policy = await changes.find(self.client, NETWORK_POLICIES, self.namespace, self.name)
        if policy is None:
            return []

        # Kubernetes deletes it together with the policy of the chart.
        kind = {"apiVersion": NETWORK_POLICIES.api_version, "kind": NETWORK_POLICIES.kind}
        owner = {**kind, "name": self.name, "uid": policy["metadata"]["uid"]}
        manifest = {
            **kind,
            "metadata": {
                "namespace": self.namespace,
                "name": f"{self.name}-{suffix}",
                "labels": labels,
                "ownerReferences": [owner],
            },
            "spec": {"podSelector": policy["spec"]["podSelector"], "policyTypes": ["Egress"], "egress": rules},
        }

        planned = await changes.plan_object(self.client, NETWORK_POLICIES, manifest, f"let Pullback reach {target}")
        # In Git, the chart derives these rules from its values.
        return [dataclasses.replace(one, manifest=None) for one in planned]

    async def plan_removal(self) -> list[Change]:
        planned = [self.plan_settings("remove the settings that protect has added", None)] if self.discovered else []
        if policy := await changes.find(self.client, NETWORK_POLICIES, self.namespace, f"{self.name}-monitoring"):
            planned.append(changes.deletion(self.client, NETWORK_POLICIES, policy))
        return planned


def _name_release(document: Mapping[str, Any]) -> tuple[Any, Any]:
    namespace = at(document, "metadata", "annotations", "meta.helm.sh/release-namespace")
    return namespace, at(document, "metadata", "labels", "app.kubernetes.io/instance")


def _load_discovered(data: Mapping[str, str]) -> dict[str, Any]:
    return yaml.safe_load(data.get(DISCOVERED_FILE, "")) or {}


def _name_mark(ref: CanaryRef) -> str:
    return f"{_PROTECTED_PREFIX}{ref.namespace}_{ref.name}"


def _read_checksums(pod: Mapping[str, Any]) -> dict[str, Any]:
    annotations = mapping(at(pod, "metadata", "annotations"))
    return {name: annotations.get(name) for name in ("checksum/config", _CHECKSUM)}


def _guard(document: Mapping[str, Any], **fields: object) -> dict[str, Any]:
    """A merge patch that applies only to this version of the object."""
    return {"metadata": {"resourceVersion": document["metadata"]["resourceVersion"]}, **fields}
