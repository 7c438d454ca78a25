"""Plans the two writes that begin or end a loan.

The first changes the field together with its mark, so no crash can part them. That makes Pullback the field's manager.
The second is the *hand-over*: it gives the field to its earlier managers, and removes the mark of a loan that has
ended. Until then the mark stays, so any later process can finish the work.

Only a switch has no manager during its loan. A team's apply of the same value would otherwise leave no trace.
"""

import copy
import functools
from collections.abc import Mapping
from typing import Any

from daemon.kubernetes import managed_fields
from daemon.kubernetes.borrowing import marks
from daemon.migrations import loans as earlier
from daemon.model import loans
from daemon.model.loans import Loan, Mark, Path
from daemon.model.resources import FIELD_MANAGER
from daemon.util.parsing.json_types import Json
from daemon.util.parsing.lenient import at, mapping


class Edit:
    """Collects changes of one version of an object. ``document`` is the object with the changes planned so far."""

    def __init__(self, stored: Json) -> None:
        self.stored = stored
        self.document: dict[str, Any] = copy.deepcopy(dict(stored))

    def borrow(self, loan: Loan, value: Any = None) -> None:
        """Sets the loan's field to ``value``, or else to the loan's own value, and adds the mark.

        A field that the team has given this value stays the team's.
        """
        present = at(self.document, *loan.path)
        own = marks.find_in_force(self.document, loan)
        original = own.original if own else present
        value = value or loan.choose_value(original)
        if own or value != present:
            self._write(loan, original, value)

    def give_back(self, *borrowed: Loan) -> None:
        for loan in borrowed:
            if mark := marks.find_in_force(self.document, loan):
                self.replace(loan, mark.original)
                if loan.added_with and mark.original is None and self._is_only_owner(loan.added_with):
                    self._set(loan.added_with, None)

    def keep(self, *borrowed: Loan) -> None:
        """Stores the marks of these loans anew, before a write replaces the annotation that has an earlier form."""
        for loan in borrowed:
            if mark := marks.find_in_force(self.document, loan):
                self._write(loan, mark.original, mark.value)

    def replace(self, loan: Loan, value: Any) -> None:
        """Writes a value that is meant to stay. Its mark only keeps the field's managers until the hand-over."""
        self._write(loan, value, value)

    def annotate(self, annotations: Mapping[str, str | None]) -> None:
        for name, value in annotations.items():
            self._set(("metadata", "annotations", name), value)

    def _write(self, loan: Loan, original: Any, value: Any) -> None:
        known = marks.read(self.stored, loan)
        owners = managed_fields.list_owning_entries(self.stored, *loan.path)
        team = tuple(_reduce(owner, loan.path) for owner in owners if owner.get("manager") != FIELD_MANAGER)
        # Pullback's write has taken the field from the managers that an earlier mark names.
        if known is not None and (not team or marks.find_in_force(self.stored, loan)):
            mark = Mark(original, value, known.owners, known.was_stated)
        else:
            mark = Mark(original, value, team, marks.is_stated(self.stored, loan))
        self.annotate(earlier.plan_removal(self.document, loan) | {loan.annotation: marks.dump(self.stored, mark)})
        self._set(loan.path, value)

    def _is_only_owner(self, path: Path) -> bool:
        return managed_fields.list_owners(self.stored, *path) <= {FIELD_MANAGER}

    def _set(self, path: Path, value: Any) -> None:
        """Sets the field at ``path`` in ``document``. None removes the field."""
        if value is None and at(self.document, *path) is None:
            return
        parent = self.document
        for name in path[:-1]:
            parent[name] = dict(mapping(parent.get(name)))
            parent = parent[name]
        if value is None:
            del parent[path[-1]]
        else:
            parent[path[-1]] = value

    def hand_over(self, kind: str) -> None:
        """Gives borrowed fields to their earlier managers, and removes the marks of loans that have ended.

        Pullback gives up all fields but those of the status, where no apply can conflict with it.
        """
        entries = managed_fields.list_entries(self.stored)
        entries = [entry for entry in entries if entry.get("manager") != FIELD_MANAGER or entry.get("subresource")]
        for loan in loans.list_loans(kind):
            mark = marks.read(self.stored, loan)
            stays_free = loan.is_switch and marks.find_in_force(self.stored, loan)
            is_free = at(self.stored, *loan.path) is not None and self._is_only_owner(loan.path)
            if mark is not None and is_free and not stays_free:
                entries = functools.reduce(managed_fields.add_entry, mark.owners, entries)
        # An empty list would leave the entries as they are.
        if entries:
            self._set(("metadata", "managedFields"), entries)
        for loan in marks.list_ended(self.stored, kind):
            self.annotate(earlier.plan_removal(self.document, loan) | {loan.annotation: None})

    def as_patch(self) -> Json:
        """A merge patch that applies only to this version of the object. Empty if nothing has changed."""
        patch = _compare(self.stored, self.document)
        version = {"resourceVersion": self.stored["metadata"]["resourceVersion"]}
        return patch and patch | {"metadata": patch.get("metadata", {}) | version}


def _reduce(owner: Json, path: Path) -> Json:
    """Reduces an entry of ``managedFields`` to the field at ``path``."""
    keys = [f"f:{name}" for name in path]
    fields = functools.reduce(lambda inner, key: {key: inner}, reversed(keys), at(owner, "fieldsV1", *keys))
    return {**owner, "fieldsV1": fields}


def _compare(before: Json, after: Json) -> dict[str, Any]:
    patch: dict[str, Any] = dict.fromkeys(before.keys() - after.keys())
    for name, value in after.items():
        if value != before.get(name):
            patch[name] = _compare(mapping(before.get(name)), value) if isinstance(value, dict) else value
    return patch
