"""Applies a table of renames to a JSON document."""

import copy
import dataclasses
from collections.abc import Callable, Mapping
from typing import Any

Report = Callable[[str, str], None]
"""Receives the old and the new form of each name that is found."""


@dataclasses.dataclass(frozen=True, slots=True)
class Renames:
    """The renames at one place of a document. If the place is a list, they apply to each entry."""

    keys: Mapping[str, str] = dataclasses.field(default_factory=dict)
    """New names of fields, by their old names."""
    values: Mapping[str, str] = dataclasses.field(default_factory=dict)
    """New values, by the old ones."""
    below: Mapping[str, "Renames"] = dataclasses.field(default_factory=dict)
    """The renames within fields, by their new names."""

    def upgrade(self, document: Any, report: Report | None = None, path: tuple[str, ...] = ()) -> Any:
        """A copy with the new names. If a field is present under both names, the new one counts."""
        if isinstance(document, list):
            return [one if isinstance(one, list) else self.upgrade(one, report, path) for one in document]
        if isinstance(document, str) and document in self.values:
            if report:
                report(f"{'.'.join(path)}: {document}", self.values[document])
            return self.values[document]
        if not isinstance(document, dict):
            return document
        upgraded = dict(document)
        for old, new in self.keys.items():
            if old in upgraded:
                upgraded.setdefault(new, upgraded.pop(old))
                if report:
                    report(".".join((*path, old)), ".".join((*path, new)))
        for name, renames in self.below.items():
            if name in upgraded:
                upgraded[name] = renames.upgrade(upgraded[name], report, (*path, name))
        return upgraded

    def upgrade_path(self, path: tuple[str, ...]) -> tuple[str, ...]:
        """The new path of a field."""
        if not path:
            return ()
        name = self.keys.get(path[0], path[0])
        return (name, *self.below.get(name, Renames()).upgrade_path(path[1:]))

    def add_old_keys(self, document: Any, only_if: Callable[[Any], bool] = lambda _: True) -> Any:
        """A copy that has each renamed field under both names. ``only_if`` selects fields by their value."""
        if isinstance(document, list):
            return [self.add_old_keys(one, only_if) for one in document]
        if not isinstance(document, dict):
            return document
        both = {
            name: self.below[name].add_old_keys(value, only_if) if name in self.below else value
            for name, value in document.items()
        }
        for old, new in self.keys.items():
            if new in both and old not in both and only_if(both[new]):
                value = copy.deepcopy(both[new])  # YAML would print a shared value as an alias
                both[old] = self.below[new].old_value(value) if new in self.below else value
        return both

    def old_value(self, value: Any) -> Any:
        if isinstance(value, list) and self.values:
            return [self.old_value(one) for one in value]
        return next((old for old, new in self.values.items() if new == value), value)
