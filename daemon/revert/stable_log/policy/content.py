"""The content of a ConfigMap, and who has written it when."""

import dataclasses
import datetime
import functools
import hashlib
import json
from collections.abc import Collection, Mapping
from typing import Any, NamedTuple

from daemon.model.version import ABSENT
from daemon.util.parsing import formats
from daemon.util.parsing.lenient import at, mapping, sequence, string_map, text

SECTIONS = ("data", "binaryData")
MAX_BYTES = 256 * 1024
"""The size limit of a ConfigMap that gets a copy. It is also the limit of ``kubectl apply``."""


class Write(NamedTuple):
    """The last write of one field manager, and the keys that it owns."""

    manager: str
    at: datetime.datetime
    keys: frozenset[str]


@dataclasses.dataclass(frozen=True)
class ConfigMap:
    document: Mapping[str, Any] = dataclasses.field(repr=False)
    """The ConfigMap as JSON. Empty if it does not exist."""

    @functools.cached_property
    def content(self) -> dict[str, dict[str, str]]:
        return {section: string_map(self.document.get(section)) for section in SECTIONS}

    @functools.cached_property
    def digest(self) -> str:
        encoded = json.dumps(self.content, sort_keys=True).encode()
        return hashlib.sha256(encoded).hexdigest()[:32] if self.document else ABSENT

    @property
    def is_oversized(self) -> bool:
        pairs = (key + value for values in self.content.values() for key, value in values.items())
        return sum(len(pair.encode(errors="replace")) for pair in pairs) > MAX_BYTES

    @functools.cached_property
    def writes(self) -> list[Write]:
        found = []
        for entry in sequence(at(self.document, "metadata", "managedFields")):
            fields = (*mapping(at(entry, "fieldsV1", f"f:{section}")) for section in SECTIONS)
            keys = frozenset(field.removeprefix("f:") for field in fields)
            if keys and (written_at := formats.parse_time(at(entry, "time"))):
                found.append(Write(text(at(entry, "manager")), written_at, keys))
        return found

    def find_write(self, keys: Collection[str]) -> Write | None:
        """The last write of these keys. A removed key has no owner, so the last write of any key counts for it."""
        own = [write for write in self.writes if not write.keys.isdisjoint(keys)]
        return max(own or self.writes, key=lambda write: write.at, default=None)

    def list_changed_keys(self, other: ConfigMap) -> list[str]:
        differences = (self.content[section].items() ^ other.content[section].items() for section in SECTIONS)
        return sorted({key for pairs in differences for key, _ in pairs})

    def take_keys(self, keys: Collection[str], other: ConfigMap) -> ConfigMap:
        """Returns this ConfigMap with these keys as the ``other`` one has them."""
        sections = {}
        for section in SECTIONS:
            kept = {key: value for key, value in self.content[section].items() if key not in keys}
            sections[section] = kept | {key: value for key, value in other.content[section].items() if key in keys}
        return ConfigMap({**self.document, **sections})


MISSING = ConfigMap({})
