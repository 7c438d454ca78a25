"""The command that makes Argo Rollouts write the weight 0 to a router that Pullback cannot write.

After an abort, Argo Rollouts writes no weight until stable has all its pods. ``replicaProgressThreshold`` lowers that
number. The field would also let the next release advance with a single pod, so the command puts the earlier value back.
"""

import json
import shlex

from daemon.model.canary import Canary

_WAIT_SECONDS = 30


def list_commands(canary: Canary) -> tuple[str, ...]:
    """Returns the command that makes Argo Rollouts write the weight 0 while stable lacks pods.

    The result is empty unless the canary has a weight, and stable has some but not all of its pods. It is also empty
    with ``dynamicStableScale``: stable then lacks pods by design, and the weight falls as they start.
    """
    traffic = canary.traffic
    stable = canary.own_stable_workload
    is_stoppable = canary.is_under_analysis or canary.abort_requested
    if traffic is None or stable is None or not is_stoppable or canary.dynamic_stable_scale:
        return ()
    has_weight = traffic.weight and traffic.is_routed and not traffic.switched_service
    if not (has_weight and 0 < stable.ready_replicas < stable.replicas):
        return ()

    name = shlex.quote(canary.ref.name)
    namespace = canary.ref.namespace

    def set_threshold(value: object) -> str:
        patch = {"spec": {"strategy": {"canary": {"replicaProgressThreshold": value}}}}
        document = shlex.quote(json.dumps(patch, separators=(",", ":")))
        return f"kubectl patch rollouts.argoproj.io {name} -n {namespace} --type merge -p {document}"

    condition = shlex.quote("jsonpath={.status.canary.weights.canary.weight}=0")
    wait = f"kubectl wait rollouts.argoproj.io/{name} -n {namespace} --for={condition} --timeout={_WAIT_SECONDS}s"
    # One line, because a message can leave commands out, and the last part must not be lost.
    lower = set_threshold({"type": "Pods", "value": 1})
    return (f"{lower} && {wait}; {set_threshold(dict(traffic.progress_threshold) or None)}",)
