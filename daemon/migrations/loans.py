"""Reads the marks of format 14 and before, in which each loan had an annotation and a form of its own.

They name neither their object nor the field's managers. The next write of a loan replaces its earlier mark.
"""

import json
from collections.abc import Callable, Mapping, Sized
from typing import Any

from daemon.model import loans
from daemon.model.loans import Loan, Mark
from daemon.util.parsing import formats, json_reader
from daemon.util.parsing.json_types import Json
from daemon.util.parsing.lenient import at, mapping, text

_SUSPENSION = "pullback.dev/suspension"
_SKIPPED = "pullback.dev/analysis-skipped"
_GITOPS = ("pullback.dev/suspended", "pullback.dev/stopped")
_AUTOSCALER = ("pullback.dev/paused-autoscaler", "pullback.dev/paused-scaler")
_KEYS: Mapping[Loan, tuple[str, ...]] = {
    loans.SUSPEND: (_SUSPENSION,),
    loans.READY_THRESHOLD: (_SUSPENSION,),
    loans.SKIP_ANALYSIS: (_SKIPPED,),
    loans.RESUME: (_SKIPPED,),
    loans.INTERVAL: (_SKIPPED,),
    loans.FLUX_SUSPEND: _GITOPS,
    loans.SELF_HEAL: _GITOPS,
    loans.DEADLINE: ("pullback.dev/saved-progress-deadline", "pullback.dev/deadline-lent"),
    loans.SCALE_UP: _AUTOSCALER,
    loans.PAUSED_REPLICAS: _AUTOSCALER,
    loans.SELECTOR: ("pullback.dev/original-selector", "pullback.dev/diverted-from"),
}
_STILL_USED = (_SUSPENSION, _SKIPPED, *_GITOPS)
"""The annotations that stay when their mark is removed, because they also say why the field is borrowed. They lose only
their originals."""
_MAX_DEADLINE_DIGITS = 9


def list_keys(loan: Loan) -> tuple[str, ...]:
    return _KEYS.get(loan, ())


def read_mark(document: Json, loan: Loan, list_other_owners: Callable[[], Sized]) -> Mark | None:
    present = at(document, *loan.path)
    if loan is loans.PAUSE:
        # Pullback gave up the field, and nobody else leaves a pause without a manager.
        metadata = mapping(document.get("metadata"))
        is_known = metadata.get("managedFields") or at(metadata, "annotations", "pullback.dev/held-at")
        return Mark(None, value=True, was_stated=True) if present and is_known and not list_other_owners() else None
    if loan is loans.INTERVAL and (present == "60001ms" or text(present).endswith(("m1ms", "s1ms"))):
        return Mark(None if present == "60001ms" else present.removesuffix("1ms"), present)
    stored = next(iter(_find_stored(document, loan).values()), None)
    if stored is None or not (originals := _read_originals(loan, stored)):
        return None
    original = originals[0] if isinstance(originals[0], loan.value_type) else None
    value = {loans.SELECTOR: present, loans.INTERVAL: "10s"}.get(loan, loan.value)
    # Only a suspension could be taken over by a manifest.
    return Mark(original, value, was_stated=loan is not loans.SUSPEND)


def _read_originals(loan: Loan, stored: str) -> list[Any]:
    """A list with the original value that an annotation has stored. Empty if the annotation is not about this loan."""
    field = loan.path[-1]
    fields = mapping(_decode(stored))
    match loan:
        case loans.SUSPEND | loans.READY_THRESHOLD if fields.get("field") == field and "original" in fields:
            return [fields["original"]]
        case loans.SKIP_ANALYSIS if not fields:
            return [None]
        case loans.SKIP_ANALYSIS | loans.RESUME | loans.INTERVAL if field in mapping(fields.get("originals")):
            return [fields["originals"][field]]
        case loans.FLUX_SUSPEND | loans.SELF_HEAL if fields.keys() & {"original", "was"}:
            return [loan is loans.SELF_HEAL or fields.get("original", fields.get("was"))]
        case loans.DEADLINE if formats.is_digits(stored) and len(stored) <= _MAX_DEADLINE_DIGITS:
            return [int(stored)]
        case loans.DEADLINE | loans.PAUSED_REPLICAS:
            return [None]
        case loans.SCALE_UP:
            return [at(fields, "scaleUp", field)]
        case loans.SELECTOR:
            return [fields]
    return []


def plan_removal(document: Json, loan: Loan) -> dict[str, str | None]:
    """The changes of annotations that leave no earlier mark of this loan."""
    removal: dict[str, str | None] = {}
    for key, stored in _find_stored(document, loan).items():
        if key not in _STILL_USED:
            removal[key] = None
        elif _read_originals(loan, stored):
            fields = {name: one for name, one in mapping(_decode(stored)).items() if name not in {"original", "was"}}
            if key == _SKIPPED:
                originals = mapping(fields.get("originals")).items()
                fields["originals"] = {name: value for name, value in originals if name != loan.path[-1]}
            removal[key] = json.dumps(fields)
    return removal


def _find_stored(document: Json, loan: Loan) -> dict[str, str]:
    annotations = mapping(at(document, "metadata", "annotations"))
    return {key: text(annotations[key]) for key in list_keys(loan) if key in annotations}


def _decode(stored: str) -> Any:
    try:
        return json_reader.loads(stored)
    except RecursionError, ValueError:
        return None
