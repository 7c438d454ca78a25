"""The accounts of a canary that Pullback cannot read, or reads less well. None of them claims harm."""

from collections.abc import Sequence

from daemon.cluster.policy.revisions import read_verdict
from daemon.model import protection
from daemon.model.account import Account, Advice
from daemon.model.canary import Canary, CanaryRef
from daemon.model.configuration import join_names
from daemon.model.release_memory import CanarySight, Source
from daemon.model.revision import CanaryRevision
from daemon.model.verdict import CanaryVerdict
from daemon.oncall.accounts import advice, releases, words
from daemon.rollback.policy.messages import pullback_command
from daemon.traffic.controllers.kinds import controller_of

_REPAIR = "Check the metrics, and that network and mesh policies let Pullback read them."
_REPLACEMENTS = {
    Source.PODS: "what its pods count, and can miss closed connections",
    Source.GATEWAYS: "what the gateway counts, and can miss the fault of one endpoint",
}


def describe_loss(verdict: CanaryVerdict, canary: Canary, others: Sequence[CanaryRef] = ()) -> Account:
    """The account of a canary that Pullback cannot read. It has lost sight of ``others`` at about the same time."""
    sight = verdict.memory.sight
    ref = canary.ref
    why = f"Pullback cannot judge the canary: {sight.evidence}."
    if verdict.evidence != sight.evidence:
        why += f" Its last finding: {verdict.evidence}."
    if others:
        why += f" It cannot read {join_names(others)} either."
    share = f"The canary has {verdict.memory.weight:g}% of the requests."
    if not controller_of(canary).can_stop(canary):
        title = f"{ref} cannot be read, and nothing holds its weight"
        return Account(title, f"{share} {releases.NOT_HELD}", why, (Advice(_REPAIR), advice.roll_back(ref)))
    steps = (
        Advice(f"{_REPAIR} That ends this hold."),
        Advice("To ship this version unchecked, resume the release.", pullback_command("resume", ref)),
        advice.roll_back(ref),
    )
    return Account(f"{ref} cannot be read, and its release waits", f"{share} {releases.HELD}", why, steps)


def describe_replacement(sight: CanarySight, ref: CanaryRef) -> Account | None:
    """The account of a canary that is judged by a weaker source.

    Returns None unless one source fails, and another one compares the versions.
    """
    if not sight.problem or sight.is_blind:
        return None
    remaining = next(known.source for known in sight.sources if known.compares)
    why = f"{words.sentence(sight.problem)} Pullback judges the canary by {_REPLACEMENTS[remaining]}."
    return Account(f"{ref} is judged by a weaker source", "", why, (Advice(_REPAIR),))


def explain_unjudged(canary: Canary, record: CanaryRevision) -> str:
    """Why a promoted version has had no verdict. Empty if it has had one, or if nobody has asked for one."""
    verdict = read_verdict(record)
    if not protection.is_expected(canary) or not verdict.is_unjudged:
        return ""
    if canary.is_promoted_without_users:
        return "users first reach it now, so Pullback can only page or revert"
    return verdict.evidence or "no requests were compared"


def add_unjudged(promotion: Account, reason: str) -> Account:
    why = f"{promotion.why} Pullback has not judged this version: {reason}.".strip()
    return Account(f"{promotion.title} without a verdict", promotion.users, why, promotion.advice, is_warning=True)
