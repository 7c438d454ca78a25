"""Applies a table of renames to a JSON document."""

import dataclasses
from collections.abc import Mapping
from typing import Any


@dataclasses.dataclass(frozen=True, slots=True)
class Renames:
    """The renames at one place of a document. If the place is a list, they apply to each entry."""

    keys: Mapping[str, str] = frozendict()
    """New names of fields, by their old names."""
    values: Mapping[str, str] = frozendict()
    """New values, by the old ones."""
    below: Mapping[str, Renames] = frozendict()
    """The renames within fields, by their new names."""

    def upgrade(self, document: Any) -> Any:
        """Returns a copy of the document with the new names. If a field is present under both names, the new one
        counts."""
        if isinstance(document, list):
            return [one if isinstance(one, list) else self.upgrade(one) for one in document]
        if isinstance(document, str) and document in self.values:
            return self.values[document]
        if not isinstance(document, dict):
            return document
        upgraded = dict(document)
        for old, new in self.keys.items():
            if old in upgraded:
                upgraded.setdefault(new, upgraded.pop(old))
        for name, renames in self.below.items():
            if name in upgraded:
                upgraded[name] = renames.upgrade(upgraded[name])
        return upgraded

    def extend_removals(self, patch: Any) -> Any:
        """Extends a merge patch, so that it removes each field under its old name too. Otherwise the old value would
        count again."""
        if not isinstance(patch, dict):
            return patch
        inner = {name: below.extend_removals(patch[name]) for name, below in self.below.items() if name in patch}
        return patch | inner | {old: None for old, new in self.keys.items() if patch.get(new, ...) is None}
