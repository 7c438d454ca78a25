"""The connections that the protection needs: to the pods and gateways of a canary, and to the monitoring."""

from collections.abc import Mapping, Sequence

import yarl

from daemon.cluster.store import Store
from daemon.detection.clients.pod_calls import locate_probe
from daemon.detection.clients.request_counters import list_names, read_counters
from daemon.kubernetes import port_forward
from daemon.kubernetes.client import KubernetesClient
from daemon.model.measurements import MeasuredPod
from daemon.model.resources import DEPLOYMENTS, PODS
from daemon.setup.protect import changes, network_policies
from daemon.setup.protect.additions import FOR_CANARY
from daemon.setup.protect.canary_plan import CanaryPlan
from daemon.setup.protect.changes import Change
from daemon.setup.protect.gateways.access import GATEWAY_NAMESPACE
from daemon.setup.protect.installation import NETWORK_POLICIES, Installation
from daemon.setup.protect.monitoring import Endpoint
from daemon.setup.protect.network_policies import Caller, Target
from daemon.setup.protect.prometheus_operator import Operator
from daemon.util import errors
from daemon.util.parsing.lenient import at, string_map


async def _find_callers(installation: Installation, prometheus_namespace: str) -> tuple[Caller | None, Caller | None]:
    """Finds the two callers that read metrics: Pullback, and the Prometheus of the operator. Raises
    ``ExternalError``."""
    client = installation.client
    own = None
    scraper = None
    if deployment := await changes.find(client, DEPLOYMENTS, installation.namespace, installation.name):
        selector = string_map(at(deployment, "spec", "selector", "matchLabels"))
        planned = Caller("Pullback", installation.namespace, selector, deployment["spec"]["template"])
        own = await _find_running(client, planned.name, planned.namespace, selector) or planned
    if prometheus_namespace:
        scraper = await _find_running(
            client, "Prometheus", prometheus_namespace, {"app.kubernetes.io/name": "prometheus"}
        )
    return own, scraper


async def _find_running(
    client: KubernetesClient, name: str, namespace: str, selector: Mapping[str, str]
) -> Caller | None:
    pods = await changes.find_all(client, PODS, namespace, ",".join(f"{key}={one}" for key, one in selector.items()))
    return Caller(name, namespace, selector, pods[0]) if pods else None


async def plan(one: CanaryPlan, operator: Operator | None, store: Store, reader: Endpoint | None) -> list[Change]:
    """Plans the network policies that let Pullback and Prometheus reach the pods and gateways of a canary.

    ``reader`` can read the metrics of a pod. Raises ``ExternalError``.
    """
    installation = one.installation
    canary = one.canary
    namespaces = {canary.workload_namespace, *(gateway.entry.namespace for gateway in one.gateways)}
    closed = {name for name in namespaces if await changes.find_all(installation.client, NETWORK_POLICIES, name)}
    if not closed:
        return []

    own, scraper = await _find_callers(installation, operator.namespace if operator else "")
    needed: list[tuple[Caller | None, Target]] = []
    for gateway in one.gateways:
        metadata = {"labels": {GATEWAY_NAMESPACE: gateway.entry.namespace}}
        name = str(gateway.pod.program).lower().replace(" ", "-")
        target = Target(
            name, pod=gateway.pod.document, port=gateway.entry.port, versions=[gateway.pod.labels], metadata=metadata
        )
        needed += [
            (own if one.reads_gateways else None, target),
            (scraper if gateway in one.scraped_gateways else None, target),
        ]

    if one.pods and canary.workload_namespace in closed:
        pod = await installation.client.get(PODS, one.pods[0].namespace, one.pods[0].name)
        versions = [string_map(at(pod, "metadata", "labels"))]
        versions += [dict(workload.labels)] if (workload := store.workload(canary)) and workload.labels else []
        target = Target(
            canary.ref.name,
            pod,
            port=one.scraped_port,
            versions=versions,
            metadata={"annotations": {FOR_CANARY: str(canary.ref)}},
        )
        ports = await _find_ports(installation, one.pods[0], reader) if one.reads_pods else ()
        probed = filter(None, (locate_probe(one.pods[0], probe) for probe in one.probes or canary.probes))
        ports = list(dict.fromkeys((*ports, *(yarl.URL(url).port or 0 for url in probed))))
        needed += [
            *((own, target._replace(port=port)) for port in ports),
            (scraper if one.scraped_port else None, target),
        ]

    return [
        change for caller, to in needed if caller for change in await network_policies.plan(installation, caller, to)
    ]


async def plan_monitoring(installation: Installation, endpoints: Mapping[str, Endpoint | None]) -> list[Change]:
    """Plans the network policies that let Pullback reach Prometheus and Alertmanager. kube-prometheus isolates both.

    ``endpoints`` are by the name of the program. Raises ``ExternalError``.
    """
    client = installation.client
    planned = []
    own, _ = await _find_callers(installation, "")
    for name, endpoint in endpoints.items():
        if own is None or endpoint is None or not endpoint.namespace:
            continue
        for found in (await port_forward.find_pods_at(client, endpoint.url))[:1]:
            pod = await client.get(PODS, found.namespace, found.pod)
            target = Target(
                name, pod, port=found.port, versions=[string_map(at(pod, "metadata", "labels"))], metadata={}
            )
            planned += await network_policies.plan(installation, own, target)
    return planned


async def _find_ports(installation: Installation, pod: MeasuredPod, reader: Endpoint | None) -> Sequence[int]:
    """Finds the ports on which Pullback reads the metrics of a pod. Empty if the pod shows that it has no metrics."""
    if pod.endpoints:
        return [yarl.URL(one).port or 0 for one in pod.endpoints]
    unknown = []
    custom = tuple(installation.settings.detection.families)
    for url in map(yarl.URL, pod.guesses):
        port = url.port or 0
        if reader is None:
            return [port]
        try:
            text = await reader.of_pod(pod.namespace, pod.name, url).read_text(list_names(custom))
            if read_counters(text, (), custom):
                return [port]
        except errors.ExternalError as error:
            unknown += [port] if isinstance(error, errors.Unavailable) else []
    return unknown[:1]
