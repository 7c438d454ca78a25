"""Exceptions of Pullback. Clients raise them with the original error as their cause.

::

    PullbackError
    ├── ExternalError             a request to another system failed
    │   ├── Unavailable           timeout, connection error or 5xx: retry
    │   │   ├── AdmissionFailed   the API server cannot call an admission webhook that it requires
    │   │   └── Unreadable        the response, or an object in it, exceeds a limit or has an unexpected form
    │   ├── RateLimited           429: retry after ``retry_after`` seconds
    │   ├── Conflict              409, or a failed ``test`` of a JSON Patch (422): read and plan again
    │   ├── Expired               410: the resource version is too old, list again
    │   ├── NotFound              404: the object or its kind does not exist
    │   ├── AlreadyExists         409 AlreadyExists on create
    │   └── Rejected              401, 403, or 422 by validation or admission: do not retry
    ├── NotPersisted              a rollback request is not stored: its sender must retry
    └── ConfigurationError        the configuration is invalid
"""


class PullbackError(Exception):
    """Base class of all exceptions of Pullback."""


class ExternalError(PullbackError):
    """A request to another system failed. The message names the system and the request."""

    status: int | None = None
    """The HTTP status of the response. None if there was no response, or the client does not pass it on."""


class Unavailable(ExternalError):
    """No usable response: timeout, connection error or 5xx."""


class AdmissionFailed(Unavailable):
    """An admission webhook with ``failurePolicy: Fail`` does not work. Writes fail until it does."""


class Unreadable(Unavailable):
    """The response, or an object in it, exceeds a limit or has an unexpected form. The message does not quote it."""


class RateLimited(ExternalError):
    """The system requires a pause of ``retry_after`` seconds. Longer pauses than an hour count as an hour."""

    def __init__(self, message: str, retry_after: float) -> None:
        super().__init__(message)
        self.retry_after = min(max(0.0, retry_after), 3600.0)


class Conflict(ExternalError):
    """The object has changed since it was read."""


class Expired(ExternalError):
    """The requested resource version is no longer available."""


class NotFound(ExternalError):
    """The object or its kind does not exist."""


class AlreadyExists(ExternalError):
    """An object of that name already exists."""


class Rejected(ExternalError):
    """The system refuses the request: permission, admission or validation."""


class NotPersisted(PullbackError):
    """A rollback request is not stored yet, so its sender must not receive a success response."""


class ConfigurationError(PullbackError):
    """The configuration is invalid. The message names the file, the field and the expected value."""


class NotForwarded(OSError):
    """No port-forward leads to a Service. An OSError, because only that passes from a resolver through aiohttp."""
