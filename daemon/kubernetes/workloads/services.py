"""Parses Services. Only their selectors and ports stay in memory."""

from collections.abc import Mapping
from typing import Any

from daemon.kubernetes.borrowing import marks
from daemon.kubernetes.object_parser import object_parser
from daemon.model import loans
from daemon.model.annotations import PROBE, PROTECTED_CANARY, read_declared_workloads
from daemon.model.probe import read_probes
from daemon.model.service import ServicePort, ServiceSpec
from daemon.util.parsing import formats
from daemon.util.parsing.lenient import mapping, sequence, string_map, text

_MAX_PORTS = 100


@object_parser("Service")
def read_service(document: Mapping[str, Any]) -> ServiceSpec:
    metadata = document["metadata"]
    spec = mapping(document.get("spec"))
    ports = map(mapping, sequence(spec.get("ports"))[:_MAX_PORTS])
    annotations = string_map(metadata.get("annotations"))
    return ServiceSpec(
        namespace=metadata.get("namespace", ""),
        name=metadata["name"],
        selector=string_map(spec.get("selector")),
        ports=tuple(
            ServicePort(one["port"], text(one.get("name")), str(one.get("targetPort") or one["port"]), _is_grpc(one))
            for one in ports
            if type(one.get("port")) is int and one.get("protocol", "TCP") == "TCP"
        ),
        declared_workloads=read_declared_workloads(annotations),
        is_redirected=marks.has_mark(document, loans.SELECTOR),
        protected_canary=annotations.get(PROTECTED_CANARY, "").strip(),
        created_at=formats.parse_time(metadata.get("creationTimestamp")),
        probes=read_probes(annotations.get(PROBE, "")),
    )


def _is_grpc(port: Mapping[str, Any]) -> bool:
    """Whether a port of a Service serves gRPC.

    Kubernetes has no ``appProtocol`` for gRPC. Gateways need ``kubernetes.io/h2c``, so only a name can tell.
    """
    protocol, *names = (text(port.get(field)).lower() for field in ("appProtocol", "name", "targetPort"))
    return protocol != "http" and any(word.startswith("grpc") for word in (protocol, *names))
