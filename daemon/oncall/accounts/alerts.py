"""The accounts of alerts that start no rollback."""

from collections.abc import Sequence

from daemon.cluster.policy.replica_canaries import ReplicaCanary
from daemon.model.account import Account, Advice
from daemon.model.canary import AlertPause, Canary, CanaryRef
from daemon.model.decision import Reason
from daemon.model.revision import CanaryRevision, MissedAlert
from daemon.model.route import RouteRef
from daemon.oncall.accounts import advice, releases, words


def describe_older(alerts: Sequence[AlertPause], record: CanaryRevision) -> Account:
    """The account of alerts from before the release that still fire when its promotion is near."""
    names = sorted({alert.alertname for alert in alerts}) or ["an alert"]
    firing = f"{names[0]} fires" if len(names) == 1 else f"{len(names)} alerts fire"
    how = " or ".join(sorted({alert.suppression for alert in alerts} - {""}))
    return Account(
        f"{record.canary} can be promoted while {firing}",
        f"Users can be affected. {releases.describe_share(record)}".strip(),
        f"{', '.join(names)} began before {words.name_version(record)} had requests, and Pullback has not seen it end. "
        + (f"It is {how}, so it neither holds this release nor pages." if how else "It does not hold this release."),
        (advice.roll_back(record.canary, "If the new pods fail too, roll them back.", "alert-still-fires"),),
    )


def describe_further(alert: AlertPause, canary: Canary, revisions: Sequence[CanaryRevision]) -> Account:
    """The account of another alert that follows the page after a promotion."""
    return Account(
        f"{canary.ref}: {alert.alertname} also fires after the promotion",
        "",
        f"{alert.alertname} also fires, since {alert.starts_at:%H:%M:%SZ}. All users get the new version, "
        "so Pullback moves no traffic.",
        (advice.revert(canary, revisions, "If the new version is the cause"),),
    )


def describe_late(alert: AlertPause, canary: Canary) -> Account:
    """The account of an alert that has begun after a repair or a burst, and has outlasted the window of its rule."""
    return Account(
        f"{canary.ref}: {alert.alertname} still fires after the promotion",
        "Users can be affected.",
        f"{alert.alertname} fires since {alert.starts_at:%H:%M:%SZ}. The errors from before the last promotion "
        "have left the window of its rule, so they no longer explain it.",
        (Advice(f"Find out why {alert.alertname} fires. It can see harm that Pullback does not count."),),
    )


def describe_missed(missed: MissedAlert, canary: Canary) -> Account:
    """The account of a firing alert that has rolled no canary back. The advice for ``canary`` comes first."""
    if missed.reason == Reason.NAME_NOT_POLLED:
        return _describe_left_out(missed, canary)
    others = [ref for ref in missed.candidates if ref != canary.ref]
    where = f"{canary.ref} and {len(others)} more" if others else str(canary.ref)
    matches = "does not say which canary it means" if missed.reason == Reason.AMBIGUOUS else "matches no canary"
    if missed.reason == Reason.POLICY_IGNORES:
        matches = "counts as an alert of another cluster"
    return Account(
        f"{where}: {missed.alertname} fires, but no canary was rolled back",
        "Users can be affected.",
        f"{missed.alertname} {matches}, so Pullback has changed no traffic. {words.sentence(missed.detail)}",
        tuple(
            advice.roll_back(ref, f"If the alert concerns {ref}, roll it back.", "unmatched-alert")
            for ref in (canary.ref, *others)
        ),
    )


def _describe_left_out(missed: MissedAlert, canary: Canary) -> Account:
    return Account(
        f"{canary.ref}: {missed.alertname} fires, but does not stop the release",
        "Users can be affected.",
        f"{missed.alertname} names this canary, but is not among the alerts that Pullback acts on.",
        (advice.roll_back(canary.ref), Advice(f"To let this alert roll canaries back, {missed.detail}.")),
    )


def describe_without_route(alertname: str, canary: ReplicaCanary) -> Account:
    step = "Remove the canary's pods." if canary.route is None else "Add the annotations."
    return Account(
        f"{canary.namespace}/{canary.name} cannot be rolled back",
        "Users can be affected: the canary keeps its requests.",
        f"{alertname} fires. {canary.problem}.",
        (Advice(step, canary.command),),
    )


def describe_hidden_rollout(alertname: str, ref: CanaryRef) -> Account:
    return Account(
        f"{ref}: {alertname} fires, but no canary was rolled back",
        "Users can be affected.",
        f"{alertname} can be about the release of Rollout {ref}. Pullback cannot roll that back, because a Flagger "
        "Canary has the same name.",
        (
            Advice("If the Rollout fails, abort it.", f"kubectl argo rollouts abort {ref.name} -n {ref.namespace}"),
            Advice("Then delete or rename one of the two, so that Pullback protects the Rollout."),
        ),
    )


def describe_unread_route(alertname: str, where: CanaryRef, route: RouteRef, detail: str) -> Account:
    command = f"kubectl edit {route.kind.lower()} {route.name} -n {route.namespace}"
    return Account(
        f"{where}: {alertname} fires, but no canary was rolled back",
        "Users can be affected.",
        f"{alertname} matches no active canary, so Pullback has changed no traffic. {words.sentence(detail)}",
        (
            Advice("If this object sends requests to a canary, set its weight to 0.", command),
            Advice("Then split or correct the object, so that Pullback can protect its releases."),
        ),
    )
