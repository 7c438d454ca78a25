"""Finds the pods of the gateways that serve the routes of a canary, and decides whose canaries they may judge.

Everybody can start a pod that looks like a gateway, and its metrics can say anything (invariant 11). So a gateway
counts for all canaries only in a namespace of the administrator: one that the settings name, or one with an account
that may read all Secrets, as the controllers of gateways do. Another gateway counts only for the namespace of this
canary, and needs its consent.
"""

import copy
import dataclasses
from collections import defaultdict
from collections.abc import Sequence
from typing import override

from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.port_forward import is_running
from daemon.model.resources import CONFIG_MAPS, PODS, Resource
from daemon.model.route import Route
from daemon.settings import Settings
from daemon.settings.analysis import GatewaySettings
from daemon.setup.protect import changes
from daemon.setup.protect.gateways import programs
from daemon.setup.protect.gateways.programs import MetricsOffError, Program, ProxyPod
from daemon.setup.protect.gateways.route_parents import Parent, find_parents
from daemon.traffic.ownership import USER
from daemon.util import errors
from daemon.util.parsing.lenient import at, sequence, string_map, text

_REVIEWS = Resource("authorization.k8s.io", "v1", "subjectaccessreviews", "SubjectAccessReview")
_MAX_ACCOUNTS = 20
_CHANGING_LABELS = ("hash", "generation", "version", "revision", "/rev", "chart", "pod-name", "pod-index")
"""The ends of the names of labels that differ between the pods of a workload, or after an upgrade."""
NO_KNOWN_GATEWAY = f"its routes name no gateway of a known kind ({', '.join(Program)})"


@dataclasses.dataclass(frozen=True, slots=True)
class Gateway:
    """A gateway that serves a canary. ``entry`` is for ``detection.gateways``, and ``pod`` is one of its pods."""

    entry: GatewaySettings
    pod: ProxyPod

    @override
    def __str__(self) -> str:
        return f"{self.pod.program} in {self.entry.namespace}"


class GatewaySearch:
    """Searches the gateways of one canary of ``namespace``. ``problems`` says why a gateway is not in the result."""

    def __init__(self, client: KubernetesClient, settings: Settings, namespace: str) -> None:
        self._client = client
        self._settings = settings
        self._namespace = namespace
        self._accounts = defaultdict[str, set[str]](set)
        self._reviews: dict[tuple[str, str], bool] = {}
        self._proxies: dict[frozenset[Program], list[ProxyPod] | errors.ExternalError] = {}
        self.problems: list[str] = []

    def for_namespace(self, namespace: str) -> GatewaySearch:
        """Returns a search for another canary. Both searches share the list of all pods, and the access reviews."""
        other = copy.copy(self)
        other._namespace = namespace  # noqa: SLF001
        other.problems = []
        return other

    async def find(self, routes: Sequence[Route], by_hand: Sequence[GatewaySettings]) -> list[Gateway]:
        """Finds the gateways that serve these routes. An entry of ``by_hand`` that selects a pod is used as it is.
        Raises ``ExternalError``."""
        parents = [parent for route in routes for parent in await find_parents(self._client, route)]
        if not parents:
            self.problems.append(NO_KNOWN_GATEWAY)
            return []

        found: dict[str, Gateway] = {}
        for pod in await self._find_proxies(frozenset(parent.program for parent in parents)):
            parent = next((one for one in parents if one.program is pod.program and one.selects(pod)), None)
            if parent is None:
                continue
            known = (*by_hand, *(one.entry for one in found.values()))
            entry = next((one for one in known if self._covers(one, pod)), None) or await self._describe(pod, parent)
            if entry is not None:
                found.setdefault(entry.key, Gateway(entry, pod))

        if not found and not self.problems:
            expected = " or ".join(dict.fromkeys(parent.program for parent in parents))
            self.problems.append(f"no running pod of {expected} serves its routes")
        self.problems = list(dict.fromkeys(self.problems))
        return [found[key] for key in sorted(found)]

    def _covers(self, entry: GatewaySettings, pod: ProxyPod) -> bool:
        is_served = not entry.serves or self._namespace in entry.serves
        return is_served and entry.namespace == pod.namespace and pod.has_labels(entry.labels)

    async def _find_proxies(self, wanted: frozenset[Program]) -> list[ProxyPod]:
        """Finds the running pods of these programs, once for all canaries.

        A list of all pods can take long until it fails, so a failure stands for all canaries too.
        """
        if wanted not in self._proxies:
            try:
                self._proxies[wanted] = await self._list_proxies(wanted)
            except errors.ExternalError as error:
                self._proxies[wanted] = error
        if isinstance(known := self._proxies[wanted], errors.ExternalError):
            raise known
        return known

    async def _list_proxies(self, wanted: frozenset[Program]) -> list[ProxyPod]:
        found = []
        async for page in self._client.pages(PODS):
            async for item in page.objects():
                document = item.document
                if not is_running(document):
                    continue
                account = text(at(document, "spec", "serviceAccountName")) or "default"
                self._accounts[document["metadata"]["namespace"]].add(account)
                if (pod := programs.recognise(document)) and pod.program in wanted:
                    found.append(pod)
        return [await self._add_files(one) if one.program is Program.TRAEFIK else one for one in found]

    async def _add_files(self, pod: ProxyPod) -> ProxyPod:
        files: dict[str, str] = {}
        for volume in sequence(at(pod.document, "spec", "volumes")):
            if name := text(at(volume, "configMap", "name")):
                files |= string_map(at(await changes.find(self._client, CONFIG_MAPS, pod.namespace, name), "data"))
        return programs.with_traefik_file(pod, files)

    async def _describe(self, pod: ProxyPod, parent: Parent) -> GatewaySettings | None:
        subject = f"{pod.program} in {pod.namespace}"
        serves = await self._find_served(pod, parent)
        if serves is None:
            self.problems.append(
                f"nothing shows that {subject} may serve {self._namespace}; if it does, add it to detection.gateways"
            )
            return None
        try:
            port, path = programs.find_metrics(pod)
        except MetricsOffError as error:
            self.problems.append(f"{subject} serves no metrics of requests; {error}, and run this command again")
            return None
        labels = await self._find_selector(pod)
        if not labels:
            self.problems.append(f"the pods of {subject} need a label that selects them")
            return None
        return GatewaySettings(namespace=pod.namespace, labels=labels, port=port, path=path, serves=serves)

    async def _find_served(self, pod: ProxyPod, parent: Parent) -> tuple[str, ...] | None:
        """The namespaces whose canaries this gateway may judge. Empty means all namespaces, and None means none."""
        is_named = pod.namespace in self._settings.label_names.infrastructure_namespaces
        if is_named or await self._may_read_secrets(pod.namespace, ""):
            return ()
        is_chosen = pod.namespace in {self._namespace, parent.namespace}
        if is_chosen or await self._may_read_secrets(pod.namespace, self._namespace):
            return (self._namespace,)
        return None

    async def _may_read_secrets(self, reader: str, owner: str) -> bool:
        """Whether a pod of the namespace ``reader`` may list the Secrets of ``owner``, or all if that is empty."""
        if (reader, owner) not in self._reviews:
            accounts = sorted(self._accounts[reader])[:_MAX_ACCOUNTS]
            answers = [await self._review(f"system:serviceaccount:{reader}:{one}", owner) for one in accounts]
            self._reviews[reader, owner] = any(answers)
        return self._reviews[reader, owner]

    async def _review(self, user: str, namespace: str) -> bool:
        spec = {"user": user, "resourceAttributes": {"verb": "list", "resource": "secrets", "namespace": namespace}}
        body = {"apiVersion": _REVIEWS.api_version, "kind": _REVIEWS.kind, "spec": spec}
        try:
            return at(await self._client.create(USER, _REVIEWS, None, body), "status", "allowed") is True
        except errors.NotFound, errors.Rejected:
            return False

    async def _find_selector(self, pod: ProxyPod) -> dict[str, str]:
        """Finds the labels that select the pods of a gateway. It prefers the selector of their workload, which cannot
        change."""
        labels = pod.labels
        for owner in sequence(at(pod.document, "metadata", "ownerReferences")):
            if owner["apiVersion"] == "apps/v1":
                resource = Resource("apps", "v1", f"{owner['kind'].lower()}s", owner["kind"])
                workload = await changes.find(self._client, resource, pod.namespace, owner["name"])
                labels = string_map(at(workload, "spec", "selector", "matchLabels")) or labels
        return {name: value for name, value in labels.items() if not name.endswith(_CHANGING_LABELS)}
