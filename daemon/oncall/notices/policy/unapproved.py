"""Reports a version that a deployment has made stable without the approval that its profile demands. Pure."""

import dataclasses

from daemon.model.canary import Canary
from daemon.model.gate import GateProfile
from daemon.model.notice import Notice, RollbackState
from daemon.model.revision import CanaryRevision
from daemon.oncall.accounts import releases
from daemon.oncall.notices.policy.revision_notices import has_passed_gates


def lacks_approval(record: CanaryRevision, canary: Canary, profile: GateProfile | None) -> bool:
    """Whether a version has become stable without the approvals that its profile demands.

    An undo needs none, because its version has served before (invariant 15).
    """
    if canary.has_controller or record.milestones.is_undo or profile is None or not profile.enforce:
        return False
    approval = canary.approval
    has_passed = has_passed_gates(record, canary)
    people = approval.by if approval is not None and approval.revision == record.revision else ()
    return not has_passed and len(people) < profile.promotion.approvals


def mark_unapproved(promotion: Notice) -> Notice:
    usual = promotion.summary
    account = releases.add_missing_approval(usual.account)
    summary = dataclasses.replace(
        usual, state=RollbackState.ACTION_REQUIRED, title=account.title, description=account.body, account=account
    )
    return dataclasses.replace(promotion, summary=summary, text=summary.title)
