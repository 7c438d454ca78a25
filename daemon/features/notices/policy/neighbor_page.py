"""The words of the page about a release that is held, because another service of its namespace fails. Pure."""

from typing import NamedTuple

from daemon.core.rollback.policy.messages import pullback_command
from daemon.model.canary import Canary, CanaryRef
from daemon.model.release_memory import NeighborOutage
from daemon.model.revision import CanaryRevision


class NeighborPage(NamedTuple):
    title: str
    facts: str
    advice: str
    commands: tuple[str, ...]


def find_paged(record: CanaryRevision, canary: Canary) -> NeighborOutage | None:
    """The outage for which this analysis is held now, if it needs a person."""
    neighbor = record.detection.verdict.memory.neighbor if record.detection is not None else None
    is_current = record.revision == canary.revision and not record.is_ended and canary.is_under_analysis
    if neighbor is None or neighbor.is_over or not is_current or canary.is_hold_ended:
        return None
    return neighbor if neighbor.releases else None


def describe(neighbor: NeighborOutage, release: CanaryRef) -> NeighborPage:
    """The commands for ``release`` come first."""
    names = sorted({release.name, *neighbor.releases}, key=lambda name: (name != release.name, name))
    held = [CanaryRef(release.namespace, name) for name in names]
    subject = f"the canary of {names[0]}" if len(names) == 1 else f"the canaries of {', '.join(names)}"
    return NeighborPage(
        title=f"{release.namespace}/{neighbor.name} fails since {subject} got more traffic",
        facts=(
            f"{neighbor.outage.evidence}. It began at {neighbor.outage.since:%H:%M:%SZ}, and can be a coincidence. "
            f"So Pullback only holds the weight of {subject}, until {neighbor.name} is well, or for half an hour."
        ),
        advice=f"If a canary breaks {neighbor.name}, roll it back; otherwise, resume its release.",
        commands=(
            *(pullback_command("rollback", ref, "--reason breaks-its-caller") for ref in held),
            *(pullback_command("resume", ref) for ref in held),
        ),
    )
