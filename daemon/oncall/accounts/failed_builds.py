"""What to say if the build that has failed can still reach users: by its tag, or by the pods of a ``workloadRef``."""

import dataclasses
import shlex

from daemon.model.account import Account, Advice
from daemon.model.canary import Canary


def explain_referenced_pods(canary: Canary) -> tuple[str, Advice]:
    why = (
        f"Deployment {canary.workload}, which the workloadRef names, runs {canary.referenced_pods} pods of its own. "
        "A Service selects them, so users still get its version."
    )
    scale = shlex.join(["kubectl", "scale", "deployment", canary.workload, "-n", canary.workload_namespace])
    return why, Advice("Set the replicas of that Deployment to 0, also in Git.", f"{scale} --replicas=0")


def explain_shared_image(canary: Canary) -> tuple[str, Advice]:
    why = f"Both versions have the same image, {canary.shared_image}, so each new stable pod can pull a failed build."
    step = "Deploy the last good build by its digest, and from now on use a digest or one tag for each build."
    return why, Advice(step)


def list_causes(canary: Canary) -> list[tuple[str, Advice]]:
    explanations = (canary.referenced_pods, explain_referenced_pods), (canary.shared_image, explain_shared_image)
    return [explain(canary) for applies, explain in explanations if applies]


def add_to_rollback(account: Account, canary: Canary) -> Account:
    for why, step in reversed(list_causes(canary)):
        account = dataclasses.replace(
            account, why=f"{why} {account.why}", advice=(step, *account.advice), is_warning=True
        )
    return account
