"""Says whether a failing release of a canary would be rolled back (invariant 14).

- Protection is a chain: a *signal* sees the failure, Pullback may write, and the controller lets it stop the release.
- There are two signals, the requests that the detection compares and the alerts. One is enough.
- The leader stores its evidence about the signals and the write in an annotation of the canary.
- Evidence expires after 15 minutes. The state is then unknown.
- The daemon and all commands derive the state from this evidence and from the current object, with ``evaluate``.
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
"""The detail of the state while the daemon does not run."""
RENEW_AFTER = datetime.timedelta(minutes=10)
"""The age from which the leader stores its evidence again, although nothing has changed."""
_EXPIRES_AFTER = datetime.timedelta(minutes=15)
"""The age beyond which evidence does not count. A daemon that may not write any more cannot store that either."""
_MAX_TEXT_LENGTH = 400
"""The most characters of each text in the annotation."""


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
    """The faults that a signal sees."""


@dataclasses.dataclass(frozen=True, slots=True)
class Evidence:
    """The result of the leader's check at the time ``at``.

    ``requests`` and ``alerts`` are the two signals. ``write`` says whether Pullback may act on them.
    """

    at: datetime.datetime
    requests: Link
    alerts: Link
    write: Link
    was_protected: bool = False
    measured: frozenset[Source] = frozenset()
    """The sources that have measured the service. A new leader holds a release if they fail."""

    def dump(self) -> str:
        """Returns the value of the annotation."""
        links = {"requests": self.requests, "alerts": self.alerts, "write": self.write}
        fields = {name: [link.holds, _limit(link.text), _limit(link.fix)] for name, link in links.items()}
        coverage = {name: link.coverage.as_json() for name, link in links.items() if link.coverage is not None}
        known = {
            "wasProtected": self.was_protected,
            "measured": sorted(self.measured),
            **({"coverage": coverage} if coverage else {}),
        }
        return json.dumps({"at": formats.format_time(self.at), **fields, **known})


@functools.lru_cache(maxsize=4096)
def read_evidence(value: str) -> Evidence | None:
    """Returns the evidence in a value of the annotation. None if the value is no result, such as ``REQUEST``."""
    try:
        fields = json_reader.loads(value.encode())
        requests = _read_link(fields, "requests")
        alerts = _read_link(fields, "alerts")
        write = _read_link(fields, "write")
        at = formats.parse_time(fields["at"])
    except LookupError, RecursionError, TypeError, ValueError:
        return None
    if at is None:
        return None

    measured = frozenset(source for source in Source if source in lenient.sequence(fields.get("measured")))
    was_protected = fields.get("wasProtected") is True
    return Evidence(at, requests, alerts=alerts, write=write, was_protected=was_protected, measured=measured)


def read_measured(canary: Canary) -> frozenset[Source]:
    """Returns the sources that have measured the service, according to the canary's evidence."""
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
    """The protection of one canary. ``detail`` says what the ``signals`` rest on, or which link is missing."""

    state: State
    detail: str
    fix: str = ""
    signals: tuple[str, ...] = ()
    was_protected: bool = False
    coverage: Coverage | None = None
    """The faults that the signals see. None if no check has found out."""
    blind_spots: frozenset[BlindSpot] = frozenset()
    has_replica: bool = True
    """False if the protection is missing because no replica of the daemon is active."""
    is_overruled: bool = False

    @property
    def limits(self) -> list[str]:
        """The blind spots in sentences, the most important first."""
        sentences = [spot.describe() for spot in BlindSpot if spot in self.blind_spots]
        if self.is_overruled:
            return ["The detection is overruled, so it neither stops this version nor pages.", *sentences]
        return sentences

    @property
    def can_roll_back(self) -> bool:
        return self.blind_spots.isdisjoint(WITHOUT_ROLLBACK)

    @property
    def exceptions(self) -> list[str]:
        """The limits that contradict what people expect of the word "protected"."""
        found = []
        if not self.can_roll_back:
            found.append("cannot roll back")
        if self.is_overruled:
            found.append("the detection only reports for this version")
        return found

    @property
    def headline(self) -> str:
        """The state with its signals and caveats, such as "protected by requests, but cannot roll back"."""
        if not self.signals:
            return self.state.value

        missed = self.coverage.describe_missed() if self.coverage is not None else ""
        caveats = self.exceptions + ([f"can miss {missed}"] if missed else [])
        headline = f"{self.state} by {' and '.join(self.signals)}"
        return f"{headline}, but {', and '.join(caveats)}" if caveats else headline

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
    """Whether a person has asked for the canary's protection, or the canary has had some."""
    return bool(canary.protection or canary.service_protection) or canary.detection_acts


def protect_command(canary: Canary) -> str:
    return f"run `pullback protect {canary.ref}`"


def print_command(canary: Canary) -> str:
    return f"pullback protect {canary.ref} -o yaml"


def describe_removal(canary: Canary) -> str:
    tool = canary.gitops_tool or "A tool"
    return f"{tool} keeps removing Pullback's webhooks from the Canary, because its manifest does not have them"


def evaluate(canary: Canary, now: datetime.datetime, *, is_running: bool = True) -> ProtectionState:
    """Returns the protection of a canary. ``is_running`` is true if a replica of the daemon is active.

    The first missing link decides, so what the current object shows goes before the stored evidence.
    """
    evidence = _find_evidence(canary)

    if problem := _examine_controller(canary):
        return _report_missing(problem, evidence)
    if not is_running:
        stopped = _report_missing(Link(False, NO_REPLICA, "check its pods"), evidence)
        return dataclasses.replace(stopped, has_replica=False)
    if problem := _examine_route(canary):
        return _report_missing(problem, evidence)

    if evidence is None:
        return _report_missing(Link(None, "Pullback has no evidence about it", protect_command(canary)), evidence)
    if now - evidence.at > _EXPIRES_AFTER:
        age = formats.describe_duration((now - evidence.at).total_seconds())
        return ProtectionState(State.UNKNOWN, f"the last check was {age} ago", "read the log of Pullback")
    if not evidence.write.holds:
        return _report_missing(evidence.write, evidence)
    if not (evidence.requests.holds or evidence.alerts.holds):
        return _report_missing(_join_missing_signals(evidence), evidence)
    return _report_protected(canary, evidence, now)


def _find_evidence(canary: Canary) -> Evidence | None:
    """Returns the canary's own evidence, or else that of its main Ingress if the detection acts on the canary."""
    if canary.protection:
        return read_evidence(canary.protection)
    # A new canary Ingress has no evidence of its own until the first check.
    return read_evidence(canary.service_protection) if canary.detection_acts else None


def _examine_controller(canary: Canary) -> Link | None:
    """Returns what keeps Pullback from stopping the controller's release. None if nothing does."""
    if canary.skips_analysis and canary.analysis_skipped is None:
        text = "skipAnalysis is true, so Flagger promotes each revision at once"
        return Link(False, text, "remove skipAnalysis from the Canary")

    copy = canary.webhook_copy
    if copy is not None and copy.is_reported and copy.find_lost(canary.own_webhooks):
        return Link(False, describe_removal(canary), f"commit the webhooks that `{print_command(canary)}` prints")
    if canary.object_kind == FLAGGER_CANARY and "rollback" not in canary.webhook_types:
        return Link(False, "Flagger has no rollback webhook to Pullback", protect_command(canary))
    return None


def _examine_route(canary: Canary) -> Link | None:
    """Returns why a canary that lacks a route with a weight cannot be checked. None if it has such a route."""
    if canary.is_between_routes:
        return Link(None, "no route names a canary now", "check it again in the next release")
    if canary.is_by_replicas:
        return Link(None, "Pullback checks only canaries with a weight", "add a route with weights")
    return None


def _report_missing(missing: Link, evidence: Evidence | None) -> ProtectionState:
    """Returns the state of a canary whose chain lacks this link, or may lack it."""
    return ProtectionState(
        State.UNKNOWN if missing.holds is None else State.NOT_PROTECTED,
        detail=missing.text,
        fix=missing.fix,
        signals=(),
        was_protected=evidence is not None and evidence.was_protected,
        coverage=missing.coverage,
    )


def _join_missing_signals(evidence: Evidence) -> Link:
    """Returns one link for two signals of which neither holds. It is unknown if one of them is."""
    requests = evidence.requests
    alerts = evidence.alerts
    is_unknown = requests.holds is None or alerts.holds is None
    holds = None if is_unknown else False
    return Link(holds, _describe_signals(evidence), requests.fix or alerts.fix, requests.coverage)


def _report_protected(canary: Canary, evidence: Evidence, now: datetime.datetime) -> ProtectionState:
    """Returns the state of a canary whose chain holds, with what its protection still misses."""
    signals = {"requests": evidence.requests, "alerts": evidence.alerts}
    coverage = _combine_coverage(evidence.requests, evidence.alerts)
    of_signals = coverage.blind_spots if coverage is not None else frozenset()
    is_overruled = canary.overrule is not None and now <= (canary.overrule.ends_at or now)
    return ProtectionState(
        State.PROTECTED,
        _describe_signals(evidence),
        signals=tuple(name for name, signal in signals.items() if signal.holds),
        was_protected=True,
        coverage=coverage,
        blind_spots=examine_strategy(canary) | of_signals | _examine_workload(canary),
        is_overruled=is_overruled,
    )


def _describe_signals(evidence: Evidence) -> str:
    """Returns what was seen of both signals. One that holds comes first."""
    requests = evidence.requests
    alerts = evidence.alerts
    if requests.holds and not alerts.holds and alerts.text:
        return f"{requests.text}; it needs no alerts for that ({alerts.text})"
    if alerts.holds and not requests.holds:
        return f"{alerts.text}; {requests.text}"
    return f"{requests.text}; {alerts.text}"


def _combine_coverage(requests: Link, alerts: Link) -> Coverage | None:
    """Returns the faults that both signals see together.

    Only the detection knows the protocol, and only it can see more than errors. So the alerts add something only if
    the requests do not hold.
    """
    of_alerts = alerts.coverage if alerts.holds else None
    if requests.holds or of_alerts is None:
        return requests.coverage
    known = requests.coverage or of_alerts
    return Coverage(known.seen | of_alerts.seen, known.protocol, requests.fix)


def examine_strategy(canary: Canary) -> frozenset[BlindSpot]:
    """Returns the blind spots that follow from the canary's release strategy."""
    if canary.is_promoted_without_users:
        if not canary.has_router:
            return frozenset({BlindSpot.ONLY_STABLE_SERVICE})
        is_flagger = canary.object_kind == FLAGGER_CANARY
        return frozenset({BlindSpot.BLUE_GREEN_CANARY if is_flagger else BlindSpot.BLUE_GREEN_ROLLOUT})

    steps = canary.progress.steps if canary.progress is not None else ()
    never_waits = bool(steps) and not any(step.is_pause or step.check for step in steps)
    is_rolling_update = not steps and not canary.has_router
    return frozenset({BlindSpot.NO_PAUSE} if never_waits or is_rolling_update else ())


def _examine_workload(canary: Canary) -> frozenset[BlindSpot]:
    """Returns the blind spots that follow from the canary's workload and its configuration."""
    conditions = {
        BlindSpot.REFUSED_COPY: canary.configuration.is_copy_refused,
        BlindSpot.SHARED_IMAGE: canary.shared_image,
        BlindSpot.REFERENCED_PODS: canary.referenced_pods,
    }
    return frozenset(spot for spot, applies in conditions.items() if applies)
