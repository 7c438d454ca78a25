"""What one cause contributes to the status."""

import datetime
from typing import NamedTuple

from daemon.model.account import Account, Advice
from daemon.oncall.status.policy.canary_health import HealthState


class Finding(NamedTuple):
    state: HealthState | None
    """The state that the cause gives the canary.

    None for a remark: the state stays, and so does a step that the release asks of a person.
    """
    account: Account
    """What the status says about the cause. The account needs advice, unless the finding is a remark."""
    since: datetime.datetime | None = None
    decides_pipeline: bool = True
    """Whether the finding decides the result of ``pullback wait``. If not, the command only tells it.

    A page about stable must not make a pipeline undo the way out.
    """


def tell(why: str, *advice: Advice, affects_users: bool = False) -> Account:
    """An account that only the status shows, so it needs no title."""
    return Account(title="", users="", why=why, advice=advice, affects_users=affects_users)
