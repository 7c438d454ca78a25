"""Field types for the configuration, shared by settings, checks and notification channels.

An entry of ``gates.checks`` or ``notices.channels`` has a ``kind``. Each kind is a module of a package, with a constant
``KIND`` and a class ``Options``. ``import_kinds`` finds these modules, and ``parse_entries`` validates the entries.
"""

import importlib
import pathlib
import pkgutil
import re
import urllib.parse
from collections.abc import Iterable, Mapping
from typing import Annotated, Any, ClassVar, Protocol, override

import pydantic

from daemon.model.channel_selector import ChannelSelector
from daemon.model.notice import Severity
from daemon.util import errors
from daemon.util.parsing import formats
from daemon.util.parsing.patterns import Pattern

_MODEL_CONFIG = pydantic.ConfigDict(extra="forbid", frozen=True, hide_input_in_errors=True)


class Group(pydantic.BaseModel):
    """A group of settings."""

    model_config = _MODEL_CONFIG

    @pydantic.model_validator(mode="before")
    @classmethod
    def _accept_empty(cls, values: Any) -> Any:
        """Reads null as an empty group. YAML reads a group whose settings are all commented out as null."""
        return {} if values is None else values


class KindOptions(pydantic.BaseModel):
    """The options of one check or channel."""

    model_config = _MODEL_CONFIG


class SelectorOptions(KindOptions):
    """The options of every channel. It gets a notification if all of them match."""

    namespaces: tuple[str, ...] = ()
    """The namespaces of its canaries. ``*`` stands for any text, as in ``shop-*``. Default: all."""
    labels: dict[str, str] = pydantic.Field(default={})
    """Labels that the ``Canary`` or ``Rollout`` must have, or else the pod template. Needs ``namespaces``."""
    severities: tuple[Severity, ...] = ()
    """The severities of its notifications, as ``policy.rules`` and ``policy.severity`` set them. Default: all."""

    @pydantic.field_validator("namespaces", "severities", mode="before")
    @classmethod
    def _read_list(cls, value: Any) -> Any:
        if not value:  # for example from a template. It must not select everything
            raise ValueError("expected at least one entry; to select all, remove the option")
        return [value] if isinstance(value, str) else value

    @pydantic.field_validator("namespaces")
    @classmethod
    def _check_namespaces(cls, namespaces: tuple[str, ...]) -> tuple[str, ...]:
        for name in namespaces:
            if not re.fullmatch(r"[a-z0-9*-]{1,63}", name):
                raise ValueError(f"{name!r}: expected the name of one namespace, or a pattern such as shop-*")
        return namespaces

    @pydantic.field_validator("labels")
    @classmethod
    def _require_namespaces(cls, labels: dict[str, str], info: pydantic.ValidationInfo) -> dict[str, str]:
        if labels and info.data.get("namespaces") == ():
            raise ValueError('expected namespaces too, because every team can set any label; ["*"] trusts all of them')
        return labels

    @property
    def selector(self) -> ChannelSelector:
        return ChannelSelector(self.namespaces, tuple(self.labels.items()), self.severities)


# -- field types


def parse_seconds(value: Any) -> Any:
    """Converts a text such as ``500ms`` or ``2m`` to seconds. Pydantic validates all other values."""
    return formats.parse_duration(value) if isinstance(value, str) else value


Seconds = Annotated[float, pydantic.BeforeValidator(parse_seconds), pydantic.Field(ge=0, allow_inf_nan=False)]
"""Seconds, as a number or as ``250ms``, ``30s``, ``1h30m``, ``30d``."""


def _check_pattern(text: str) -> str:
    Pattern(text)
    return text


Regex = Annotated[str, pydantic.AfterValidator(_check_pattern)]
"""A regular expression in RE2 syntax."""


def check_http_url(value: str) -> str:
    """Returns the value. Raises ValueError if it is not an http or https URL with a host."""
    # The message does not contain the value, because all of it can be a secret.
    expected = "expected an http or https URL with a host and without a fragment"
    try:
        url = urllib.parse.urlsplit(value)
        valid = url.scheme in {"http", "https"} and bool(url.hostname) and url.port != 0 and not url.fragment
    except ValueError:
        raise ValueError(expected) from None
    if not valid or not value.isascii() or not value.isprintable() or " " in value:
        raise ValueError(expected)
    return value


HttpUrl = Annotated[str, pydantic.AfterValidator(check_http_url)]
"""An http or https URL."""


# -- secrets


class FileSecret:
    """A secret in a file, without surrounding white space. The file is read again when it changes."""

    def __init__(self, path: pathlib.Path) -> None:
        self.path = path
        self._version: tuple[int, int, int] = (0, 0, 0)
        self._value = ""

    def read(self) -> str:
        """Returns the secret. While the file is unusable, for example during its replacement, it returns the last one
        that it has read, or an empty text."""
        try:
            status = self.path.stat()
            version = (status.st_mtime_ns, status.st_ino, status.st_size)
            if version != self._version:
                value = self.path.read_text("utf-8-sig").strip()
                if self._is_valid(value):
                    self._value = value
                    self._version = version
        except OSError, UnicodeDecodeError:
            return self._value
        return self._value

    def _is_valid(self, value: str) -> bool:
        return bool(value)


class Secret(FileSecret):
    """A credential for another service, which fits into an HTTP header. Errors contain only the path of the file."""

    expected: ClassVar[str] = "a secret in it: one line of printable ASCII"

    def __init__(self, path: pathlib.Path) -> None:
        """Raises ConfigurationError if the file contains no valid secret."""
        super().__init__(path)
        if not self.read():
            raise errors.ConfigurationError(f"{path}: expected a readable file with {self.expected}")

    @override
    def _is_valid(self, value: str) -> bool:
        # Without this check, an invalid header would only be detected during a rollback.
        return bool(value) and value.isascii() and value.isprintable()


class SecretUrl(Secret):
    """A URL that contains a credential."""

    expected: ClassVar[str] = "an http or https URL in it"

    @override
    def _is_valid(self, value: str) -> bool:
        try:
            check_http_url(value)
        except ValueError:
            return False
        return True


def _check_file(secret: type[Secret]) -> pydantic.AfterValidator:
    def check(path: pathlib.Path) -> pathlib.Path:
        try:
            secret(path)
        except errors.ConfigurationError as error:
            raise ValueError(str(error)) from error
        return path

    return pydantic.AfterValidator(check)


SecretFile = Annotated[pathlib.Path, _check_file(Secret)]
"""The path of a file with a secret, for ``Secret``. The validation of the configuration reads the file."""

SecretUrlFile = Annotated[pathlib.Path, _check_file(SecretUrl)]
"""The path of a file with a secret URL, for ``SecretUrl``."""


# -- kinds of checks and channels


class Kind(Protocol):
    """A module with one kind of check or channel."""

    @property
    def KIND(self) -> str:  # noqa: N802 - a constant of a module
        """The value of ``kind`` in the configuration."""
        ...

    @property
    def Options(self) -> type[KindOptions]:  # noqa: N802 - a class of a module
        ...


def import_kinds(package: str, path: Iterable[str]) -> dict[str, Any]:
    """The modules of a package that have a ``KIND``, by that name."""
    kinds: dict[str, Any] = {}
    for found in pkgutil.iter_modules(path):
        module = importlib.import_module(f"{package}.{found.name}")
        if hasattr(module, "KIND"):
            kinds[module.KIND] = module
    return kinds


def parse_entries[K: Kind](
    entries: Mapping[str, Any], kinds: Mapping[str, K], setting: str
) -> dict[str, tuple[K, Any]]:
    """Returns the kind of each entry, and its options as an instance of that kind's ``Options``.

    ``setting`` is the name of the setting that contains the entries. Raises ConfigurationError with all invalid fields.
    """
    parsed: dict[str, tuple[K, Any]] = {}
    problems: list[str] = []
    for name, entry in entries.items():
        path = f"{setting}.{name}"
        if not isinstance(entry, Mapping):
            problems.append(f"{path}: expected kind and its options, got {type(entry).__name__}")
            continue
        kind = kinds.get(str(entry.get("kind")))
        if kind is None:
            got = f", got {entry['kind']!r}" if "kind" in entry else ""
            problems.append(f"{path}.kind: expected one of {', '.join(sorted(kinds))}{got}")
            continue

        try:
            options = {str(option): value for option, value in entry.items() if option != "kind"}
            parsed[name] = (kind, kind.Options.model_validate(options))
        except pydantic.ValidationError as error:
            problems += [f"{path}.{_describe(one, kind.Options)}" for one in error.errors(include_url=False)]

    raise_problems(problems)
    return parsed


def require_exactly_one(given: Mapping[str, Any]) -> None:
    """Raises ValueError unless exactly one of these options is set."""
    if sum(value is not None for value in given.values()) != 1:
        raise ValueError(f"expected exactly one of {', '.join(given)}")


def raise_problems(problems: Iterable[str]) -> None:
    """Raises ConfigurationError if there are problems."""
    text = "\n  ".join(problems)
    if text:
        raise errors.ConfigurationError(text)


def _describe(problem: Any, options: type[KindOptions]) -> str:
    field = ".".join(map(str, problem["loc"])) or "kind"
    if problem["type"] == "extra_forbidden":
        names = (one.alias or name for name, one in options.model_fields.items())
        return f"{field}: no such option; existing options: {', '.join(sorted(names)) or 'none'}"
    return f"{field}: {problem['msg'].removeprefix('Value error, ')}"
