"""Reads and writes the ``Lease`` of the leader election."""

from collections.abc import Mapping
from typing import Any

from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.object_parser import object_parser
from daemon.model.resources import LEASES, LeaderElectionRecord
from daemon.traffic.ownership import DAEMON
from daemon.util import errors
from daemon.util.parsing import formats
from daemon.util.parsing.lenient import at, field_text, mapping


class KubernetesLeaseClient:
    """Reads and writes one ``Lease``. It does not retry, and keeps metadata that others have written."""

    def __init__(self, client: KubernetesClient, *, namespace: str, name: str) -> None:
        self._client = client
        self._namespace = namespace
        self._name = name
        self._metadata: Mapping[str, Any] = {}

    async def read(self) -> LeaderElectionRecord:
        """Reads the ``Lease``. Raises NotFound if it does not exist."""
        return self._parse(await self._client.get(LEASES, self._namespace, self._name))

    async def create(self, record: LeaderElectionRecord) -> LeaderElectionRecord:
        """Creates the ``Lease``. Raises AlreadyExists if another replica has created it."""
        metadata = {
            "namespace": self._namespace,
            "name": self._name,
            "labels": {"app.kubernetes.io/managed-by": "pullback"},
        }
        return self._parse(await self._client.create(DAEMON, LEASES, self._namespace, _write(metadata, record)))

    async def replace(self, record: LeaderElectionRecord) -> LeaderElectionRecord:
        """Replaces the ``Lease``. Raises Conflict if the resource version has changed, and NotFound if the ``Lease``
        was deleted."""
        # The metadata contains the uid. Without it the API server would create a deleted Lease again.
        metadata = {
            **self._metadata,
            "namespace": self._namespace,
            "name": self._name,
            "resourceVersion": record.resource_version,
        }
        body = _write(metadata, record)
        return self._parse(
            await self._client.replace(
                actor=DAEMON, resource=LEASES, namespace=self._namespace, name=self._name, body=body
            )
        )

    def _parse(self, document: Mapping[str, Any]) -> LeaderElectionRecord:
        record = read_lease(document)
        self._metadata = {key: value for key, value in document["metadata"].items() if key != "managedFields"}
        return record


@object_parser("Lease")
def read_lease(document: Mapping[str, Any]) -> LeaderElectionRecord:
    """Parses a ``Lease``. Invalid fields of ``spec`` count as absent.

    Raises Unavailable without a resource version, because such a response does not come from an API server.
    """
    version = at(document, "metadata", "resourceVersion")
    if not version:
        raise errors.Unavailable("lease: expected a Lease with a resourceVersion")
    spec = mapping(document.get("spec"))
    return LeaderElectionRecord(
        holder=field_text(spec, "holderIdentity"),
        duration_seconds=_read_count(spec.get("leaseDurationSeconds")),
        transitions=_read_count(spec.get("leaseTransitions")),
        acquired_at=formats.parse_time(spec.get("acquireTime")),
        renewed_at=formats.parse_time(spec.get("renewTime")),
        resource_version=str(version),
    )


def _read_count(value: object) -> int:
    return value if type(value) is int and value > 0 else 0


def _write(metadata: Mapping[str, Any], record: LeaderElectionRecord) -> dict[str, Any]:
    times = {"acquireTime": record.acquired_at, "renewTime": record.renewed_at}
    return {
        "apiVersion": LEASES.api_version,
        "kind": LEASES.kind,
        "metadata": dict(metadata),
        "spec": {
            "holderIdentity": record.holder,
            "leaseDurationSeconds": record.duration_seconds,
            "leaseTransitions": record.transitions,
            **{key: formats.format_time(time) for key, time in times.items() if time is not None},
        },
    }
