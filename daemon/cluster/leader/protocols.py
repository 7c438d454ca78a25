"""The interface through which the election reaches the API server."""

from typing import Protocol

from daemon.model.resources import LeaderElectionRecord


class LeaseClient(Protocol):
    """Reads and writes one ``Lease``. Raises ExternalError."""

    async def read(self) -> LeaderElectionRecord:
        """Reads the ``Lease``. Raises NotFound if it does not exist."""
        ...

    async def create(self, lease: LeaderElectionRecord) -> LeaderElectionRecord:
        """Creates the ``Lease``. Raises AlreadyExists if it exists."""
        ...

    async def replace(self, lease: LeaderElectionRecord) -> LeaderElectionRecord:
        """Replaces the ``Lease``. Raises Conflict or NotFound if ``lease.resource_version`` is not the current
        version."""
        ...
