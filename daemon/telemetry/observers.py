"""Combines several observers into one. If one observer fails, the others still receive the event."""

from collections.abc import Callable, Sequence
from typing import Any, cast

import structlog

from daemon.model import protocols

_log = structlog.get_logger("pullback")


class _ObserverChain:
    """Calls the same method of each observer."""

    def __init__(self, observers: Sequence[protocols.Observer]) -> None:
        self._observers = observers

    def __getattr__(self, name: str) -> Callable[..., None]:
        methods = [getattr(observer, name) for observer in self._observers]

        def call_each(*args: Any, **kwargs: Any) -> None:
            for method in methods:
                try:
                    method(*args, **kwargs)
                except Exception as error:  # noqa: BLE001 - an observer must not stop a rollback (invariant 2)
                    _log.error("observer.failed", method=name, exc_info=error)

        # The next call does not need __getattr__: every alert causes such calls.
        self.__dict__[name] = call_each
        return call_each


def combine(*observers: protocols.Observer) -> protocols.Observer:
    """An observer that forwards each event to all ``observers``."""
    return cast("protocols.Observer", _ObserverChain(observers))
