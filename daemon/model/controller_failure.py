"""Why a controller has stopped a release by itself."""

import enum
from typing import NamedTuple


class FailureKind(enum.StrEnum):
    """Why a controller has stopped a release: ``spec.failure.kind`` of a ``Rollback``."""

    DEADLINE = "Deadline"
    """The release has made no progress within the controller's deadline."""
    STABLE_NOT_READY = "StableNotReady"
    CHECK = "Check"
    MEASUREMENT = "Measurement"
    """A check had no result, so it says nothing about the version."""
    WEBHOOK = "Webhook"
    """A rollback webhook of the team has requested the stop."""
    ABORT = "Abort"
    """An abort without a reason, as people request it."""
    INVALID_SPEC = "InvalidSpec"
    """The controller refuses its object. That ends no release, so no record has this kind."""
    UNKNOWN = "Unknown"


class ControllerFailure(NamedTuple):
    kind: FailureKind
    check: str = ""
    """The name of the metric or webhook. Empty if it is unknown."""
    quote: str = ""
    """The controller's own words. Redact them before they are stored or shown."""
