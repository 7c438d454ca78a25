"""v1 is promoted, v2 begins, and both fail. The rollback of v2 does not help."""

import pytest

from daemon.model.canary import CanaryPhase
from daemon.model.notice import ChannelStyle
from daemon.model.release_memory import Outage, OutagePhase, ReleaseMemory
from daemon.model.revision import Milestones, PodTemplate, RevertState
from daemon.model.verdict import CanaryVerdict, VerdictState
from daemon.revert.policy.decision import Refusal, decide
from daemon.revert.policy.facts import RevertFacts
from tests.support.builders import revision_samples, samples
from tests.support.messages.scene import NOW, Scene

HISTORY = tuple(PodTemplate("", number + 1, f"t{number}", (f"podinfo:v{number}",), {}) for number in range(3))


@pytest.mark.parametrize(
    ("promoted_at", "milestones", "phase", "is_offered"),
    [
        pytest.param(500, {}, OutagePhase.UNRECOVERED, True, id="within the default bake"),
        pytest.param(-3000, {}, OutagePhase.UNRECOVERED, False, id="after it"),
        pytest.param(-3000, {"bake_ends_at": NOW}, OutagePhase.UNRECOVERED, True, id="within a long bake"),
        pytest.param(500, {"bake_ends_at": samples.after(560)}, OutagePhase.UNRECOVERED, False, id="after a short one"),
        pytest.param(500, {"is_undo": True}, OutagePhase.UNRECOVERED, False, id="stable is an undo"),
        pytest.param(500, {}, OutagePhase.RECOVERED, False, id="the service has recovered"),
    ],
)
def test_the_chat_offers_a_revert_exactly_where_it_brings_the_version_before(
    promoted_at, milestones, phase, is_offered
):
    stable = revision_samples.promoted(1, at=promoted_at, milestones=Milestones(**milestones))
    earlier = revision_samples.promoted(0, at=-90_000), stable
    outage = Outage(phase, "300 of 1000 requests failed", since=samples.after(800), harmed_at=NOW, changed_at=NOW)
    verdict = CanaryVerdict(VerdictState.FAILING, memory=ReleaseMemory(outage=outage))
    finder = "ends of outages" if phase is OutagePhase.RECOVERED else "after-rollback"
    scene = Scene(finder, CanaryPhase.FAILED, verdict=verdict, other_records=earlier, promoted_revision="rev1")
    state = RevertState(scene.canary, samples.workload(template_hash="t2"), "")

    (notice,) = scene.list_notices(ChannelStyle.CHAT)
    decision = decide(RevertFacts(state, HISTORY, (), (*earlier, scene.record)))

    assert ("pullback revert" in str(notice)) is is_offered
    if is_offered:
        assert decision.template.images == ("podinfo:v0",)
    else:
        assert isinstance(decision, Refusal)
