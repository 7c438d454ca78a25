"""Lists ``CanaryRevision`` objects for a command, without keeping the list in memory (invariant 30).

The record of a ``Canary`` or a ``Rollout`` has the name of its canary in a label, so the API server can filter it.
A service without a controller can get another name, and records before format 14 have no label. Such records are
listed for the whole namespace.
"""

import dataclasses
from collections.abc import Callable, Collection

from daemon.kubernetes import listing
from daemon.kubernetes.records.revision_client import CANARY_LABEL, build_canary_label
from daemon.kubernetes.transport.responses import ReceivedObject
from daemon.model.canary import CanaryRef
from daemon.model.resources import CANARY_REVISIONS, CONTROLLER_KINDS
from daemon.util.parsing.lenient import at

NO_CANARY = CanaryRef("", "")
"""Stands for no canary, in a command that needs only the records without which the discovery could miss a service
without a controller."""
_MAX_SELECTED = 60
"""The most names in one label selector. More could exceed the 4 KB that some proxies allow for a URL."""


async def stream(
    lister: listing.Lister, names: Collection[str] | None, receive: Callable[[ReceivedObject], None]
) -> listing.Listing:
    """Lists the records, and passes each to ``receive``. The result has no objects.

    With ``names``, the records of a controller's canary with another name can be left out.
    """
    if names is None or len(names) > _MAX_SELECTED:
        return await lister.list_kind([CANARY_REVISIONS], receive)

    def receive_own(received: ReceivedObject) -> None:
        kind, name = (at(received.document, "spec", "canaryRef", field) for field in ("kind", "name"))
        if str(name) in names or str(kind) not in CONTROLLER_KINDS:
            receive(received)

    labels = ",".join(sorted(map(build_canary_label, names)))
    selectors = f"{CANARY_LABEL} in ({labels})", f"!{CANARY_LABEL}"
    selected = (dataclasses.replace(CANARY_REVISIONS, labels=selector) for selector in selectors)
    own, _ = await listing.gather(lister.list_kind([resource], receive_own) for resource in selected)
    return own._replace(resource=own.resource and CANARY_REVISIONS)
