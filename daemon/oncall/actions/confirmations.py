"""A confirmation is for the version that the person has seen: in a dialog, in a prompt, or as ``--revision``.

It is refused once another version is deployed, also before the controller has noticed that one. A refusal of a
rollback, a pause or a revert can leave users harmed. So it offers the command that protects them now.
"""

import dataclasses
import shlex
from typing import NamedTuple

from daemon.cluster.correlation import versions
from daemon.kubernetes.flagger import tracked_configs
from daemon.model.account import Advice
from daemon.model.canary import CanaryPhase
from daemon.model.revision import CanaryRevision, RevisionPhase
from daemon.oncall.status.policy import deployed_version
from daemon.oncall.status.query_service import CanaryStatus
from daemon.revert.protocols import RevertClient
from daemon.rollback.policy import messages
from daemon.util import errors
from daemon.util.parsing import text


class Intent(NamedTuple):
    """What a person has confirmed. ``action`` is the name of its command, and ``target`` is the target of a revert."""

    action: str = ""
    reason: str = ""
    target: str = ""


OTHER_ACTION = Intent()
"""An action whose refusal harms nobody. The person must look at the new version first."""


class Offer(NamedTuple):
    """What a person can do instead of a refused action. ``release`` and ``version`` name the deployed version."""

    intent: Intent
    advice: Advice
    release: str
    version: str


class RefusalError(errors.PullbackError):
    """Pullback has refused a confirmed action, and has changed nothing. ``problem`` says why."""

    def __init__(self, problem: str, offer: Offer) -> None:
        super().__init__(f"{problem}\n  {offer.advice.lead_in} {offer.advice.command}")
        self.problem = problem
        self.offer = offer


def require_seen(status: CanaryStatus, seen: str | None, intent: Intent = OTHER_ACTION) -> None:
    """Raises RefusalError if another version has replaced ``seen``, a value of ``--revision``. None means any."""
    if not deployed_version.is_deployed(seen, status.canary, status.deployed):
        raise refuse(status, f"revision {seen} is not the current one, so nothing is changed", intent, seen)


def refuse(status: CanaryStatus, problem: str, intent: Intent = OTHER_ACTION, seen: str | None = None) -> RefusalError:
    """Builds the refusal of a confirmation that another version has outlasted. The refusal names that version."""
    return RefusalError(f"{status.canary.ref}: {problem}; {describe_deployed(status)}", _offer(status, intent, seen))


def describe_deployed(status: CanaryStatus) -> str:
    """Says which version is deployed, such as ``the canary has version v4 (revision 5f6d) now``."""
    canary = status.canary
    deployed = status.deployed
    if not deployed.is_unnamed:
        idle = "" if canary.is_releasing else ", and no revision is under analysis"
        return f"the canary has {versions.describe_revision(deployed.name, canary.release)} now{idle}"
    version = f"version {deployed.name}" if deployed.name else "another pod template"
    return f"the canary has {version} now, whose analysis {canary.controller} has not begun"


def refuse_rollback_of_stable(status: CanaryStatus, reason: str) -> RefusalError:
    """Builds the refusal to roll back a version whose promotion has begun, so that stable runs it too."""
    version = status.version_name or f"revision {status.canary.revision}"
    state = "is promoted" if status.canary.phase is CanaryPhase.SUCCEEDED else "has begun to replace stable"
    problem = f"{status.canary.ref}: {version} {state}, so a rollback cannot take it from its users"
    return RefusalError(problem, _offer_revert(status, Intent("revert", reason)))


async def add_live_config(status: CanaryStatus, reverts: RevertClient) -> CanaryStatus:
    """The status with the release that Flagger will find in the ConfigMaps at its next interval.

    A ConfigMap that the caller may not read counts as unchanged. So does a Secret, because Pullback reads none. Any
    other failed read raises ExternalError, because it does not show that the version is the same (invariant 8).
    """
    canary = status.canary
    prefix = tracked_configs.CONFIG_MAP_PREFIX
    digests = dict(canary.tracked_digests)
    names = [name.removeprefix(prefix) for name in digests if name.startswith(prefix)]
    if not names:
        return status

    for name, live in (await reverts.read_config_maps(canary, names, is_strict=True)).items():
        if live.document:
            digests[prefix + name] = tracked_configs.digest_data(live.document.get("data"))
    config_hash = tracked_configs.hash_configs(digests)
    if config_hash == canary.config_hash:
        return status

    changed = [name for name, digest in canary.tracked_digests if digests[name] != digest]
    name = f"{status.deployed.name} with new data in {', '.join(changed)}".strip()
    return dataclasses.replace(
        status,
        canary=dataclasses.replace(canary, config_hash=config_hash),
        deployed=dataclasses.replace(status.deployed, name=name, is_unnamed=True),
    )


# -- offers


def _offer(status: CanaryStatus, intent: Intent, seen: str | None) -> Offer:
    if intent.action == "revert" or (intent.action == "rollback" and _is_in_stable(status, seen)):
        return _offer_revert(status, intent._replace(action="revert"))
    if intent.action == "rollback" and (status.weight != 0 or status.canary.is_under_analysis):
        share = "can still get requests" if not status.weight else f"still gets {status.weight:g}% of the requests"
        pods = ", also in pods of the earlier version" if status.deployed.has_earlier_pods else ""
        intent = intent._replace(reason=intent.reason or "harms-users")
        return _build_offer(status, intent, f"The canary {share}{pods}. To set it to 0%")
    # A paused Flagger can leave new data in a ConfigMap unnoticed, so only the offer has the name that resumes it.
    if intent.action in {"pause", "resume"}:
        return _build_offer(status, intent, f"To {intent.action} that version")
    advice = Advice("To see that version", messages.pullback_command("status", status.canary.ref))
    return Offer(Intent("status"), advice, status.deployed_release, status.deployed.name)


def _offer_revert(status: CanaryStatus, intent: Intent) -> Offer:
    """Offers a revert, with its target. During a later release, a revert without one would only roll that release
    back."""
    canary = status.canary
    has_later_release = (canary.is_under_analysis or status.deployed.is_unnamed) and not canary.has_begun_promotion
    target = intent.target or (_name_earlier_stable(status) if has_later_release else status.last_good)
    purpose = f"To bring {target or 'the last good version'} back"
    if has_later_release and not target:
        purpose = "To stop that version, or with --to VERSION to replace stable too"
    return _build_offer(status, intent._replace(target=target), purpose)


def _name_earlier_stable(status: CanaryStatus) -> str:
    """The version before the one that serves. Empty if it is unknown, or if people have undone it."""
    log = status.canary.configuration
    if log.serving is not None:
        return messages.name_target(status.canary, next(iter(log.lineage.way_back), None))
    match _list_promoted(status):
        case [serving, earlier, *_] if not (serving.milestones.is_undo or serving.images == earlier.images):
            return ",".join(earlier.images)
    return ""


def _list_promoted(status: CanaryStatus) -> list[CanaryRevision]:
    """The records of the promoted revisions, the newest first."""
    promoted = (record for record in status.revisions if record.phase is RevisionPhase.PROMOTED)
    return sorted(promoted, key=lambda record: record.began_at, reverse=True)


def _is_in_stable(status: CanaryStatus, seen: str | None) -> bool:
    """Whether the stable pods run the seen version, or are getting the one after it."""
    if status.canary.has_begun_promotion or status.canary.phase is CanaryPhase.SUCCEEDED:
        return True
    return any(record.revision == deployed_version.read_revision(seen or "") for record in _list_promoted(status)[:1])


def _build_offer(status: CanaryStatus, intent: Intent, purpose: str) -> Offer:
    options = [f"--to={intent.target}"] if intent.target else []
    options += list_reason_arguments(intent.reason)
    options += ["--revision", status.deployed_release]
    command = messages.pullback_command(intent.action, status.canary.ref, shlex.join(options))
    return Offer(intent, Advice(purpose, command), status.deployed_release, status.deployed.name)


def list_reason_arguments(reason: str) -> list[str]:
    """The arguments that give a command this reason. Empty without one."""
    line = text.to_single_line(reason)
    if not line:
        return []
    # After a space, a text that begins with a dash would be taken for an option.
    return [f"--reason={line}"] if line.startswith("-") else ["--reason", line]
