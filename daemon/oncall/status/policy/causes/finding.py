"""What one cause contributes to the status."""

import datetime
from typing import NamedTuple

from daemon.model.account import Account, Advice
from daemon.oncall.status.policy.canary_health import HealthState


class Finding(NamedTuple):
    state: HealthState | None
    """None for a remark: the state stays, and so does a step that the release asks of a person."""
    account: Account
    """It needs advice, unless the finding is a remark."""
    since: datetime.datetime | None = None
    decides_pipeline: bool = True
    """False if ``pullback wait`` only tells it. A page about stable must not make a pipeline undo the way out."""


def tell(why: str, *advice: Advice, affects_users: bool = False) -> Account:
    """An account that only the status shows, so it needs no title."""
    return Account(title="", users="", why=why, advice=advice, affects_users=affects_users)
