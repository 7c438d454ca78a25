"""The accounts that end an alarm."""

from daemon.cluster.policy import bake_failures
from daemon.cluster.policy.bake_failures import is_page_after_promotion
from daemon.model.account import Account, Advice
from daemon.model.canary import Canary, CanaryRef
from daemon.model.revision import CanaryRevision
from daemon.model.rollback import UNDONE_REVERT, Rollback
from daemon.oncall.accounts import words


def describe(ref: CanaryRef, news: str, why: str) -> Account:
    return Account(f"{ref}: {news}", "", why)


def describe_unknown(ref: CanaryRef, news: str, why: str, check: str) -> Account:
    """The account of trouble that Pullback no longer follows, and has not seen end."""
    return Account(f"{ref}: {news}", "", why, (Advice(check),), is_warning=True)


def describe_replacement(successor: CanaryRevision) -> Account:
    version = words.name_version(successor)
    why = f"It is the stable version since {successor.promoted_at:%H:%M:%SZ}, so the earlier alarm no longer applies."
    return describe(successor.canary, f"{version} has replaced the version that was in trouble", why)


def describe_promotion_in_outage(successor: CanaryRevision) -> Account:
    """The account of a promotion during an outage.

    It claims no recovery, because the cause can have been a dependency, which no version repairs.
    """
    news = f"{words.name_version(successor)} has replaced the pods that failed"
    why = "Pullback no longer follows that outage, and has not seen it end."
    return describe_unknown(successor.canary, news, why, "Check whether the service is well.")


def describe_recovery(page: Rollback, record: CanaryRevision, canary: Canary) -> Account | None:
    """The account of the end of a ``page`` after the promotion.

    Returns None unless the cause of the page has passed while users still get that version.
    """
    if not (page.is_finished and is_page_after_promotion(page)) or page.requested_by == UNDONE_REVERT:
        return None
    if canary.noted_alerts or canary.promotion_failed:
        return None
    ended_at = bake_failures.find_end(page, [record])
    if ended_at is None:
        return None

    if page.alert is not None:
        news = f"The alert {page.alert.labels.get('alertname', '')} had ended"
    else:
        news = "The finding of the detection had ended"
    version = words.name_version(page)
    return Account(
        f"{page.canary}: the alarm after the promotion of {version} is over",
        "",
        f"{news} by {ended_at:%H:%M:%SZ}. Pullback had paged for it at {page.started_at:%H:%M:%SZ}.",
        (Advice(f"Find the cause, because users still get {version}."),),
    )
