"""Reads from an object which of its fields Pullback has borrowed. ``daemon.model.loans`` has the rules."""

import json
from collections.abc import Iterator
from typing import TypedDict

from daemon.kubernetes import managed_fields
from daemon.migrations import loans as earlier
from daemon.model import loans
from daemon.model.loans import Loan, Mark
from daemon.model.resources import FIELD_MANAGER
from daemon.util.parsing import json_reader
from daemon.util.parsing.json_types import Json
from daemon.util.parsing.lenient import at, mapping, sequence


def name_object(document: Json) -> str:
    """The name by which a mark refers to its object.

    It has no uid, because an object that is created again from a copy still has Pullback's value.
    """
    return f"{at(document, 'metadata', 'namespace')}/{at(document, 'metadata', 'name')}"


def dump(document: Json, mark: Mark) -> str:
    fields = {"original": mark.original, "value": mark.value, "owners": mark.owners, "wasStated": mark.was_stated}
    return json.dumps({"object": name_object(document), **fields})


def read(document: Json, loan: Loan) -> Mark | None:
    """Reads the mark of a loan. Returns None if there is none, or if it names another object.

    An unreadable mark has no original, so its field is removed when the loan is given back.
    """
    stored = at(document, "metadata", "annotations", loan.annotation)
    if stored is None:
        return earlier.read_mark(document, loan, lambda: _list_other_owners(document, loan))
    try:
        fields = mapping(json_reader.loads(stored))
    except RecursionError, ValueError:
        fields = {}
    if fields.get("object", name_object(document)) != name_object(document):
        return None
    original = fields.get("original")
    return Mark(
        original=original if isinstance(original, loan.value_type) else None,
        value=fields.get("value", loan.value),
        owners=tuple(map(mapping, sequence(fields.get("owners")))),
        was_stated=fields.get("wasStated") is True,
    )


def find_in_force(document: Json, loan: Loan) -> Mark | None:
    """Returns the mark of a loan that is active: the field has Pullback's value, and the team has not taken it over."""
    mark = read(document, loan)
    if mark is None or not loan.is_own(at(document, *loan.path), mark):
        return None
    is_taken_over = is_owned_by_team(document, loan) or (is_stated(document, loan) and not mark.was_stated)
    return None if loan.is_switch and is_taken_over else mark


def is_owned_by_team(document: Json, loan: Loan) -> bool:
    """Whether another client has written the loan's field without the mark. A client that wrote both applied a copy."""
    keys = _list_mark_keys(loan)
    owners = _list_other_owners(document, loan)
    return any(not any(managed_fields.owns(owner, "metadata", "annotations", key) for key in keys) for owner in owners)


def is_stated(document: Json, loan: Loan) -> bool:
    """Whether the last client-side apply had Pullback's value, and was no copy with its mark."""
    manifest = managed_fields.read_last_applied(document)
    is_copy = not mapping(at(manifest, "metadata", "annotations")).keys().isdisjoint(_list_mark_keys(loan))
    return at(manifest, *loan.path) == loan.value and not is_copy


def _list_other_owners(document: Json, loan: Loan) -> list[Json]:
    owners = managed_fields.list_owning_entries(document, *loan.path)
    return [owner for owner in owners if owner.get("manager") != FIELD_MANAGER]


def _list_mark_keys(loan: Loan) -> tuple[str, ...]:
    return loan.annotation, *earlier.list_keys(loan)


def has_mark(document: Json, loan: Loan) -> bool:
    """Whether the object has a mark of this loan, even one that is copied or whose loan has ended."""
    return loan.annotation in mapping(at(document, "metadata", "annotations")) or read(document, loan) is not None


def list_ended(document: Json, kind: str) -> Iterator[Loan]:
    """Lists the loans that are not active but still have a mark, which must be removed."""
    return (loan for loan in loans.list_loans(kind) if has_mark(document, loan) and not find_in_force(document, loan))


def awaits_hand_over(document: Json, kind: str) -> bool:
    """Whether Pullback still owns a borrowed field, or a mark has outlived its loan."""
    own = (entry for entry in managed_fields.list_entries(document) if entry.get("manager") == FIELD_MANAGER)
    is_owner = any(managed_fields.owns(entry, *loan.path) for entry in own for loan in loans.list_loans(kind))
    return is_owner or any(list_ended(document, kind))


class LoanFields(TypedDict):
    """The fields of ``Canary`` that come from marks."""

    borrowed: frozenset[Loan]
    awaits_hand_over: bool


def read_fields(document: Json, kind: str) -> LoanFields:
    return {
        "borrowed": frozenset(loan for loan in loans.list_loans(kind) if find_in_force(document, loan)),
        "awaits_hand_over": awaits_hand_over(document, kind),
    }
