"""Keeps a version of a Rollout at 0% that had no users when a freeze began.

As in a strike, a ready delay keeps its pods from becoming available. The Rollout then completes no step with a weight.

- A freeze can outlast the progress deadline, and Argo Rollouts rejects a delay beyond it. So Pullback borrows that too.
- The deadline returns last. Argo Rollouts counts it from the last progress, which the available pods renew.
- The delay begins only with the release. Before that, Argo Rollouts would apply it to the stable pods.
- It runs out by itself, because it would also reach the stable pods if a person deploys their version again.
"""

import dataclasses
import datetime

from daemon.model import loans
from daemon.model.canary import Canary
from daemon.model.cause import Cause
from daemon.model.limit import TrafficLimit
from daemon.model.rollout_steps import Enforcement
from daemon.traffic.controllers import hold_step

_LEASE_SECONDS = 3600
"""The ready delay exceeds the age of the release by this time, which outlasts an outage of Pullback."""
_RENEWAL_SECONDS = 600


def add_to(planned: Enforcement, canary: Canary, limit: TrafficLimit, now: datetime.datetime) -> Enforcement:
    """Adds the writes that begin, renew or end a freeze's ready delay. ``planned`` is what other restrictions need."""
    progress = hold_step.read_progress(canary)
    has_deadline = loans.ROLLOUT_DEADLINE in canary.borrowed
    if _keeps_at_zero(canary, limit):
        wanted = int((now - (canary.analysis_started_at or now)).total_seconds()) + _LEASE_SECONDS
        is_current = has_deadline and progress.ready_delay > 0 and wanted - progress.ready_delay < _RENEWAL_SECONDS
        delay = None if is_current else max(wanted, _LEASE_SECONDS)
        return dataclasses.replace(planned, ready_delay=delay, lifts_deadline=None if is_current else True)
    if has_deadline and not (progress.ready_delay or _is_about_to_progress(canary)):
        return dataclasses.replace(planned, lifts_deadline=False)
    return planned


def _keeps_at_zero(canary: Canary, limit: TrafficLimit) -> bool:
    """Whether a freeze needs the ready delay to keep the canary at 0%.

    A version that has users by a header waits in its pause step instead. The delay would take those users away.
    """
    freeze = canary.freeze
    if freeze is None or freeze.share is None or not freeze.holds or limit.find(Cause.PERSON) is None:
        return False
    waits_with_users = freeze.share.has_users and hold_step.read_progress(canary).paused_at is not None
    is_running = canary.is_under_analysis and not canary.abort_requested
    return is_running and canary.has_router and limit.weight == 0 == freeze.share.weight and not waits_with_users


def _is_about_to_progress(canary: Canary) -> bool:
    """Whether only the end of the delay is missing, which takes Argo Rollouts a moment."""
    is_ready = canary.is_under_analysis and 0 < (canary.ready_pod_count or 0) == canary.pod_count
    is_paused = hold_step.read_progress(canary).paused_at is not None
    return is_ready and not is_paused and canary.traffic is not None and not canary.traffic.weight
