"""The sentence about a missed alert, from before its account."""

from daemon.model.decision import Reason
from daemon.model.revision import MissedAlert


def describe(missed: MissedAlert) -> str:
    matches = "does not say which canary it means" if missed.reason == Reason.AMBIGUOUS else "matches no canary"
    return f"{missed.alertname} {matches}, so Pullback has changed no traffic ({missed.reason}: {missed.detail})."
