"""Lists ``CanaryRevision`` objects for a command, without keeping the list in memory (invariant 30).

The record of a ``Canary`` or a ``Rollout`` has the name of its canary in a label, so the API server can filter it.
A service without a controller can get another name, and records before format 14 have no label. Such records are
listed for the whole namespace.
"""

import dataclasses
from collections.abc import Callable

from daemon.kubernetes import listing
from daemon.kubernetes.revision_client import CANARY_LABEL, build_canary_label
from daemon.kubernetes.transport.responses import ReceivedObject
from daemon.model.canary import CanaryRef
from daemon.model.resources import CANARY_REVISIONS, CONTROLLER_KINDS
from daemon.parsing.lenient import at

NO_CANARY = CanaryRef("", "")
"""For ``about``: only the records without which the discovery could miss a service without a controller."""


async def stream(
    lister: listing.Lister, about: CanaryRef | None, receive: Callable[[ReceivedObject], None]
) -> listing.Listing:
    """With ``about``, ``receive`` gets no record of another controller's canary. The result has no objects."""
    if about is None:
        return await lister.list_kind([CANARY_REVISIONS], receive)

    def receive_own(received: ReceivedObject) -> None:
        kind, name = (at(received.document, "spec", "canaryRef", field) for field in ("kind", "name"))
        if name == about.name or str(kind) not in CONTROLLER_KINDS:
            receive(received)

    selectors = f"{CANARY_LABEL}={build_canary_label(about.name)}", f"!{CANARY_LABEL}"
    selected = (dataclasses.replace(CANARY_REVISIONS, labels=selector) for selector in selectors)
    own, _ = await listing.gather(lister.list_kind([resource], receive_own) for resource in selected)
    return own._replace(resource=own.resource and CANARY_REVISIONS)
