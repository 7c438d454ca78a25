"""Decides what an outage means for a release (invariants 21 and 22). The first row of ``ROWS`` that fits applies.

After a migration or during an incident, the canary is the way out. So only evidence against it takes its traffic. An
outage that no row ends in time pages a person (``Outage.needs_person``). "Outages" in ``thresholds.md`` has the rows.
"""

import enum
from collections.abc import Callable
from typing import NamedTuple

from daemon.model.release_memory import OUTAGE_SECONDS

LONGEST_HOLD_SECONDS = 300.0
"""The longest hold for an outage of few requests, as for every other suspicion."""
_STALL_SECONDS = 2.0
"""Harm by the canary alone gets a strike after this time. As in the comparison of the versions, a strike follows the
first clear harm."""
_BLIP_SECONDS = 10.0
"""A pod that stalls or goes away harms users for no longer than this."""


class Effect(enum.Enum):
    HOLD = enum.auto()
    STRIKE = enum.auto()
    ROLLBACK = enum.auto()
    PAGE = enum.auto()
    """A person gets a page, and the release continues."""
    TOLERATE = enum.auto()
    """The release continues, and the harmed requests are still counted."""
    ACCEPT = enum.auto()
    """The release continues, and the present state is its new baseline."""


class Case(NamedTuple):
    """What is known of one outage. It has harmed users for ``seconds``."""

    seconds: float
    is_real: bool = False
    """Whether the outage has harmed many more requests than usual."""
    is_fix: bool = False
    is_overruled: bool = False
    """Whether a person has ended the hold or the strike for the outage."""
    can_stable_serve: bool = True
    can_strike: bool = False
    """Whether the canary can return from 0%, and a strike can still show something."""
    is_canary_well: bool = False
    seems_canary_well: bool = False
    """Whether the canary is well by the few requests that it has had."""
    is_against_canary: bool = False
    """Whether the canary's own requests are harmed too, and no peak explains that."""
    is_prompted: bool = False
    """Whether the evidence is against the canary, the outage began with a higher weight, and no source tells the
    versions apart."""
    can_be_warm_up: bool = False
    """Whether the harm is slowness, and no source tells the versions apart. A cache does not fill at 0%."""
    has_come_back: bool = False
    """Whether an earlier strike has ended the same harm."""
    is_explained: bool = False
    """Whether no source tells the versions apart, and the harm fits the canary alone."""
    is_lasting: bool = False
    """Whether the outage has lasted for longer than the trouble of a healthy canary does."""
    has_one_counter: bool = False
    """Whether both versions get requests, and no source tells them apart. No hold can then bring evidence."""


class Row(NamedTuple):
    situation: str
    fits: Callable[[Case], bool]
    seconds: float
    effect: Effect


def _needs_strike(case: Case) -> bool:
    return case.is_prompted and not case.can_be_warm_up


def _is_canary_alone(case: Case) -> bool:
    return case.is_explained and (case.is_lasting or not case.can_be_warm_up)


def _must_end_without_strike(case: Case) -> bool:
    return case.is_explained and case.is_lasting and not case.can_strike


ROWS = (
    Row("fix", lambda case: case.is_fix, 0.0, Effect.TOLERATE),
    Row("resumed", lambda case: case.is_overruled, 0.0, Effect.ACCEPT),
    Row("only stable", lambda case: case.is_canary_well, _BLIP_SECONDS, Effect.PAGE),
    # A hold delays the only version that works, so at the bound less evidence is enough.
    Row("probably only stable", lambda case: case.seems_canary_well, OUTAGE_SECONDS, Effect.PAGE),
    Row("stable cannot serve", lambda case: not case.can_stable_serve, 0.0, Effect.HOLD),
    Row("bound", lambda case: case.is_real and case.is_against_canary, OUTAGE_SECONDS, Effect.ROLLBACK),
    # Behind one counter, the next four rows stand in for the comparison of the versions.
    Row("back at once", lambda case: case.has_come_back and case.is_prompted, _BLIP_SECONDS, Effect.ROLLBACK),
    Row("canary alone", lambda case: case.can_strike and _is_canary_alone(case), _STALL_SECONDS, Effect.STRIKE),
    Row("follows a weight", lambda case: case.can_strike and _needs_strike(case), _BLIP_SECONDS, Effect.STRIKE),
    Row("canary alone, without 0%", _must_end_without_strike, 0.0, Effect.ROLLBACK),
    Row("cannot tell", lambda case: case.has_one_counter and case.is_real, OUTAGE_SECONDS, Effect.TOLERATE),
    Row("few requests", lambda case: not case.is_real, LONGEST_HOLD_SECONDS, Effect.TOLERATE),
    Row("any other", lambda _: True, 0.0, Effect.HOLD),
)


def decide(case: Case) -> Row:
    return next(row for row in ROWS if case.seconds >= row.seconds and row.fits(case))
