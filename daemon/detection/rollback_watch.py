"""Connects ``policy.after_rollback`` with the cached records of one service."""

import datetime

from daemon.cluster.policy import rollback_bake
from daemon.cluster.store import Store
from daemon.detection.policy import after_rollback
from daemon.detection.policy.after_rollback import Stop, Watch
from daemon.detection.policy.whole_service import Service
from daemon.model.canary import Canary
from daemon.model.revision import newest


def read_stored(store: Store, canary: Canary, at: datetime.datetime) -> Watch:
    """For a new leader."""
    if (last := rollback_bake.find_last(store.revisions(canary.ref))) is None:
        return Watch()
    record, memory = last
    return after_rollback.resume(record.template_hash, memory, at, Service())


def read_stop(store: Store, canary: Canary, bake_seconds: float, at: datetime.datetime) -> Stop | None:
    """None if nothing needs the watch. After a commit of the stable version, only its record names the last release."""
    record = newest(record for record in store.revisions(canary.ref) if record.detection is not None)
    if record is None or record.detection is None:
        return None
    bake = datetime.timedelta(seconds=bake_seconds)
    has_cause = bool(canary.configuration.leftover)
    is_recent = False
    if record.promoted_at is None:
        has_cause |= bool(canary.shared_image or canary.referenced_pods)
        is_recent = at - record.detection.at - bake < rollback_bake.UNSEEN
    stop = Stop(record.template_hash, record.detection.verdict.memory, bake, has_cause)
    return stop if is_recent or has_cause else None
