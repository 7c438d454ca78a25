"""Reads the verdict of the detection from its sentence. Up to schema version 5, a record had nothing else.

The prefixes are those of that time. They do not follow a change of today's sentences.
"""

import dataclasses

from daemon.migrations.sentences import remove_probability
from daemon.model.gate import CheckState
from daemon.model.revision import AFTER_ROLLBACK_GATE, DETECTION_GATE, CheckRecord
from daemon.model.verdict import CanaryVerdict, VerdictState

_HEALTHY = "no finding: "
_REPORTED = "no finding yet: "
_HOLDS = "detection holds the weight: "
_NO_GATE = "no gate of Pullback holds the weight, so the controller can raise it: "
_LASTING = "a lasting difference that causes no rollback: "
_PREFIXES = (_HOLDS + _LASTING, _NO_GATE + _LASTING, _HOLDS, _NO_GATE, _REPORTED, _HEALTHY)


def complete_check(check: CheckRecord) -> CheckRecord:
    """Adds the verdict, or the part of it, that the stored check of a detection lacks. Returns the same object if it
    lacks nothing."""
    if check.gate not in {DETECTION_GATE, AFTER_ROLLBACK_GATE}:
        return check
    verdict = _without_probability(check.stored_verdict or _read_sentence(check.state, check.detail))
    if verdict.state is VerdictState.SUSPECT and verdict.closes_gates is None:  # before schema version 10
        # Also without a known gate: a webhook can reach Pullback by an address that it does not recognise.
        verdict = dataclasses.replace(verdict, closes_gates=check.detail.startswith((_HOLDS, _NO_GATE)))
    return check if verdict is check.stored_verdict else dataclasses.replace(check, stored_verdict=verdict)


def _without_probability(verdict: CanaryVerdict) -> CanaryVerdict:
    """Up to schema version 14, the probability of a false alarm was a part of the evidence. The detail of the check
    keeps it."""
    evidence = remove_probability(verdict.evidence)
    strikes = tuple(strike._replace(evidence=remove_probability(strike.evidence)) for strike in verdict.strikes)
    if (evidence, strikes) == (verdict.evidence, verdict.strikes):
        return verdict
    return dataclasses.replace(verdict, evidence=evidence, strikes=strikes)


def _read_sentence(state: CheckState, detail: str) -> CanaryVerdict:
    if state is CheckState.FAILED:
        return CanaryVerdict(VerdictState.FAILING, detail)
    prefix = next((one for one in _PREFIXES if detail.startswith(one)), "")
    found = {"": VerdictState.UNKNOWN, _HEALTHY: VerdictState.HEALTHY}.get(prefix, VerdictState.SUSPECT)
    return CanaryVerdict(found, detail.removeprefix(prefix), is_lasting=prefix.endswith(_LASTING))
