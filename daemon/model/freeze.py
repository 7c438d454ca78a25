"""A freeze: no version of a namespace gets more users than it had when the freeze began (invariant 33).

One ``Freeze`` object stores it. People write its requests and passages, and the leader adds what each canary had.

- A version is what the workload has now, whether or not its controller has noticed it.
- A passage is for one version. It is a named person's decision, as a revert and a full promotion are.
"""

import dataclasses
import datetime
from collections.abc import Mapping
from typing import override

import msgspec

from daemon.util.parsing.text import truncate_line

NAME = "releases"
"""The name of the ``Freeze`` object in each namespace."""
ANY_CONFIGS = "*"
_MAX_TEXT_LENGTH = 1000


class Request(msgspec.Struct, frozen=True, order=True):
    """One person's wish for the freeze."""

    by: str = ""
    reason: str = ""

    @override
    def __str__(self) -> str:
        reason = f": {self.reason}" if self.reason else ""
        return truncate_line(f"frozen by {self.by or 'a person'}{reason}", _MAX_TEXT_LENGTH)


class Passage(msgspec.Struct, frozen=True, rename="camel"):
    """A person has let one version through."""

    by: str = ""
    reason: str = ""
    version: str = ""
    """The version that is let through. Empty for the next version, until the leader has seen one."""
    configs: str = ANY_CONFIGS
    """The configuration that is let through, as in ``FreezeFacts.configs``. It is ``ANY_CONFIGS`` until the controller
    has noticed the version."""
    last_step: str = ""
    """Where Flagger was at the time of the passage. It is only compared for equality."""
    stable: str = ""
    """The stable version at the time of the passage. The person accepts it too."""


class Share(msgspec.Struct, frozen=True, rename="camel"):
    """What the versions of one canary had when the freeze began."""

    stable: str = ""
    """The stable version. It follows each change that a person has decided."""
    version: str = ""
    configs: str = ""
    has_users: bool = False
    """The canary had users, also if only by a header, a cookie or a mirror."""
    weight: float = 0.0
    rules: dict[str, float] = {}
    """By ``name_rule``, the percentage of each rule that led to the canary."""


@dataclasses.dataclass(frozen=True, slots=True)
class Freeze:
    """One parsed ``Freeze`` object. ``passages`` and ``shares`` are by the name of the canary."""

    namespace: str
    requests: tuple[Request, ...]
    passages: Mapping[str, Passage] = frozendict()
    shares: Mapping[str, Share] | None = None
    """What each canary had when the freeze began. None until the leader has stored that."""
    since: datetime.datetime | None = None
    uid: str = ""
    """The UID of the object. Empty while only annotations of an earlier release state the freeze."""
    resource_version: str = ""


@dataclasses.dataclass(frozen=True, slots=True, kw_only=True)
class CanaryFreeze:
    """What the freeze of its namespace means for one canary."""

    requests: tuple[Request, ...]
    holds: bool = True
    waits: bool = False
    """The deployed version has not become stable, and has not failed."""
    version: str = ""
    stable: str = ""
    passage: Passage | None = None
    """The passage of the canary. It can be for another version than the deployed one."""
    share: Share | None = None
    """The most that the deployed version may have. None if it keeps whatever it has now."""
    is_stable_replaced: bool = False
    """Stable has got another version, and no person has decided that."""

    @property
    def by(self) -> str:
        return ", ".join(dict.fromkeys(request.by for request in self.requests))

    @property
    def reason(self) -> str:
        return "; ".join(request.reason for request in self.requests if request.reason)

    @property
    def allows_no_users(self) -> bool:
        return self.holds and self.share is not None and not self.share.has_users

    @override
    def __str__(self) -> str:
        return describe(self.requests)


def describe(requests: tuple[Request, ...]) -> str:
    return "; ".join(map(str, requests))
