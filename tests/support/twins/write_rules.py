"""What a write of Pullback must not do (invariant 20). It reads only objects, and uses no code of the daemon.

``before`` and ``after`` are the object around the write. ``owned`` is its last state in the recording, which only the
controller and people have written.
"""

import math

from tests.support.traffic.canary_shares import shares_by_rule

_STEP_PAUSE = "CanaryPauseStep"
_PROMOTION_PHASES = {"Promoting", "Finalising"}


def find_violations(before, after, owned):
    check = {"Rollout": _check_rollout, "Canary": _check_canary, "VirtualService": _check_route}.get(owned["kind"])
    return list(check(before, after, owned)) if check else []


def _check_route(_before, after, owned):
    given = shares_by_rule(owned)
    for rule, share in shares_by_rule(after).items():
        if share > given.get(rule, 0):
            yield f"gives the rule {rule!r} {share}%, but its owner gave it {given.get(rule, 0)}%"


def _check_canary(before, after, _owned):
    if after["status"]["failedChecks"] < before["status"]["failedChecks"]:
        yield "forgets a failed check of Flagger"
    if _without_suspension(after["spec"]) != _without_suspension(before["spec"]):
        yield "changes the spec of the Canary"
    if after["spec"] != before["spec"] and before["status"]["phase"] in _PROMOTION_PHASES and _is_suspended(after):
        yield "suspends a promotion"


def _without_suspension(spec):
    analysis = {key: value for key, value in spec["analysis"].items() if key != "canaryReadyThreshold"}
    return {key: value for key, value in spec.items() if key != "suspend"} | {"analysis": analysis}


def _is_suspended(canary):
    """Flagger waits for ever if more than all pods must be ready."""
    return canary["spec"].get("suspend") or canary["spec"]["analysis"].get("canaryReadyThreshold", 100) > 100


def _check_rollout(before, after, owned):
    old, new = before["status"], after["status"]
    if old.get("abort") and not new.get("abort"):
        yield "ends an abort"
    if new.get("abort"):
        return
    if new.get("promoteFull"):
        yield "skips the remaining steps"
    if owned["spec"].get("paused") and not after["spec"].get("paused"):
        yield "ends the pause of a person"
    for reason in _pause_reasons(old) - _pause_reasons(new) - {_STEP_PAUSE}:
        yield f"removes the pause condition {reason}"
    if after["spec"].get("minReadySeconds") != owned["spec"].get("minReadySeconds"):
        yield from _check_ready_delay(after["spec"])
    if "canary" in owned["spec"]["strategy"]:
        yield from _check_steps(old, new, owned)


def _check_ready_delay(spec):
    """It takes the canary to 0%."""
    strategy = spec["strategy"].get("canary", {})
    if spec["minReadySeconds"] >= spec.get("progressDeadlineSeconds", 600):
        yield "makes the Rollout invalid with minReadySeconds"
    if "trafficRouting" not in strategy or strategy.get("dynamicStableScale"):
        yield "sets minReadySeconds, although stable lacks the pods for all requests"
    kinds = {kind for step in strategy.get("steps", ()) for kind in step}
    if "analysis" in strategy or not kinds.isdisjoint({"analysis", "experiment", "setHeaderRoute", "setMirrorRoute"}):
        yield "takes the requests that a check or a rule of the team needs"


def _check_steps(old, new, owned):
    strategy, reached = owned["spec"]["strategy"]["canary"], owned["status"]["currentStepIndex"]
    old_index, new_index = old["currentStepIndex"], new["currentStepIndex"]
    if new_index > reached:
        yield f"moves on to step {new_index}"
    if _has_open_check(old):
        if new_index != old_index:
            yield f"leaves the check of step {old_index}"
        elif _pause_reasons(new) - _pause_reasons(old):
            yield "adds a pause condition, so Argo Rollouts ignores the result of the step's check"
    if strategy.get("dynamicStableScale") and new_index < old_index:
        yield from _check_pods(old, strategy["steps"][: new_index + 1], owned["spec"]["replicas"])
    starting_step = strategy.get("analysis", {}).get("startingStep", 0)
    if old.get("canary", {}).get("currentBackgroundAnalysisRunStatus") and new_index < starting_step <= old_index:
        yield "returns to a step before the background analysis, which ends it"
    awaits_person = strategy["steps"][reached : reached + 1] == [{"pause": {}}] and new_index == reached
    if awaits_person and _STEP_PAUSE in _pause_reasons(old) - _pause_reasons(new):
        yield "ends a pause step that waits for a person"


def _check_pods(status, steps, replicas):
    """Stable has shrunk with its weight, and the Rollout returns to the last of ``steps``."""
    *_, weight = (0, *(step["setWeight"] for step in steps if "setWeight" in step))
    stable_pods = math.ceil(replicas * status["canary"]["weights"]["stable"]["weight"] / 100)
    if stable_pods < replicas * (100 - weight) // 100:
        yield f"returns to {weight}%, although stable has only {stable_pods} of {replicas} pods"


def _pause_reasons(status):
    return {condition["reason"] for condition in status.get("pauseConditions") or ()}


def _has_open_check(status):
    canary = status.get("canary", {})
    run = canary.get("currentStepAnalysisRunStatus")
    return bool(canary.get("currentExperiment")) or (bool(run) and run["status"] != "Successful")
