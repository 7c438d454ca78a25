"""Keeps the strike of a canary that stays silent although sidecars route requests to it. Pure.

Either its callers cannot reach it, or they all address stable's own Service. A promotion would break the first
service, and a rollback would be wrong for the second. Neither loses a request at 0%, so a person decides there.
"""

import dataclasses

from daemon.detection.policy.requests.comparison import Comparison, describe_lasting_silence
from daemon.detection.policy.rules import RuleName
from daemon.model.verdict import CanaryVerdict, VerdictState


def apply(verdict: CanaryVerdict, requests: Comparison, *, is_resumed: bool) -> CanaryVerdict:
    """Keeps the verdict at a strike while the canary stays silent. ``is_resumed`` is true if a person has ended a hold
    of this release."""
    if not verdict.strikes:
        return verdict
    memory = verdict.memory
    silence = memory.silence or (describe_lasting_silence(requests) if memory.weight else "")
    answers = bool(memory.weight and requests.total.canary) and not requests.silence.is_undecidable
    if is_resumed or answers or verdict.state is VerdictState.FAILING:
        silence = ""
    verdict = dataclasses.replace(verdict, memory=dataclasses.replace(memory, silence=silence))
    if not silence:
        return verdict
    return dataclasses.replace(
        verdict, state=VerdictState.SUSPECT, evidence=silence, is_struck=True, is_lasting=False, rule=RuleName.SILENCE
    )
