"""Applies the selector of a channel to the cached cluster."""

from daemon.cluster.store import Store
from daemon.model.canary import CanaryRef
from daemon.model.channel_selector import EVERYTHING, ChannelSelector, describe_subject
from daemon.model.notice import Severity


def is_selected(
    selector: ChannelSelector, store: Store, ref: CanaryRef, severity: Severity, *, has_begun: bool = False
) -> bool:
    """Whether the selector selects the canary. ``ref`` can also name a canary Deployment without a route."""
    if selector == EVERYTHING:
        return True
    canary = store.canary(ref)
    workload = store.workload(canary) if canary is not None else store.workloads(ref.namespace).get(ref.name)
    return selector.selects(describe_subject(ref, canary, workload), severity, has_begun=has_begun)
