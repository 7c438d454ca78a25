"""The account of a rollback whose record the API server does not store."""

from daemon.model.account import Account, Advice
from daemon.model.canary import Canary
from daemon.model.decision import NO_TRAFFIC_CHANGE_REASONS, CanarySnapshot, Decision, Reason, RollbackRequest, Verdict
from daemon.oncall.accounts import advice, rollbacks, words

TRAFFIC_MUST_STAY = NO_TRAFFIC_CHANGE_REASONS | {Reason.REVISION_PROMOTED}
_REPAIR = Advice("Remove what blocks the writes, such as an admission webhook or a quota. Pullback keeps trying.")


def describe(
    snapshot: CanarySnapshot, canary: Canary, request: RollbackRequest, decision: Decision, problem: str
) -> Account:
    """The account of a rollback that cannot be recorded. ``problem`` is the error of the record's last write."""
    must_stay = decision.reason in TRAFFIC_MUST_STAY
    steps: tuple[Advice, ...]
    if must_stay:
        state = "cannot be rolled back"
        users = "Users are affected: the new version keeps its requests."
        if decision.reason is Reason.STABLE_NOT_READY:
            steps = (rollbacks.repair_stable(canary), _REPAIR)
        else:
            steps = (Advice("Bring the last good version back.", snapshot.promotion.revert_command), _REPAIR)
    elif snapshot.receives_no_traffic:
        state = "has its routes at 0%"
        users = rollbacks.AT_ZERO
        steps = (_REPAIR, advice.DEPLOY_FIX)
    else:
        state = "can still get traffic"
        users = "Users are affected: the canary is not at 0%."
        steps = (rollbacks.set_to_zero(canary, snapshot.traffic.unread_paths), _REPAIR)

    needs_person = must_stay or decision.verdict is Verdict.ESCALATE
    obstacle = f"{words.sentence(decision.plain_detail)} " if needs_person else ""
    return Account(
        f"{canary.ref} {state}, and its rollback cannot be recorded",
        users,
        f"{rollbacks.describe_cause(request)} {obstacle}The API server does not store the record: {problem}.",
        steps,
        affects_users=must_stay or not snapshot.receives_no_traffic,
    )
