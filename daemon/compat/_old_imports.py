"""Answers the import of a path in ``module_names``."""

import importlib
import sys
from collections.abc import Sequence
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from types import ModuleType
from typing import Any

from daemon.compat.module_names import MODULES, RETIRED

_PREFIX = "daemon."


class _DividedModule(ModuleType):
    """Reads each name from the first of its parts that has it, and sets it in all that have it."""

    _parts: tuple[ModuleType, ...] = ()

    def __init__(self, name: str) -> None:
        super().__init__(name)
        vars(self)["_originals"] = {}

    def __getattr__(self, name: str) -> Any:
        if name == "__all__":
            return [one for part in self._parts for one in vars(part) if not one.startswith("_")]
        for part in self._find_parts(name):
            return getattr(part, name)
        raise AttributeError(f"module {self.__name__!r} has no attribute {name!r}")

    def __setattr__(self, name: str, value: Any) -> None:
        if parts := self._find_parts(name):
            self._originals.setdefault(name, getattr(self, name))
        for part in parts or [self]:
            vars(part)[name] = value

    def __delattr__(self, name: str) -> None:
        """Tools that patch a name undo it in this way, because the name is not in this module itself."""
        if name in self._originals:
            setattr(self, name, self._originals[name])
            del self._originals[name]
        else:
            super().__delattr__(name)

    def __dir__(self) -> list[str]:
        return sorted({*vars(self), *self.__all__})

    def _find_parts(self, name: str) -> list[ModuleType]:
        return [part for part in self._parts if name in vars(part) and not name.startswith("__")]


class _RetiredNamesLoader(SourceFileLoader):
    """Loads a module that reads the names which it no longer has from its adapter in ``legacy``."""

    def exec_module(self, module: ModuleType) -> None:
        def read_retired(name: str) -> Any:
            adapter = _PREFIX + RETIRED[self.name.removeprefix(_PREFIX)]
            names = {} if name.startswith("_") else vars(importlib.import_module(adapter))
            if name not in names:
                raise AttributeError(f"module {self.name!r} has no attribute {name!r}")
            return names[name]

        super().exec_module(module)
        vars(module)["__getattr__"] = read_retired


class _OldImports:
    """A finder and loader for ``sys.meta_path``. An old path with one successor gives the same module object."""

    def find_spec(self, name: str, path: Sequence[str] | None = None, _target: object = None) -> ModuleSpec | None:
        if name.startswith(_PREFIX) and name.removeprefix(_PREFIX) in RETIRED:
            spec = PathFinder.find_spec(name, path)
            if spec is not None and spec.origin is not None:
                spec.loader = _RetiredNamesLoader(name, spec.origin)
            return spec
        parts = MODULES.get(name.removeprefix(_PREFIX)) if name.startswith(_PREFIX) else None
        return None if parts is None else ModuleSpec(name, self, is_package=not parts)  # type: ignore[arg-type]

    def create_module(self, spec: ModuleSpec) -> ModuleType:
        return _DividedModule(spec.name)

    def exec_module(self, module: ModuleType) -> None:
        parts = tuple(importlib.import_module(_PREFIX + one) for one in MODULES[module.__name__.removeprefix(_PREFIX)])
        vars(module)["_parts"] = parts
        if len(parts) == 1:
            sys.modules[module.__name__] = parts[0]


def _install() -> None:
    sys.meta_path.insert(0, _OldImports())
