"""Error handling for functions that parse Kubernetes objects.

Users can create objects with an unexpected structure. Such an object must raise one kind of error, and must not affect
other objects."""

import contextlib
import functools
import pathlib
import traceback
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any, Concatenate

from daemon.util import errors

_UNEXPECTED = (ArithmeticError, AttributeError, LookupError, RecursionError, TypeError, ValueError)
"""Errors that Python raises if a value has another type or range than the code expects."""

type Parser[**P, T] = Callable[Concatenate[Mapping[str, Any], P], T]


def object_parser[**P, T](kind: str) -> Callable[[Parser[P, T]], Parser[P, T]]:
    """Decorates a function that parses objects of this kind: it raises only Unreadable for an unexpected form."""

    def decorate(parse: Parser[P, T]) -> Parser[P, T]:
        @functools.wraps(parse)
        def parse_or_raise_unreadable(document: Mapping[str, Any], /, *args: P.args, **kwargs: P.kwargs) -> T:
            try:
                return parse(document, *args, **kwargs)
            except _UNEXPECTED as error:
                raise errors.Unreadable(f"unexpected form of a {kind}: {describe_error(error)}") from None

        return parse_or_raise_unreadable

    return decorate


def parse_readable[T](parse: Callable[[Mapping[str, Any]], T], documents: Iterable[Mapping[str, Any]]) -> Iterator[T]:
    """Parses the documents and skips those that are unreadable."""
    for document in documents:
        with contextlib.suppress(errors.Unreadable):
            yield parse(document)


def describe_error(error: Exception) -> str:
    """The type and place of an error, without its message: the message may quote a secret of the object."""
    if isinstance(error, errors.Unreadable):
        return str(error)
    frames = traceback.extract_tb(error.__traceback__)
    place = f" in {pathlib.Path(frames[-1].filename).name}, line {frames[-1].lineno}" if frames else ""
    return type(error).__name__ + place
