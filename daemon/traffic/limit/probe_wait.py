"""Decides from stored objects whether the first users wait for the probes. Pure.

The wait begins with the release, and not with its first verdict, because pods can be ready before that is stored.
"""

import datetime

from daemon.model.canary import Canary
from daemon.model.probe import FAILED_PROBES, name_probes
from daemon.model.revision import CanaryRevision

_FIRST_VERDICT_WAIT = datetime.timedelta(seconds=30)
"""How long the first users wait for a first verdict. The detection can lack one forever, for example if it is off."""
_VERDICT_LIFETIME = datetime.timedelta(minutes=3)
"""How long a stored verdict keeps the first users waiting. The leader renews the verdict every minute."""


def describe_wait(canary: Canary, record: CanaryRevision | None, now: datetime.datetime) -> str:
    """Describes why a canary at 0% waits for its probes. Empty if it need not. ``record`` is of the present
    analysis."""
    if not canary.can_await_probes:
        return ""
    check = record.detection if record is not None else None
    if check is not None and check.verdict.memory.release == canary.release:
        # The verdict can be stored before its rollback, and blue-green would promote the version in between.
        waits = check.verdict.awaits_probes or check.verdict.rule == FAILED_PROBES
        return check.verdict.evidence if waits and now - check.at < _VERDICT_LIFETIME else ""
    started_at = record.started_at if record is not None else canary.analysis_started_at
    is_new = started_at is not None and abs(now - started_at) < _FIRST_VERDICT_WAIT
    return f"{name_probes(canary.probes)} have not begun" if is_new else ""
