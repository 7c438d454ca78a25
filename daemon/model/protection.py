"""Whether a failing release of a canary would be rolled back (invariant 14).

The leader stores its evidence in an annotation of the canary. The daemon and all commands derive the state from this
evidence and from the current object, with ``evaluate``.
"""

import dataclasses
import datetime
import enum
import functools
import json
from typing import Any, NamedTuple, override

from daemon.model.blind_spots import WITHOUT_ROLLBACK, BlindSpot
from daemon.model.canary import Canary
from daemon.model.coverage import Coverage, read_coverage
from daemon.model.release_memory import Source
from daemon.model.resources import FLAGGER_CANARY
from daemon.util.parsing import formats, json_reader, lenient
from daemon.util.parsing.text import truncate_line

REQUEST = "requested"
"""A value of the annotation that asks the leader for a check."""
NO_REPLICA = "no replica of Pullback is active"
RENEW_AFTER = datetime.timedelta(minutes=10)
_EXPIRES_AFTER = datetime.timedelta(minutes=15)
"""A daemon that may not write any more cannot store that either."""
_MAX_TEXT_LENGTH = 400


class State(enum.StrEnum):
    PROTECTED = "protected"
    NOT_PROTECTED = "not protected"
    UNKNOWN = "unknown"


class Link(NamedTuple):
    """One part of the chain. ``holds`` is None if that is unknown. ``text`` says what was seen."""

    holds: bool | None
    text: str
    fix: str = ""
    coverage: Coverage | None = None
    """Of a signal."""


@dataclasses.dataclass(frozen=True, slots=True)
class Evidence:
    """``requests`` and ``alerts`` are the two signals. ``write``: Pullback may act on them."""

    at: datetime.datetime
    requests: Link
    alerts: Link
    write: Link
    was_protected: bool = False
    measured: frozenset[Source] = frozenset()
    """The sources that have measured the service. A new leader holds a release if they fail."""

    def dump(self) -> str:
        links = {"requests": self.requests, "alerts": self.alerts, "write": self.write}
        fields = {name: [one.holds, _limit(one.text), _limit(one.fix)] for name, one in links.items()}
        coverage = {name: link.coverage.as_json() for name, link in links.items() if link.coverage is not None}
        known = {
            "wasProtected": self.was_protected,
            "measured": sorted(self.measured),
            **({"coverage": coverage} if coverage else {}),
        }
        return json.dumps({"at": formats.format_time(self.at), **fields, **known})


@functools.lru_cache(maxsize=4096)
def read_evidence(value: str) -> Evidence | None:
    """None unless the value of the annotation is a result."""
    try:
        fields = json_reader.loads(value.encode())
        requests, alerts, write = (_read_link(fields, name) for name in ("requests", "alerts", "write"))
        at = formats.parse_time(fields["at"])
    except LookupError, RecursionError, TypeError, ValueError:
        return None
    measured = frozenset(source for source in Source if source in lenient.sequence(fields.get("measured")))
    return (
        None
        if at is None
        else Evidence(
            at,
            requests,
            alerts=alerts,
            write=write,
            was_protected=fields.get("wasProtected") is True,
            measured=measured,
        )
    )


def read_measured(canary: Canary) -> frozenset[Source]:
    evidence = read_evidence(canary.protection)
    return evidence.measured if evidence is not None else frozenset()


def _read_link(fields: Any, name: str) -> Link:
    holds, text, fix = fields[name]
    coverage = read_coverage(lenient.at(fields, "coverage", name))
    coverage = coverage and dataclasses.replace(coverage, remedy=_limit(coverage.remedy))
    return Link(holds if isinstance(holds, bool) else None, _limit(text), _limit(fix), coverage)


def _limit(text: object) -> str:
    return truncate_line(str(text), _MAX_TEXT_LENGTH)


@dataclasses.dataclass(frozen=True, slots=True)
class ProtectionState:
    """``detail`` says what the ``signals`` rest on, or which link is missing."""

    state: State
    detail: str
    fix: str = ""
    signals: tuple[str, ...] = ()
    was_protected: bool = False
    coverage: Coverage | None = None
    """None if no check has found out."""
    blind_spots: frozenset[BlindSpot] = frozenset()
    has_replica: bool = True
    """False if it is missing because no replica of the daemon is active."""
    is_overruled: bool = False

    @property
    def limits(self) -> list[str]:
        """The blind spots in sentences, the most important first."""
        overrule = (
            ["The detection is overruled, so it neither stops this version nor pages."] if self.is_overruled else []
        )
        return overrule + [spot.describe() for spot in BlindSpot if spot in self.blind_spots]

    @property
    def can_roll_back(self) -> bool:
        return self.blind_spots.isdisjoint(WITHOUT_ROLLBACK)

    @property
    def exceptions(self) -> list[str]:
        """The limits that contradict what people expect of the word "protected"."""
        found = [] if self.can_roll_back else ["cannot roll back"]
        return found + (["the detection only reports for this version"] if self.is_overruled else [])

    @property
    def headline(self) -> str:
        if not self.signals:
            return self.state.value
        missed = self.coverage.describe_missed() if self.coverage is not None else ""
        caveats = self.exceptions + ([f"can miss {missed}"] if missed else [])
        return f"{self.state} by {' and '.join(self.signals)}" + (f", but {', and '.join(caveats)}" if caveats else "")

    @override
    def __str__(self) -> str:
        return f"{self.headline}: {self.detail}" + (f"; {self.fix}" if self.fix else "")

    def as_json(self) -> dict[str, Any]:
        return {
            "state": self.state.value,
            "signals": list(self.signals),
            "detail": self.detail,
            "fix": self.fix or None,
            "coverage": self.coverage and self.coverage.as_json() | {"text": self.coverage.describe()},
            "limits": self.limits,
            "exceptions": self.exceptions,
        }


def is_expected(canary: Canary) -> bool:
    """Whether a person has asked for its protection, or it had some."""
    return bool(canary.protection or canary.service_protection) or canary.detection_acts


def protect_command(canary: Canary) -> str:
    return f"run `pullback protect {canary.ref}`"


def print_command(canary: Canary) -> str:
    return f"pullback protect {canary.ref} -o yaml"


def describe_removal(canary: Canary) -> str:
    tool = canary.gitops_tool or "A tool"
    return f"{tool} keeps removing Pullback's webhooks from the Canary, because its manifest does not have them"


def evaluate(canary: Canary, now: datetime.datetime, *, is_running: bool = True) -> ProtectionState:
    """``is_running``: a replica of the daemon is active."""
    # A new canary Ingress has no evidence of its own until the first check.
    evidence = read_evidence(canary.protection or (canary.service_protection if canary.detection_acts else ""))
    was_protected = evidence is not None and evidence.was_protected

    def report(missing: Link) -> ProtectionState:
        state = State.UNKNOWN if missing.holds is None else State.NOT_PROTECTED
        return ProtectionState(
            state,
            detail=missing.text,
            fix=missing.fix,
            signals=(),
            was_protected=was_protected,
            coverage=missing.coverage,
        )

    if problem := _examine_controller(canary):
        return report(problem)
    if not is_running:
        return dataclasses.replace(report(Link(False, NO_REPLICA, "check its pods")), has_replica=False)
    if canary.is_between_routes:
        return report(Link(None, "no route names a canary now", "check it again in the next release"))
    if canary.is_by_replicas:
        return report(Link(None, "Pullback checks only canaries with a weight", "add a route with weights"))
    if evidence is None:
        return report(Link(None, "Pullback has no evidence about it", protect_command(canary)))
    if now - evidence.at > _EXPIRES_AFTER:
        age = formats.describe_duration((now - evidence.at).total_seconds())
        return ProtectionState(State.UNKNOWN, f"the last check was {age} ago", "read the log of Pullback")
    if not evidence.write.holds:
        return report(evidence.write)
    signals = {"requests": evidence.requests, "alerts": evidence.alerts}
    working = tuple(name for name, one in signals.items() if one.holds)
    detail = "; ".join(one.text for one in sorted(signals.values(), key=lambda one: not one.holds))
    if working == ("requests",) and evidence.alerts.text:
        detail = f"{evidence.requests.text}; it needs no alerts for that ({evidence.alerts.text})"
    if working:
        coverage = _combine(evidence.requests, evidence.alerts)
        blind_spots = examine_strategy(canary) | (coverage.blind_spots if coverage is not None else frozenset())
        of_workload = {
            BlindSpot.REFUSED_COPY: canary.configuration.is_copy_refused,
            BlindSpot.SHARED_IMAGE: canary.shared_image,
            BlindSpot.REFERENCED_PODS: canary.referenced_pods,
        }
        blind_spots |= {spot for spot, applies in of_workload.items() if applies}
        is_overruled = canary.overrule is not None and now <= (canary.overrule.ends_at or now)
        return ProtectionState(
            State.PROTECTED,
            detail,
            signals=working,
            was_protected=True,
            coverage=coverage,
            blind_spots=blind_spots,
            is_overruled=is_overruled,
        )
    is_unknown = any(one.holds is None for one in signals.values())
    fix = evidence.requests.fix or evidence.alerts.fix
    return report(Link(None if is_unknown else False, detail, fix, evidence.requests.coverage))


def _combine(requests: Link, alerts: Link) -> Coverage | None:
    """Only the detection knows the protocol, and only it can see more than errors."""
    of_alerts = alerts.coverage if alerts.holds else None
    if requests.holds or of_alerts is None:
        return requests.coverage
    known = requests.coverage or of_alerts
    return Coverage(known.seen | of_alerts.seen, known.protocol, requests.fix)


def examine_strategy(canary: Canary) -> frozenset[BlindSpot]:
    if canary.is_promoted_without_users:
        if not canary.has_router:
            return frozenset({BlindSpot.ONLY_STABLE_SERVICE})
        is_flagger = canary.object_kind == FLAGGER_CANARY
        return frozenset({BlindSpot.BLUE_GREEN_CANARY if is_flagger else BlindSpot.BLUE_GREEN_ROLLOUT})
    steps = canary.progress.steps if canary.progress is not None else ()
    never_waits = bool(steps) and not any(step.is_pause or step.check for step in steps)
    is_rolling_update = not steps and not canary.has_router
    return frozenset({BlindSpot.NO_PAUSE} if never_waits or is_rolling_update else ())


def _examine_controller(canary: Canary) -> Link | None:
    if canary.skips_analysis and canary.analysis_skipped is None:
        text = "skipAnalysis is true, so Flagger promotes each revision at once"
        return Link(False, text, "remove skipAnalysis from the Canary")
    copy = canary.webhook_copy
    if copy is not None and copy.is_reported and copy.find_lost(canary.own_webhooks):
        return Link(False, describe_removal(canary), f"commit the webhooks that `{print_command(canary)}` prints")
    if canary.object_kind == FLAGGER_CANARY and "rollback" not in canary.webhook_types:
        return Link(False, "Flagger has no rollback webhook to Pullback", protect_command(canary))
    return None
