"""What the planner decides about one route object, for the route kind that writes it."""

import dataclasses
from collections.abc import Iterable, Sequence

from daemon.model.route import Backend, OriginalValue, Route, Rule, WeightChange
from daemon.model.weights import AllZero

BACKEND = "backend"
"""The ``OriginalValue.field`` of a replaced backend."""
BACKENDS = "backends"
"""Key of ``OriginalValue.replaced_with``: how many backends the rule had, if it had several."""


@dataclasses.dataclass(frozen=True, slots=True)
class Guard:
    """Makes a write fail if this backend, and optionally its weight, has changed since the object was read."""

    rule: int
    backend: int
    weight: bool = False


@dataclasses.dataclass(frozen=True, slots=True)
class SetWeight:
    """Writes the weight of a backend that is not the only one of its rule.

    As in all edits, ``rule`` and ``backend`` are indexes in ``Route.rules`` and ``Rule.backends``.
    """

    rule: int
    backend: int
    weight: int


@dataclasses.dataclass(frozen=True, slots=True)
class ReplaceBackend:
    """Sends the requests of one entry to another backend."""

    rule: int
    backend: int
    replacement: Backend
    port: int | None = None
    """The port of the replacement, if it is known to be another one."""


@dataclasses.dataclass(frozen=True, slots=True)
class RemoveMirror:
    """Removes a mirror from a rule. ``mirror`` is an index in ``Rule.mirrors``."""

    rule: int
    mirror: int


@dataclasses.dataclass(frozen=True, slots=True)
class CloseRule:
    """Lets the route kind end a rule that is ``ClosedBy.KIND``."""

    rule: int


@dataclasses.dataclass(frozen=True, slots=True)
class RestoreBackend:
    """Restores the original backend of one entry."""

    rule: int
    backend: int
    original: OriginalValue


@dataclasses.dataclass(frozen=True, slots=True)
class RestoreField:
    """Restores a mirror or a closed rule. ``rule`` is ``None`` if the object has no such rule now."""

    rule: int | None
    original: OriginalValue


type Edit = SetWeight | ReplaceBackend | RemoveMirror | CloseRule | RestoreBackend | RestoreField


@dataclasses.dataclass(frozen=True, slots=True)
class RoutePlan:
    """What changes in one route object. The route kind turns it into a JSON Patch."""

    guards: tuple[Guard, ...] = ()
    edits: tuple[Edit, ...] = ()
    """The edits, in an order in which a route kind can apply them one by one, also if mirrors and backends are in the
    same list. No edit moves an entry that a later edit changes: first come backends and weights, then removed mirrors
    from last to first, then restored mirrors from first to last."""
    changes: tuple[WeightChange, ...] = ()


_EDIT_ORDER = (ReplaceBackend, RestoreBackend, SetWeight, CloseRule, RemoveMirror, RestoreField)


def build_plan(
    route: Route, guards: Sequence[Guard], edits: Sequence[Edit], changes: Iterable[WeightChange] = ()
) -> RoutePlan:
    """The plan with these edits in the order that ``RoutePlan.edits`` describes."""
    more_guards, more_edits = _keep_equal_parts(route, edits)
    ordered = sorted((*edits, *more_edits), key=_edit_position)
    return RoutePlan((*guards, *more_guards), tuple(ordered), tuple(changes))


def _edit_position(edit: Edit) -> tuple[int, int]:
    match edit:
        case RemoveMirror(_, mirror):
            place = -mirror
        case RestoreField(_, original):
            place = original.index
        case _:
            place = 0
    return _EDIT_ORDER.index(type(edit)), place


def _keep_equal_parts(route: Route, edits: Iterable[Edit]) -> tuple[list[Guard], list[SetWeight]]:
    """Returns the guards and edits that keep the parts of the other backends in a rule whose weights are all 0.

    Each backend of such a rule gets the same part until the first weight is written. So the weights of the others are
    written too.
    """
    written: dict[int, set[int]] = {}
    for edit in edits:
        if isinstance(edit, SetWeight) and _has_equal_parts(route.rules[edit.rule]):
            written.setdefault(edit.rule, set()).add(edit.backend)
    others = [
        SetWeight(rule, place, weight)
        for rule, places in written.items()
        for place, weight in enumerate(route.rules[rule].weights)
        if place not in places and weight is not None
    ]
    return [Guard(one.rule, one.backend, weight=True) for one in others], others


def _has_equal_parts(rule: Rule) -> bool:
    is_possible = rule.weight_semantics.all_zero is AllZero.EQUAL_PARTS
    return is_possible and not any(entry.stated_weight for entry in rule.backends)
