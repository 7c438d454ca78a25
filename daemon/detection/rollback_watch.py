"""Reads what the bake of a rollback needs from the cached records of one service. ``policy.after_rollback`` decides.

- A new leader continues the bake from the result that was stored last.
- A release that has ended without a promotion needs the bake while it is recent.
- A release also needs it for as long as something that it has left can harm users.
"""

import datetime

from daemon.cluster.policy import rollback_bake
from daemon.cluster.store import Store
from daemon.detection.policy import after_rollback
from daemon.detection.policy.after_rollback import Stop, Watch
from daemon.detection.policy.whole_service import Service
from daemon.model.canary import Canary
from daemon.model.revision import newest


def read_stored(store: Store, canary: Canary, at: datetime.datetime) -> Watch:
    """Returns the bake as the records store it, so that a new leader continues it from ``at`` on."""
    if (last := rollback_bake.find_last(store.revisions(canary.ref))) is None:
        return Watch()
    record, memory = last
    return after_rollback.resume(record.template_hash, memory, at, Service())


def read_stop(store: Store, canary: Canary, bake_seconds: float, at: datetime.datetime) -> Stop | None:
    """Returns the last release, if it needs the bake of a rollback. Otherwise returns None.

    The release is read from the records, because after a commit of the stable version only its record names it.
    With a bake of 10 minutes, a release is recent for 70 minutes after its last verdict: the bake, and the hour of
    ``rollback_bake.UNSEEN``.
    """
    record = newest(record for record in store.revisions(canary.ref) if record.detection is not None)
    if record is None or record.detection is None:
        return None

    bake = datetime.timedelta(seconds=bake_seconds)
    is_promoted = record.promoted_at is not None
    has_cause = _has_left_cause(canary, is_promoted=is_promoted)
    is_recent = not is_promoted and at - record.detection.at - bake < rollback_bake.UNSEEN
    if not (is_recent or has_cause):
        return None
    return Stop(record.template_hash, record.detection.verdict.memory, bake, has_cause)


def _has_left_cause(canary: Canary, *, is_promoted: bool) -> bool:
    """Whether a release has left something that can harm users at any time.

    Left configuration always counts. A shared image and the pods of a ``workloadRef`` count only without a promotion.
    """
    if canary.configuration.leftover:
        return True
    return not is_promoted and bool(canary.shared_image or canary.referenced_pods)
