"""Authentication: users and groups by bearer token."""

import secrets
from collections.abc import Iterable, Mapping
from dataclasses import dataclass

from daemon.sandbox.kubernetes_api.errors import unauthorized

ADMINISTRATORS = "system:masters"
"""The group that has all permissions without a role."""
AUTHENTICATED = "system:authenticated"
SERVICE_ACCOUNT = "system:serviceaccount:"


@dataclass(frozen=True, slots=True)
class User:
    name: str
    groups: frozenset[str] = frozenset()

    @property
    def is_administrator(self) -> bool:
        return ADMINISTRATORS in self.groups


DEFAULT_ADMINISTRATOR = User("sandbox-admin", frozenset({ADMINISTRATORS, AUTHENTICATED}))


class Users:
    """Users by token.

    With `administrators` (token → name), each request needs a token. Otherwise the default administrator is the user of
    requests without credentials.
    """

    def __init__(self, administrators: Mapping[str, str] | None = None) -> None:
        self._default = DEFAULT_ADMINISTRATOR if administrators is None else None
        self._by_token: dict[str, User] = {}
        for token, name in (administrators or {}).items():
            self.add(name, [ADMINISTRATORS], token)

    def add(self, name: str, groups: Iterable[str] = (), token: str = "") -> str:
        """Add a user, or another token of a user. Return the token. The default is a random token."""
        token = token or secrets.token_hex(16)
        self._by_token[token] = User(name, frozenset({*groups, *_implied_groups(name), AUTHENTICATED}))
        return token

    def token(self, name: str | None) -> str | None:
        """Return a token of this user, or of an administrator if `name` is None; None if requests need no token.

        Raises LookupError for an unknown user.
        """
        if name is None and self._default is not None:
            return None
        for token, user in self._by_token.items():
            if name == user.name or (name is None and user.is_administrator):
                return token
        raise LookupError(f"no such user of the Kubernetes API: {name or 'an administrator'}")

    def authenticate(self, authorization: str | None) -> User:
        """Return the user of an `Authorization` header. Raises ApiError (401)."""
        if authorization is None and self._default is not None:
            return self._default
        scheme, _, token = (authorization or "").partition(" ")
        user = self._by_token.get(token.strip()) if scheme.lower() == "bearer" else None
        if user is None:
            raise unauthorized()
        return user


def impersonated_user(name: str, groups: Iterable[str]) -> User:
    """Return the user of a request with `Impersonate-User` and `Impersonate-Group` headers.

    As in the real API server, only the groups of a service account follow from its name.
    """
    return User(name, frozenset({*(groups or _implied_groups(name)), AUTHENTICATED}))


def _implied_groups(name: str) -> tuple[str, ...]:
    if not name.startswith(SERVICE_ACCOUNT):
        return ()
    namespace = name.removeprefix(SERVICE_ACCOUNT).partition(":")[0]
    return "system:serviceaccounts", f"system:serviceaccounts:{namespace}"
