"""Keeps the open incidents of a pager equal to the trouble that is there. Pure.

A finder only says what is wrong now, always under the same key. Trouble that returns after its incident has closed
gets a new one. The number of incidents is limited, so the last one stays open: no later trouble could replace it.
"""

import dataclasses
from collections.abc import Callable, Iterator

from daemon.model.notice import ChannelStyle
from daemon.model.revision import CanaryRevision, newest
from daemon.oncall.notices.policy import alarms, due
from daemon.oncall.notices.policy.due import DueNotice, ReleaseFacts

_CALM_SECONDS = 20.0
"""How long trouble must be gone before its incident closes, as in the chat.

Trouble that returns sooner keeps its incident, and wakes nobody again.
"""
_STAYS_OPEN = "This trouble keeps returning, so Pullback leaves this incident open until the next release."


def manage(
    prefix: str | tuple[str, ...],
    find: Callable[[ReleaseFacts], Iterator[DueNotice]],
    end: str,
    lasts: Callable[[ReleaseFacts, CanaryRevision], bool] = lambda _facts, _record: False,
    calm_seconds: float = _CALM_SECONDS,
) -> Callable[[ReleaseFacts], Iterator[DueNotice]]:
    """Returns a finder that opens and closes the incidents of ``find``, whose keys begin with ``prefix``.

    ``end`` is the text of the closing. While ``lasts`` is true, an incident stays although no new one would open.
    """

    def open_and_close(facts: ReleaseFacts) -> Iterator[DueNotice]:
        if facts.style is not ChannelStyle.INCIDENT:
            yield from find(facts)
            return
        pages = [_renew(facts, page) for page in find(facts)]
        yield from pages
        due_keys = {(page.record.name, page.notice.key) for page in pages if page.notice is not None}
        for record in facts.recent:
            for key in _list_open(facts, record, prefix):
                stays_open = alarms.is_last_time(key) and record is newest(facts.recent)
                if not (stays_open or (record.name, key) in due_keys or lasts(facts, record)):
                    yield DueNotice(record, due.close(facts, record, key, end), calm_seconds)

    return open_and_close


def is_paged(facts: ReleaseFacts, record: CanaryRevision, *prefixes: str) -> bool:
    """Whether an incident is about present trouble. One that is left open must not silence other pages."""
    return any(not alarms.is_last_time(key) for key in _list_open(facts, record, prefixes))


def _list_open(facts: ReleaseFacts, record: CanaryRevision, prefixes: str | tuple[str, ...]) -> list[str]:
    """The keys of the open incidents that have one of these prefixes. A chat has no incidents."""
    keys = alarms.list_open(facts.delivery(record)) if facts.style is ChannelStyle.INCIDENT else ()
    return [key for key in keys if key.startswith(prefixes)]


def _renew(facts: ReleaseFacts, page: DueNotice) -> DueNotice:
    if page.notice is None:
        return page
    notice = alarms.renew(page.notice, facts.delivery(page.record))
    if alarms.is_last_time(notice.key):
        account = notice.summary.account
        account = dataclasses.replace(account, why=f"{account.why} {_STAYS_OPEN}")
        summary = dataclasses.replace(notice.summary, account=account, description=account.body)
        notice = dataclasses.replace(notice, summary=summary, text=account.body)
    return page._replace(notice=notice)
