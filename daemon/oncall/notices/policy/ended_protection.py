"""Decides from a canary's object whether it still has the protection that a team has given to it (invariant 29)."""

import re

from daemon.model.canary import Canary
from daemon.model.gate import WebhookType
from daemon.model.resources import FLAGGER_CANARY

_DEFAULT_INSTALLATION = "pullback/pullback"
_OPTION = re.compile(r"--gates\b|--installation=[a-z0-9.-]{1,63}/[a-z0-9.-]{1,253}")


def is_kept(canary: Canary, *, settings_act: bool) -> bool:
    """Whether the canary has its protection. ``settings_act`` says that the detection acts on it without an
    annotation."""
    # Webhooks that a deployment has removed return from their copy.
    has_webhooks = bool(canary.own_webhooks) or canary.webhook_copy is not None
    return (canary.detection_acts or settings_act) and (has_webhooks or canary.object_kind != FLAGGER_CANARY)


def plan_entry(canary: Canary) -> str | None:
    """The options of ``pullback protect`` that give a protected canary its present protection.

    None if only the settings give it, because then no deployment can take it away.
    """
    if not canary.detection_acts and canary.webhook_copy is None:
        return None
    webhooks = canary.webhook_copy.webhooks if canary.webhook_copy is not None else canary.own_webhooks
    options = {
        "--gates": any(webhook.get("type") == WebhookType.CONFIRM_ROLLOUT for webhook in webhooks),
        f"--installation={canary.installation}": canary.installation not in {"", _DEFAULT_INSTALLATION},
    }
    return read_options(" ".join(option for option, applies in options.items() if applies))


def read_options(stored: str) -> str:
    """Picks the known options of ``pullback protect`` from a stored text.

    Everybody in the namespace can change that text, and people paste it into a shell.
    """
    return " ".join(_OPTION.findall(stored)[:2])
