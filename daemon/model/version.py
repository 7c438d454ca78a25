"""The definition of a version: the spec of a pod, and the content of its configuration (invariant 24).

A restart, a label or an annotation makes no new version. A checksum in an annotation is only a hint for the case that
the content is unknown, because it often covers the labels of the chart too.
"""

import hashlib
import json
from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple, Protocol

import msgspec

from daemon.util.parsing.lenient import at, mapping, sequence, text

RESTARTED_AT = "kubectl.kubernetes.io/restartedAt"

UNKNOWN = ""
"""Stands in place of the digest of a ConfigMap that Pullback could not read, or that is too large."""
ABSENT = "absent"
"""Stands in place of the digest of a ConfigMap that does not exist."""

_CONFIG_MAP_FIELDS = frozenset({"configMap", "configMapRef", "configMapKeyRef"})
_SECRET_FIELDS = frozenset({"secret", "secretRef", "secretKeyRef"})


class Version(msgspec.Struct, frozen=True, omit_defaults=True, rename="camel"):
    images: tuple[str, ...]
    spec_hash: str
    config_maps: dict[str, str] = msgspec.field(default_factory=dict)
    """The digest of the content of each ConfigMap, by its name."""
    secrets: str | None = None
    """Flagger's digest of the Secrets. Empty if the pods use none, and None if it is unknown."""

    @property
    def spec(self) -> tuple[tuple[str, ...], str]:
        return self.images, self.spec_hash

    def has_images_of(self, other: Version) -> bool:
        return self.images == other.images

    def has_spec_of(self, other: Version) -> bool:
        return self.spec == other.spec

    def has_content_of(self, other: Version) -> bool:
        return self.config_maps == other.config_maps

    def matches(self, other: Version) -> bool:
        """Whether no difference is known that a revert could undo. So a rotated Secret does not hide an undo."""
        pairs = ((digest, other.config_maps.get(name, UNKNOWN)) for name, digest in self.config_maps.items())
        return self.has_spec_of(other) and all(own == theirs or UNKNOWN in {own, theirs} for own, theirs in pairs)

    def has_other_secrets(self, other: Version) -> bool:
        return self.secrets != other.secrets and None not in {self.secrets, other.secrets}

    @property
    def is_known(self) -> bool:
        """Whether all configuration of the version is known, so that no checksum is needed."""
        return self.secrets is not None and UNKNOWN not in self.config_maps.values()


class Versioned(Protocol):
    """A workload, a pod template or a record."""

    @property
    def identity(self) -> Version: ...


class Checksummed(Protocol):
    """A workload, a pod template or an entry of the log."""

    @property
    def content_hash(self) -> str:
        """A hash of the pod's spec and annotations. Where the configuration is unknown, only the checksums in them show
        a change."""
        ...


def have_same_checksums(first: Checksummed, second: Checksummed) -> bool:
    return first.content_hash == second.content_hash


def template_hash(template: Mapping[str, Any]) -> str:
    """A hash that identifies a pod template. One version can have many."""
    encoded = json.dumps(template, sort_keys=True, separators=(",", ":")).encode()
    return hashlib.sha256(encoded).hexdigest()[:16]


class ConfigSources(NamedTuple):
    """The names of the objects from which a pod takes its configuration."""

    config_maps: tuple[str, ...] = ()
    required_config_maps: tuple[str, ...] = ()
    """The ConfigMaps without which the pod cannot start."""
    secrets: tuple[str, ...] = ()


NO_SOURCES = ConfigSources()


def find_sources(pod_spec: Mapping[str, Any]) -> ConfigSources:
    config_maps = set()
    required = set()
    secrets = set()
    for source in map(mapping, _list_sources(pod_spec)):
        for field, reference in source.items():
            name = text(at(reference, "name") or at(reference, "secretName"))
            if name and field in _SECRET_FIELDS:
                secrets.add(name)
            elif name and field in _CONFIG_MAP_FIELDS:
                config_maps.add(name)
                if not at(reference, "optional"):
                    required.add(name)
    return ConfigSources(tuple(sorted(config_maps)), tuple(sorted(required)), tuple(sorted(secrets)))


def _list_sources(pod_spec: Mapping[str, Any]) -> Iterator[object]:
    for volume in sequence(pod_spec.get("volumes")):
        yield volume
        yield from sequence(at(volume, "projected", "sources"))
    for container in (*sequence(pod_spec.get("containers")), *sequence(pod_spec.get("initContainers"))):
        yield from sequence(at(container, "envFrom"))
        yield from filter(None, (at(variable, "valueFrom") for variable in sequence(at(container, "env"))))
