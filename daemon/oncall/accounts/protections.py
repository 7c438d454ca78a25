"""What people read when a deployment or a tool has taken a protection away."""

from daemon.model import protection
from daemon.model.account import Account, Advice
from daemon.model.canary import Canary


def describe_removed_webhooks(canary: Canary) -> Account:
    return Account(
        f"{canary.ref} needs a commit to stay protected",
        "An alert or harm still rolls a version back, but nothing can hold a release, and no gate applies.",
        f"{protection.describe_removal(canary)}.",
        (Advice("Commit the webhooks that this command prints.", protection.print_command(canary)),),
    )


def describe_ended(canary: Canary, options: str) -> Account:
    """The account of a canary that has lost its protection.

    ``options`` are those of ``pullback protect`` that restore the protection as it was.
    """
    pause = "" if canary.is_paused else " It has no pause and no freeze now."
    return Account(
        f"{canary.ref} is no longer protected",
        f"A harmful version can now reach all its users.{pause}",
        f"Its {canary.object_kind.kind} has lost what `pullback protect` has added, as after `kubectl replace`, a "
        "manifest without Pullback's annotation, or the uninstall Job of the chart.",
        (Advice("If you did not intend that, protect it again.", f"pullback protect {canary.ref} {options}".strip()),),
    )
