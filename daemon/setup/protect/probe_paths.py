"""Plans ``--probe``: tries each path on a pod of stable, and stores the paths in an annotation.

Without a controller, the stable Service has the annotation, because a pipeline can delete every other object.
"""

import contextlib
import math
from collections.abc import Sequence

from daemon.cluster.store import Store
from daemon.detection.clients.pod_calls import locate_probe
from daemon.detection.clients.request_counters import read_counters
from daemon.model import annotations
from daemon.model.measurements import EndpointCounters, MeasuredPod
from daemon.model.probe import Probe, name_probes, parse_probe, write_probes
from daemon.model.resources import SERVICES
from daemon.setup.protect.canary_plan import CanaryPlan
from daemon.setup.protect.changes import Change, MissingError
from daemon.setup.protect.pod_access import PodAccess
from daemon.traffic.ownership import USER
from daemon.util import errors

_NEEDS_LOGIN = frozenset({401, 403, 407})
_MAX_SUGGESTIONS = 3
_MAX_BAD_SHARE = 0.01
_OWN_ANALYSIS = (
    "its own analysis could count the probes as successes, and so pass a version that fails; leave out --probe"
)


async def plan(subject: CanaryPlan, store: Store, access: PodAccess, wanted: Sequence[Probe]) -> list[Change]:
    """Tries each path on a pod of stable, and plans the annotation. Raises ``MissingError`` if a path cannot serve as a
    probe."""
    canary = subject.canary
    if canary.analysis_lookback == math.inf:
        raise MissingError(_OWN_ANALYSIS)
    if not subject.pods:
        raise MissingError("--probe needs a ready pod of stable, on which it tries each path first")
    pod = subject.pods[0]
    probes = tuple(dict.fromkeys(probe._replace(port=probe.port or _find_port(subject, store)) for probe in wanted))
    for probe in probes:
        if problem := await _try(access, pod, probe):
            raise MissingError(f"{probe.path} cannot be a probe: {problem}{await _suggest(subject, access)}")
    subject.probes = probes
    return _plan_annotation(subject, store) if probes != canary.probes else []


def _find_port(subject: CanaryPlan, store: Store) -> str:
    """Finds the port for a probe that names none: the one to which the Service of stable leads."""
    canary = subject.canary
    services = store.services(canary.workload_namespace)
    service = services.get(canary.stable_service) or services.get(canary.service)
    ports = {port.target for port in service.ports if not port.is_grpc} if service is not None else set()
    ports = ports or {str(number) for _, number in subject.pods[0].ports}
    if len(ports) != 1:
        known = f"the ports {', '.join(sorted(ports))}" if ports else "no known port"
        raise MissingError(f"stable has {known}; write the port before the path, as in --probe 8080/cart")
    return ports.pop()


async def _try(access: PodAccess, pod: MeasuredPod, probe: Probe) -> str:
    """Sends the probe to the pod, and returns what is wrong with the answer. Empty if nothing is."""
    if not (url := locate_probe(pod, probe)):
        return f"the pod {pod.name} has no port {probe.port}"
    try:
        status = await access.read_status(pod, url)
    except errors.ExternalError as error:
        return f"the pod {pod.name} gives {error}"
    if status in _NEEDS_LOGIN:
        return f"stable answers it with {status}, and a probe has no credentials"
    if 300 <= status < 400:
        return f"stable redirects it ({status}), as to a login, and a probe follows no redirect"
    return "" if status < 300 else f"stable answers it with {status}"


async def _suggest(subject: CanaryPlan, access: PodAccess) -> str:
    """Suggests paths that stable serves, for the end of an error message.

    These paths are only named: the team must say that they are safe to call.
    """
    pod = subject.pods[0]
    endpoints: Sequence[EndpointCounters] = ()
    for url in pod.endpoints[pod.has_sidecar :] or pod.guesses:
        with contextlib.suppress(errors.ExternalError):
            text = await access.read_metrics(pod, url)
            if counters := read_counters(text, pod.probe_paths, subject.installation.settings.detection.families):
                endpoints = counters.endpoints
                break
    paths = [one.name for one in sorted(endpoints, key=lambda one: -one.requests) if _can_be_probe(one)]
    return f"; by its metrics, stable serves {', '.join(paths[:_MAX_SUGGESTIONS])}" if paths else ""


def _can_be_probe(endpoint: EndpointCounters) -> bool:
    """Whether an endpoint is a literal path whose requests mostly succeed. The name of a write begins with its method,
    and a template has a placeholder."""
    is_literal = endpoint.name.startswith("/") and ":" not in endpoint.name and parse_probe(endpoint.name) is not None
    return is_literal and sum(count for _, count in endpoint.statuses) <= _MAX_BAD_SHARE * endpoint.requests


def _plan_annotation(subject: CanaryPlan, store: Store) -> list[Change]:
    canary = subject.canary
    client = subject.installation.client
    value = write_probes(subject.probes)
    marks = {annotations.PROBE: value}
    # An annotation that the team has put on the canary's object has priority.
    if canary.has_controller or canary.own_probes or canary.stable_service not in store.services(canary.ref.namespace):
        name = f"{canary.object_kind.kind} {canary.object_ref}"
        key = canary.scope.qualify(annotations.PROBE)
        is_own_object = True
    else:
        name = f"Service {canary.ref.namespace}/{canary.stable_service}"
        key = annotations.PROBE
        is_own_object = False

    async def apply() -> None:
        if is_own_object:
            await subject.annotate(marks)
        else:
            patch = {"metadata": {"annotations": marks}}
            await client.merge(
                actor=USER, resource=SERVICES, namespace=canary.ref.namespace, name=canary.stable_service, body=patch
            )

    description = f"{name}: try each new version with {name_probes(subject.probes)}, up to four GET requests per second"
    return [Change(description, apply, comment=f"{name} needs the annotation {key}: {value}")]
