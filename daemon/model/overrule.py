"""A person can overrule the detection for one version (invariant 24), by releasing a rollback of the detection."""

import datetime
from typing import NamedTuple

import msgspec

from daemon.model.version import Version, have_same_checksums


class Overrule(NamedTuple):
    by: str
    reason: str = ""
    ends_at: datetime.datetime | None = None
    """When the overrule ends, which is the end of the bake. None before the promotion."""


class JudgedVersion(msgspec.Struct, frozen=True, omit_defaults=True, rename="camel"):
    """What a rollback has stopped. The revision cannot tell, because Flagger gives each retry a new one."""

    version: Version
    content_hash: str
    """The ``content_hash`` of the workload. It also covers the annotations in which charts put the checksums of their
    configuration."""
    config_digests: str = ""
    """Flagger's digests of the ConfigMaps and Secrets."""

    def is_same(self, other: JudgedVersion) -> bool:
        """Whether both are the same version. In doubt they are not, so the detection judges the new one as usual."""
        if not self.version.matches(other.version) or self.config_digests != other.config_digests:
            return False
        return have_same_checksums(self, other) or (self.version.is_known and other.version.is_known)

    def dump(self) -> str:
        return msgspec.json.encode(self).decode()


def read_judged_version(stored: str) -> JudgedVersion | None:
    try:
        return msgspec.json.decode(stored, type=JudgedVersion) if stored else None
    except ValueError, RecursionError, msgspec.DecodeError:
        return None
