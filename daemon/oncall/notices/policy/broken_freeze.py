"""Pages while a version has more users than its freeze allows (invariant 33). Pure."""

from collections.abc import Iterator, Sequence

from daemon.model.account import Account, Advice
from daemon.model.canary import Canary
from daemon.model.freeze import CanaryFreeze
from daemon.model.revision import CanaryRevision, newest
from daemon.oncall.accounts import advice, words
from daemon.oncall.notices.policy import due, incidents
from daemon.oncall.notices.policy.due import DueNotice, ReleaseFacts
from daemon.rollback.policy.messages import pullback_command

_KEY = "broken-freeze-"
_CORRECTION_SECONDS = 10.0
"""How long a breach must last before its page. A pipeline writes its weight first, and Pullback lowers it
afterwards."""


def describe(canary: Canary, freeze: CanaryFreeze, revisions: Sequence[CanaryRevision], breach: str) -> Account:
    if freeze.is_stable_replaced:
        stop = advice.revert(canary, revisions, "If this version must not serve")
    else:
        stop = advice.roll_back(canary.ref, "If this version must not serve, roll it back.", "freeze")
    accept = "If it may serve, let it through. That also lets the deployed or the next version pass."
    return Account(
        f"The freeze of {canary.ref} is broken",
        "More users get a new version than the freeze allows.",
        f"{words.sentence(breach)} {words.sentence(f'its releases are {freeze}')}",
        (stop, Advice(accept, pullback_command("resume", canary.ref))),
    )


def _find(facts: ReleaseFacts) -> Iterator[DueNotice]:
    canary = facts.canary
    record = newest(facts.revisions)
    if canary.freeze is None or record is None or not (breach := facts.limit(canary).freeze_breach):
        return
    account = describe(canary, canary.freeze, facts.revisions, breach)
    yield DueNotice(record, due.page(facts, record, f"{_KEY}{record.attempt}", account), _CORRECTION_SECONDS)


find_pages = incidents.manage(
    _KEY, _find, "the version has lost those users or is let through, or the freeze has ended"
)
