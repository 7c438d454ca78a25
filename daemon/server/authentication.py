"""Authenticates callers. The daemon uses secrets from files, and ``pullback dashboard`` uses a cookie.

Several files can be valid at the same time, so that a secret can be rotated without an interruption. Secrets are
compared in constant time and never logged.

Alertmanager and people use a token or a password. Flagger uses one password per namespace, because everybody who can
read a ``Canary`` can read the URLs of its webhooks.
"""

import base64
import hashlib
import hmac
import pathlib
import secrets
from collections.abc import Sequence
from typing import NamedTuple

from aiohttp import web
from aiohttp.typedefs import Handler, Middleware

from daemon.settings.fields import FileSecret
from daemon.util import errors

MIN_WEBHOOK_SECRET_CHARACTERS = 32
"""The shortest secret for Flagger's webhooks.

The password of one namespace can be used to test guesses of the secret, so the secret must be long.
"""


class TokenAuthenticator:
    """Accepts bearer tokens and passwords of Alertmanager and people."""

    def __init__(
        self,
        *,
        bearer_files: Sequence[pathlib.Path],
        username: str,
        password_files: Sequence[pathlib.Path],
        anonymous: bool,
    ) -> None:
        self._bearers = [FileSecret(path) for path in bearer_files]
        self._username = username
        self._passwords = [FileSecret(path) for path in password_files]
        self.anonymous = anonymous

    def validate(self) -> None:
        """Raises ConfigurationError if a file cannot be read or is empty."""
        _validate((*self._bearers, *self._passwords))

    @property
    def has_secrets(self) -> bool:
        return bool(self._bearers or self._passwords)

    def accepts(self, authorization: str) -> bool:
        """Whether the value of an ``Authorization`` header gives access."""
        if self.anonymous:
            return True
        scheme, _, value = authorization.partition(" ")
        match scheme.lower():
            case "bearer":
                return _matches_any(self._bearers, value.strip())
            case "basic":
                return self._accepts_basic(value.strip())
            case _:
                return False

    def _accepts_basic(self, value: str) -> bool:
        username, password = _decode_basic(value)
        is_username_valid = hmac.compare_digest(username.encode(), self._username.encode())
        # Both are always compared, so that the time does not show which one was wrong.
        return _matches_any(self._passwords, password) and is_username_valid


class WebhookAuthenticator:
    """Accepts Flagger's webhooks: the username is a namespace, the password is ``webhook_password`` of it."""

    def __init__(self, *, secret_files: Sequence[pathlib.Path], anonymous: bool) -> None:
        self._secrets = [FileSecret(path) for path in secret_files]
        self.anonymous = anonymous

    def validate(self) -> None:
        """Raises ConfigurationError if a file cannot be read or its secret is too short."""
        _validate(self._secrets, MIN_WEBHOOK_SECRET_CHARACTERS)

    @property
    def has_secrets(self) -> bool:
        return bool(self._secrets)

    def authenticate(self, authorization: str) -> str | None:
        """The namespace whose canaries the caller may name. None without valid credentials."""
        scheme, _, value = authorization.partition(" ")
        if scheme.lower() != "basic":
            return None
        namespace, password = _decode_basic(value.strip())
        return namespace if namespace and self.accepts(namespace, password) else None

    def accepts(self, namespace: str, password: str) -> bool:
        matches = False
        for secret in self._secrets:
            value = secret.read()
            matches |= bool(value) and _equals(webhook_password(value, namespace), password)
        return matches

    def password(self, namespace: str) -> str:
        """The password for new webhooks of this namespace. It is derived from the first secret."""
        return webhook_password(self._secrets[0].read(), namespace)


class Authenticators(NamedTuple):
    """The authenticators of the daemon, one for each kind of caller."""

    alertmanager: TokenAuthenticator
    flagger: WebhookAuthenticator
    dashboard: TokenAuthenticator


def webhook_password(secret: str, namespace: str) -> str:
    """The password of a namespace: the HMAC-SHA256 that ``printf NAMESPACE | openssl dgst -sha256 -hmac SECRET``
    prints."""
    return hmac.new(secret.encode(), namespace.encode(), hashlib.sha256).hexdigest()


def unauthorized(problem: str) -> web.Response:
    """A 401 response with the accepted schemes (RFC 9110, section 11.6.1)."""
    response = web.json_response({"error": problem}, status=401)
    # One header per scheme: browsers read only the first entry of a list, and would not ask for a password.
    for scheme in ("Basic", "Bearer"):
        response.headers.add("WWW-Authenticate", f'{scheme} realm="pullback"')
    return response


def _validate(secrets: Sequence[FileSecret], min_characters: int = 1) -> None:
    for secret in secrets:
        characters = len(secret.read())
        if not characters:
            raise errors.ConfigurationError(
                f"{secret.path}: expected a readable file with a secret in it, saved as UTF-8"
            )
        if characters < min_characters:
            raise errors.ConfigurationError(
                f"{secret.path}: expected a secret of at least {min_characters} characters, got {characters}; "
                "`openssl rand -hex 32` makes one"
            )


def _decode_basic(value: str) -> tuple[str, str]:
    """Decodes the username and the password of basic authentication. Both are empty if the value is invalid."""
    try:
        username, _, password = base64.b64decode(value, validate=True).decode().partition(":")
    except ValueError:  # not base64, not UTF-8, or not ASCII
        return "", ""
    return username, password


def _matches_any(secrets: Sequence[FileSecret], given: str) -> bool:
    matches = False
    for secret in secrets:
        value = secret.read()
        matches |= bool(value) and _equals(value, given)
    return matches


def _equals(expected: str, given: str) -> bool:
    return hmac.compare_digest(_digest(expected), _digest(given))


def _digest(secret: str) -> bytes:
    return hashlib.sha256(secret.encode(errors="surrogatepass")).digest()


# -- access to a server that acts with its user's permissions
#
# The user opens a URL with a secret token, and the browser gets a cookie for it. Every request needs that cookie. A web
# page cannot read answers or send actions: the browser names the page in `Origin` and `Sec-Fetch-Site`. It cannot
# pretend that this server is its own (DNS rebinding) either, because `Host` must be an address of this computer.

_HOSTS = ("127.0.0.1", "localhost")
_FORBIDDEN = "open the address that `pullback dashboard` has printed"


class LocalAccess:
    """Lets only the user's own browser reach ``pullback dashboard``. ``port`` is known once the server listens."""

    def __init__(self, token: str) -> None:
        self._token = token
        self._one_time_token = ""
        self.port = 0

    @property
    def url(self) -> str:
        return f"http://127.0.0.1:{self.port}/?token={self._token}"

    def create_one_time_url(self) -> str:
        """Creates a URL that is valid once, for the command line of a browser, which other users of this computer can
        read."""
        self._one_time_token = secrets.token_urlsafe(32)
        return f"http://127.0.0.1:{self.port}/?token={self._one_time_token}"

    def middleware(self) -> Middleware:
        @web.middleware
        async def protect(request: web.Request, handler: Handler) -> web.StreamResponse:
            if not self._is_own_page(request):
                return web.json_response({"error": _FORBIDDEN}, status=403)
            given = request.query.get("token")
            if request.path == "/" and given is not None and (self._is_token(given) or self._use_one_time_token(given)):
                # Without the token in the address, it does not get into screenshots and bookmarks.
                answer = web.Response(status=303, headers={"Location": "/", "Referrer-Policy": "no-referrer"})
                answer.set_cookie(self._cookie, self._token, httponly=True, samesite="Strict", path="/")
                return answer
            if not self._is_token(request.cookies.get(self._cookie, "")):
                return web.json_response({"error": _FORBIDDEN}, status=401)
            return await handler(request)

        return protect

    @property
    def _cookie(self) -> str:
        # Cookies do not belong to a port, and several dashboards can run at the same time.
        return f"pullback-{self.port}"

    def _is_token(self, given: str) -> bool:
        return hmac.compare_digest(given.encode(errors="replace"), self._token.encode())

    def _use_one_time_token(self, given: str) -> bool:
        expected = self._one_time_token
        if not expected or not hmac.compare_digest(given.encode(errors="replace"), expected.encode()):
            return False
        self._one_time_token = ""
        return True

    def _is_own_page(self, request: web.Request) -> bool:
        hosts = {f"{host}:{self.port}" for host in _HOSTS}
        if request.headers.get("Host") not in hosts:
            return False
        origin = request.headers.get("Origin")
        if request.method != "GET":
            # A form of another page can send no JSON, and a page that can must name its origin.
            return origin == f"http://{request.headers['Host']}" and request.content_type == "application/json"
        site = request.headers.get("Sec-Fetch-Site", "none")
        is_navigation = request.path == "/" and request.headers.get("Sec-Fetch-Mode") == "navigate"
        return (site in {"none", "same-origin"} or is_navigation) and origin in {None, f"http://{request.host}"}
