"""Decides when Pullback's webhooks return to a ``Canary`` (invariant 29).

A protected ``Canary`` gets a copy of them. If a deployment removes them, they return from that copy.
The protection ends with ``unprotect``, which removes the copy, or with the annotation ``pullback.dev/detection``.
Pullback does not take turns with a tool that corrects drift. It tells people once, and tries again at each release.
"""

import dataclasses
import enum
from typing import NamedTuple

from daemon.model.canary import Canary
from daemon.model.webhook_copy import WebhookCopy, select_usable

_RESTORATIONS_UNDER_GITOPS = 1
"""How often the webhooks return in one release if a GitOps tool manages the ``Canary``."""
_RESTORATIONS = 10
"""How often the webhooks return in one release without a GitOps tool. A pipeline can run several times, but any client
can also be a controller that corrects drift."""


class Step(enum.Enum):
    STORE = enum.auto()
    RESTORE = enum.auto()
    REPORT = enum.auto()
    END = enum.auto()


class Upkeep(NamedTuple):
    step: Step
    copy: WebhookCopy
    """What the annotation has after the step, unless the protection ends."""


def plan(canary: Canary, *, is_protected: bool) -> Upkeep | None:
    """The next step for the webhooks of a ``Canary``, or None if none is due. ``is_protected`` decides only about the
    first copy."""
    copy = canary.webhook_copy
    present = select_usable(canary.own_webhooks, canary.ref.namespace)
    if copy is None:
        return Upkeep(Step.STORE, WebhookCopy(present, canary.detection_acts)) if present and is_protected else None
    if copy.follows_annotation and not canary.detection_acts:
        return Upkeep(Step.END, copy)
    if not copy.find_lost(canary.own_webhooks):
        current = dataclasses.replace(copy, webhooks=present, follows_annotation=canary.detection_acts)
        return None if current == copy else Upkeep(Step.STORE, current)

    restorations = copy.restorations if copy.release == canary.release else 0
    if restorations < (_RESTORATIONS_UNDER_GITOPS if canary.gitops_tool else _RESTORATIONS):
        return Upkeep(Step.RESTORE, dataclasses.replace(copy, release=canary.release, restorations=restorations + 1))
    return None if copy.is_reported else Upkeep(Step.REPORT, dataclasses.replace(copy, is_reported=True))
