"""Notifiers: one module per kind.

A channel is a destination of notices that a user configures. A notifier is the code that delivers to a channel.
A module is a kind if it has the names of ``NotifierKind``. Nothing else must know about it.
"""

import dataclasses
from collections.abc import Mapping
from typing import Annotated, Any, Protocol

import aiohttp
import pydantic

from daemon.kubernetes.client import KubernetesClient
from daemon.oncall.notices.protocols import Notifier
from daemon.settings.fields import SelectorOptions, import_kinds, parse_entries, parse_seconds
from daemon.util import system

SETTING = "notices.channels"
"""The setting that contains the channels."""


class NotifierOptions(SelectorOptions):
    """The options of a notifier: the configuration of one channel."""


@dataclasses.dataclass(frozen=True, slots=True)
class NotifierDependencies:
    """What all notifiers share. The caller closes it."""

    session: aiohttp.ClientSession
    """The session for all HTTP requests, also those of Slack's SDK. Its ``trust_env`` decides whether proxies are
    used."""
    client: KubernetesClient
    clock: system.Clock


class NotifierKind(Protocol):
    """The names that a module of this package defines for one kind of notifier."""

    KIND: str
    """The value of ``kind`` in the configuration."""
    Options: type[NotifierOptions]

    def build(self, options: Any, dependencies: NotifierDependencies) -> Notifier:
        """Builds the notifier of one channel. ``options`` is an instance of ``Options``."""
        ...


def find_kinds() -> dict[str, NotifierKind]:
    """All kinds of notifiers, by name."""
    return import_kinds(__name__, __path__)


def validate(channels: Mapping[str, Mapping[str, Any]]) -> None:
    """Checks the options of the channels, and reads the files with secrets.

    Raises ConfigurationError with all invalid fields.
    """
    parse_entries(channels, find_kinds(), SETTING)


def build(channels: Mapping[str, Mapping[str, Any]], dependencies: NotifierDependencies) -> dict[str, Notifier]:
    """Builds a notifier for each configured channel, by name. Raises ConfigurationError like ``validate``."""
    entries = parse_entries(channels, find_kinds(), SETTING)
    return {name: kind.build(parsed, dependencies) for name, (kind, parsed) in entries.items()}


Timeout = Annotated[
    float, pydantic.BeforeValidator(parse_seconds), pydantic.Field(gt=0, le=60, allow_inf_nan=False, strict=True)
]
"""A time limit in seconds, as a number or as ``500ms``, ``10s``. At most a minute, because other channels may wait for
this one."""
