"""The releases that run as twins."""

import dataclasses

from tests.controllers.twins.observation import End
from tests.controllers.twins.team import CLOSED_GATE, FAILING, FIRST_STEP_GATE, INCONCLUSIVE, PASSING

RESTRICTIONS = ("hold", "pause", "strike")


@dataclasses.dataclass(frozen=True, eq=False)
class Plan:
    """Alone, the release passes through ``steps`` steps and then reaches ``end``."""

    name: str
    end: End
    steps: int
    strategy: dict
    """Of the Rollout, or the analysis of Flagger's Canary."""
    person_pauses_at: int | None = None
    """The step in which a person sets ``spec.paused``."""
    replicas: int = 3
    """Of the Rollout."""
    pod_start_seconds: float = 1.5
    """A step that starts a pod lasts this long, so that a restriction can begin in it."""
    lost_share: float | None = None
    """Only without a router: the part of its requests that the canary fails. A person aborts it in its last step."""

    @property
    def controller(self):
        return self.name.partition("-")[0]


@dataclasses.dataclass(frozen=True)
class Twin:
    """Without a restriction, the release runs without Pullback."""

    plan: Plan
    restriction: str = ""
    step: int = 0

    def __str__(self):
        return f"{self.plan.name}-{self.restriction}-at-{self.step}" if self.restriction else f"{self.plan.name}-alone"


def _analysis(check, **fields):
    return {"templates": [{"templateName": check}], **fields}


def _background(check, **fields):
    return _analysis(f"endless-{check}", **fields)


def _experiment(check):
    analysis = {"name": check, "templateName": check, "requiredForCompletion": True}
    return {"experiment": {"templates": [{"name": "trial", "specRef": "canary"}], "analyses": [analysis]}}


def _canary(*steps, **fields):
    """A number is a weight."""
    return {"canary": {"steps": [{"setWeight": step} if isinstance(step, int) else step for step in steps], **fields}}


def _blue_green(before, after):
    """Its steps are the start of the pods, and the two analyses."""
    return {"blueGreen": {"prePromotionAnalysis": _analysis(before), "postPromotionAnalysis": _analysis(after)}}


def _dynamic_scale(name, end, *steps):
    """Stable shrinks with its weight. Its pods start so slowly that a lack of them lasts."""
    return Plan(name, end, len(steps), _canary(*steps, dynamicStableScale=True), replicas=6, pod_start_seconds=5)


def _without_router(name, replicas, weight, lost_share, **fields):
    strategy = _canary(weight, _MANUAL_PAUSE, **fields)
    return Plan(name, End.ABORTED, 2, strategy, replicas=replicas, pod_start_seconds=10, lost_share=lost_share)


def _flagger(metric=PASSING, gates=None, **analysis):
    """Its first step is at 0%. ``gates`` are the team's checks by the type of their webhook."""
    return {"metric": metric, "gates": gates or {}, "analysis": analysis or {"stepWeights": [20, 50]}}


_PAUSE, _LONG_PAUSE, _MANUAL_PAUSE = {"pause": {"duration": 4}}, {"pause": {"duration": 12}}, {"pause": {}}
_ONE_POD = {"setCanaryScale": {"replicas": 1}}
_HEADER = {"setHeaderRoute": {"name": "staff", "match": [{"headerName": "staff", "headerValue": {"exact": "yes"}}]}}
_MIRROR = {"setMirrorRoute": {"name": "shadow", "percentage": 40, "match": [{"method": {"exact": "GET"}}]}}
_PASSING_STEP = {"analysis": _analysis(PASSING)}
_STAFF = [{"headers": {"staff": {"exact": "yes"}}}]
_END_BY_CHECK = {PASSING: End.PROMOTED, FAILING: End.ABORTED, INCONCLUSIVE: End.WAITING}


def _plans_with_check(check, end):
    step_analysis = {"analysis": _analysis(check)}
    passes = check == PASSING
    yield Plan(f"argo-step-{check}", end, 5 if passes else 3, _canary(20, _PAUSE, step_analysis, 50, _PAUSE))
    yield Plan(f"argo-no-pause-{check}", end, 3 if passes else 2, _canary(20, step_analysis, 50))
    yield Plan(f"argo-background-{check}", end, 2, _canary(20, _LONG_PAUSE, analysis=_background(check)))
    if check != INCONCLUSIVE:  # Argo Rollouts repeats such an experiment by itself, and does not wait
        yield Plan(f"argo-experiment-{check}", end, 4 if passes else 3, _canary(20, _PAUSE, _experiment(check), 50))
    yield Plan(f"argo-blue-green-after-{check}", end, 3, _blue_green(PASSING, check))
    if not passes:
        yield Plan(f"argo-blue-green-before-{check}", end, 2, _blue_green(check, PASSING))
        late = _background(check, startingStep=2)
        yield Plan(f"argo-late-background-{check}", end, 4, _canary(20, _PAUSE, 50, _LONG_PAUSE, analysis=late))


PLANS = (
    *(plan for check, end in _END_BY_CHECK.items() for plan in _plans_with_check(check, end)),
    Plan("argo-manual-step", End.WAITING, 4, _canary(20, _PAUSE, 50, _MANUAL_PAUSE, 80)),
    Plan("argo-paused-by-person", End.WAITING, 2, _canary(20, _LONG_PAUSE, 50), person_pauses_at=1),
    Plan("argo-header", End.PROMOTED, 5, _canary(_ONE_POD, _HEADER, _PAUSE, 20, _LONG_PAUSE)),
    Plan("argo-header-analysis", End.PROMOTED, 5, _canary(_ONE_POD, _HEADER, _PASSING_STEP, 20, _LONG_PAUSE)),
    Plan("argo-falling-weight", End.WAITING, 4, _canary(50, _PAUSE, 20, _MANUAL_PAUSE, 80)),
    Plan("argo-mirror", End.PROMOTED, 5, _canary(_ONE_POD, _MIRROR, _PAUSE, 20, _LONG_PAUSE)),
    _dynamic_scale("argo-dynamic-pause", End.PROMOTED, 10, _PAUSE, 80, _LONG_PAUSE),
    _dynamic_scale("argo-dynamic-passing", End.PROMOTED, 10, _PAUSE, 80, _PASSING_STEP),
    _dynamic_scale("argo-dynamic-failing", End.ABORTED, 10, _PAUSE, 80, {"analysis": _analysis(FAILING)}),
    Plan("flagger-metric-passing", End.PROMOTED, 3, _flagger()),
    Plan("flagger-metric-failing", End.ABORTED, 3, _flagger(FAILING)),
    Plan("flagger-promotion-gate", End.WAITING, 3, _flagger(gates={"confirm-promotion": CLOSED_GATE})),
    Plan("flagger-traffic-gate", End.WAITING, 2, _flagger(gates={"confirm-traffic-increase": FIRST_STEP_GATE})),
    Plan("flagger-mirror", End.PROMOTED, 3, _flagger(stepWeights=[20], mirror=True, mirrorWeight=40)),
    Plan("flagger-ab-passing", End.PROMOTED, 3, _flagger(iterations=2, match=_STAFF)),
    Plan("flagger-ab-failing", End.ABORTED, 3, _flagger(FAILING, iterations=2, match=_STAFF)),
)
STRUCK_TO_ZERO = ("argo-manual-step", "argo-paused-by-person")
"""The Rollouts without checks and rules of their own, from their first pause on."""
TWINS = tuple(Twin(plan, kind, step) for plan in PLANS for kind in RESTRICTIONS for step in range(plan.steps))
REMOVALS = tuple(
    Twin(plan, "rollback", 1)
    for plan in (
        _without_router("argo-no-router-all-fail", 2, 50, 1.0),
        _without_router("argo-no-router-most-fail", 6, 50, 0.6),
        _without_router("argo-no-router-few-fail", 3, 34, 0.01),
        _without_router("argo-no-router-spare-pod", 4, 50, 0.01, maxUnavailable=0),
        _without_router("argo-no-router-small-stable", 10, 90, 0.6),
    )
)
