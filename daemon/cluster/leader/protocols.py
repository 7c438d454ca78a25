"""The interface through which the election reaches the API server."""

from typing import Protocol

from daemon.model.resources import LeaderElectionRecord


class LeaseClient(Protocol):
    """Reads and writes one ``Lease``. Raises ExternalError."""

    async def read(self) -> LeaderElectionRecord:
        """Raises NotFound."""
        ...

    async def create(self, lease: LeaderElectionRecord) -> LeaderElectionRecord:
        """Raises AlreadyExists."""
        ...

    async def replace(self, lease: LeaderElectionRecord) -> LeaderElectionRecord:
        """Raises Conflict or NotFound if ``lease.resource_version`` is not the current version."""
        ...
