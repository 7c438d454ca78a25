"""Keeps the annotations of services apart that share a route object (invariant 28). Pure.

- An annotation with the prefix ``SERVICE.service.`` applies to that service. Pullback writes only such annotations.
- Without a prefix, a setting or a pause applies to every service of the object.
- Any other annotation without a prefix is the state of one release. Only the *heir* has it: the service that has had
  the object for itself.
"""

import dataclasses
from collections.abc import Mapping

_INFIX = ".service."
_FOR_ALL = frozenset(
    {
        "pullback.dev/detection",
        "pullback.dev/installation",
        "pullback.dev/intended-change",
        "pullback.dev/paused",
        "pullback.dev/paused-by",
        "pullback.dev/paused-reason",
        "pullback.dev/probe",
        "pullback.dev/profile",
        "pullback.dev/stage-driver",
    }
)


def qualify(service: str, name: str) -> str:
    return f"{service}{_INFIX}{name}"


def split_name(name: str) -> tuple[str, str]:
    """The service of an annotation, and its name without the prefix. The service is empty if it has no prefix."""
    service, _, plain = name.rpartition(_INFIX)
    return (service, plain) if _is_of_pullback(plain) else ("", name)


def list_services(annotations: Mapping[str, str]) -> list[str]:
    """The services that have an annotation with their own prefix."""
    return sorted({split_name(name)[0] for name in annotations} - {""})


def select(annotations: Mapping[str, str], service: str) -> dict[str, str]:
    """The annotations with the prefix of this service, under their usual names."""
    prefix = qualify(service, "")
    return {name.removeprefix(prefix): value for name, value in annotations.items() if name.startswith(prefix)}


def _is_of_pullback(name: str) -> bool:
    return f".{name.partition('/')[0]}".endswith(".pullback.dev")


@dataclasses.dataclass(frozen=True, slots=True, kw_only=True)
class AnnotationScope:
    """Which annotations of its object belong to a canary. Without a ``service``, all of them do."""

    service: str = ""
    others: tuple[str, ...] = ()
    """The other services of the object."""
    is_heir: bool = False
    stored: Mapping[str, str] = dataclasses.field(default=frozendict(), compare=False, repr=False)
    """All annotations of a shared object."""

    def follow(self, stored: Mapping[str, str]) -> AnnotationScope:
        """Returns the scope for a later version of the object, whose annotations are ``stored``."""
        return dataclasses.replace(self, stored=stored) if self.service else self

    def qualify(self, name: str) -> str:
        return qualify(self.service, name) if self.service else name

    def has_state_of(self, revision: str) -> bool:
        """Whether an annotation without a prefix names this revision, as a hold or an approval does."""
        plain = (value for name, value in self.stored.items() if _is_of_pullback(name) and not split_name(name)[0])
        return bool(revision) and any(revision in value for value in plain)

    def read(self, annotations: Mapping[str, str]) -> Mapping[str, str]:
        """The annotations as the canary would have them on an object of its own."""
        if not self.service:
            return annotations
        plain = {name: value for name, value in annotations.items() if self._is_inherited(name)}
        return plain | select(annotations, self.service)

    def plan(self, values: Mapping[str, str | None]) -> dict[str, str | None]:
        """The merge patch that writes these annotations for this canary alone. ``None`` removes one."""
        patch = {self.qualify(name): value for name, value in values.items()}
        for name in filter(self._is_inherited, values.keys() & self.stored.keys()):
            if name not in _FOR_ALL:
                patch[name] = None
            elif values[name] is None:
                # The other services keep it.
                copies = (qualify(other, name) for other in self.others)
                patch |= {name: None} | {copy: self.stored[name] for copy in copies if copy not in self.stored}
        return patch

    def _is_inherited(self, name: str) -> bool:
        return self.is_heir or name in _FOR_ALL or not _is_of_pullback(name)
