"""Decorators that let a class or function accept the calls of earlier releases. Type checkers reject these calls."""

import dataclasses
import functools
import inspect
import pkgutil
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any, Protocol, TypeVar, cast

_Function = TypeVar("_Function", bound=Callable[..., Any])
_Class = TypeVar("_Class", bound=type)


class Decorator(Protocol):
    def __call__(self, function: _Function, /) -> _Function: ...


def adapts(name: str, convert: Callable[[Any], Any], *, was_optional: bool = False) -> Callable[[_Function], _Function]:
    """Passes the argument ``name`` through ``convert``, which gets ``None`` for an optional one that is missing."""

    def decorate(function: _Function) -> _Function:
        signature = inspect.signature(function)
        parameters = signature.parameters.values()
        signature = signature.replace(
            parameters=[one.replace(default=None) if was_optional and one.name == name else one for one in parameters]
        )

        def call(*args: Any, **kwargs: Any) -> Any:
            bound = signature.bind(*args, **kwargs)
            bound.arguments[name] = convert(bound.arguments.get(name))
            return function(*bound.args, **bound.kwargs)

        return _wrap(function, call, signature)

    return decorate


def replaces(name: str, removed: Sequence[str], build: Callable[[Mapping[str, Any]], Any]) -> Decorator:
    """For a new keyword argument. If a call lacks it, ``build`` derives it from the other and the ``removed`` ones."""

    def decorate(function: _Function) -> _Function:
        parameters = dict(inspect.signature(function).parameters)
        new = parameters.pop(name).replace(default=None)
        kept = list(parameters.values())
        signature = inspect.Signature([*kept, *(new.replace(name=one, kind=kept[-1].kind) for one in removed), new])

        def call(*args: Any, **kwargs: Any) -> Any:
            if kwargs.get(name) is not None:
                return function(*args, **kwargs)
            given = signature.bind(*args, **kwargs).arguments
            return function(**{key: value for key, value in given.items() if key in parameters}, **{name: build(given)})

        return _wrap(function, call, signature)

    return decorate


def _wrap(function: _Function, call: Callable[..., Any], signature: inspect.Signature) -> _Function:
    async def call_async(*args: Any, **kwargs: Any) -> Any:
        return await call(*args, **kwargs)

    adapted = functools.wraps(function)(call_async if inspect.iscoroutinefunction(function) else call)
    vars(adapted)["__signature__"] = signature
    return cast(_Function, adapted)


def was_optional(name: str, build_default: Callable[[], Any]) -> Callable[[_Function], _Function]:
    return adapts(name, lambda value: build_default() if value is None else value, was_optional=True)


def read_path(value: Any, path: str) -> Any:
    return functools.reduce(getattr, path.split("."), value)


def replace_path(value: Any, path: str, new: Any) -> Any:
    """A copy of nested frozen dataclasses, with another value at a path such as ``zero.since``."""
    name, _, rest = path.partition(".")
    return dataclasses.replace(value, **{name: replace_path(getattr(value, name), rest, new) if rest else new})


def accept_old_fields(cls: type, old_order: Iterable[str], setters: Mapping[str, Callable[[Any, Any], None]]) -> None:
    """Lets the constructor take the fields of an earlier release, in their order. ``setters`` stores the moved ones."""
    initialize, order = vars(cls)["__init__"], tuple(old_order)
    current = dict(inspect.signature(cls).parameters)

    @functools.wraps(initialize)
    def call(self: Any, *args: Any, **kwargs: Any) -> None:
        if args:
            if len(args) > len(order) or not kwargs.keys().isdisjoint(order[: len(args)]):
                raise TypeError(f"{cls.__name__}() got too many positional arguments")
            kwargs.update(zip(order, args, strict=False))
        if kwargs.keys().isdisjoint(setters):
            initialize(self, **kwargs)
            return
        initialize(self, **{name: value for name, value in kwargs.items() if name not in setters})
        for name in filter(kwargs.__contains__, setters):
            setters[name](self, kwargs[name])

    kind = inspect.Parameter.POSITIONAL_OR_KEYWORD
    parameters = [current.pop(name, inspect.Parameter(name, kind, default=None)).replace(kind=kind) for name in order]
    parameters += [one.replace(kind=inspect.Parameter.KEYWORD_ONLY) for one in current.values()]
    vars(call)["__signature__"] = inspect.Signature([inspect.Parameter("self", kind), *parameters])
    cls.__init__ = call  # type: ignore[misc]


def ignore_removed_fields(cls: type, old_order: Sequence[str], initial: str) -> None:
    """For the state of a computation that no longer takes place. ``initial`` names a table of what it reads as."""
    removed = set(old_order) - inspect.signature(cls).parameters.keys()
    accept_old_fields(cls, old_order, dict.fromkeys(removed, lambda _instance, _value: None))

    def read(name: str, _instance: object) -> Any:
        return pkgutil.resolve_name(initial)[name]

    for name in removed:
        setattr(cls, name, property(functools.partial(read, name)))


def with_flat_fields(old_fields: Mapping[str, str | None]) -> Callable[[_Class], _Class]:
    """For a frozen dataclass whose fields have moved into parts. ``old_fields`` has the new path of each moved one."""

    def write(path: str, instance: Any, value: Any) -> None:
        part, _, rest = path.partition(".")
        object.__setattr__(instance, part, replace_path(getattr(instance, part), rest, value))

    def decorate(cls: _Class) -> _Class:
        moved = {name: path for name, path in old_fields.items() if path is not None}
        accept_old_fields(cls, old_fields, {name: functools.partial(write, path) for name, path in moved.items()})
        for name, path in moved.items():
            setattr(cls, name, property(functools.partial(read_path, path=path)))
        return cls

    return decorate
