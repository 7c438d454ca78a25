"""The credentials, headers and certificate authority with which Pullback calls a monitoring system."""

import dataclasses
import functools
import pathlib
import ssl
from collections.abc import Mapping
from typing import Annotated

import aiohttp
import pydantic

from daemon.util import errors
from daemon.util.http import trust

Headers = dict[
    Annotated[str, pydantic.Field(pattern=r"^[A-Za-z0-9_-]+$")],
    Annotated[str, pydantic.Field(pattern=r"^[ -~]*$", coerce_numbers_to_str=True)],
]
"""HTTP headers in the configuration."""
Username = Annotated[str, pydantic.Field(pattern=r"^[^:]*$", coerce_numbers_to_str=True)]
"""A user name in the configuration. It has no colon, because a colon ends the name in basic authentication."""


@dataclasses.dataclass(frozen=True, slots=True)
class Access:
    """How Pullback authenticates with one monitoring system, and which certificate authority it trusts there. The files
    are read for each request, because secrets can be rotated."""

    bearer_token_file: pathlib.Path | None = None
    username: str = ""
    password_file: pathlib.Path | None = None
    ca_file: pathlib.Path | None = None
    headers: Mapping[str, str] = frozendict()
    cluster_labels: Mapping[str, str] = frozendict()
    """The labels that select the series of this cluster, in a store that holds those of several clusters."""

    def read_headers(self, service: str) -> dict[str, str]:
        """Returns the headers of a request, with the credentials. Raises Unavailable if their file is unusable."""
        path = self.bearer_token_file or self.password_file
        if path is None:
            return dict(self.headers)
        try:
            secret = path.read_text("utf-8-sig").strip()
        except OSError as error:
            raise errors.Unavailable(f"credentials for {service}: {error}") from error
        except UnicodeDecodeError as error:
            raise errors.Unavailable(f"credentials for {service}: save {path} as UTF-8") from error
        if not secret.isprintable():
            raise errors.Unavailable(f"credentials for {service}: expected one line in {path}")
        value = f"Bearer {secret}" if self.bearer_token_file else aiohttp.encode_basic_auth(self.username, secret)
        return {**self.headers, "Authorization": value}

    def read_tls(self, service: str) -> ssl.SSLContext | bool:
        """Returns the argument ``ssl`` for aiohttp. Raises Unavailable if ``ca_file`` cannot be loaded."""
        try:
            return True if self.ca_file is None else _load_authority(self.ca_file, self.ca_file.stat().st_mtime_ns)
        except OSError as error:
            raise errors.Unavailable(f"certificate authority of {service}: {self.ca_file}: {error}") from error


ANONYMOUS = Access()


@functools.lru_cache(maxsize=16)
def _load_authority(path: pathlib.Path, _modified_at: int) -> ssl.SSLContext:
    """Returns the TLS context that trusts this file. It is cached until the file changes, because aiohttp reuses a
    connection only with the same context."""
    return trust.create_context(path)
