"""Answers the import of a path in ``module_names``."""

import importlib
import sys
from importlib.machinery import ModuleSpec
from types import ModuleType
from typing import Any

from daemon.compat.module_names import MODULES

_PREFIX = "daemon."


class _DividedModule(ModuleType):
    """Reads and sets each name in the first of its parts that has it."""

    _parts: tuple[ModuleType, ...] = ()

    def __getattr__(self, name: str) -> Any:
        if name == "__all__":
            return [one for part in self._parts for one in vars(part) if not one.startswith("_")]
        if (part := self._find_part(name)) is None:
            raise AttributeError(f"module {self.__name__!r} has no attribute {name!r}")
        return getattr(part, name)

    def __setattr__(self, name: str, value: Any) -> None:
        vars(self._find_part(name) or self)[name] = value

    def __dir__(self) -> list[str]:
        return sorted({*vars(self), *self.__all__})

    def _find_part(self, name: str) -> ModuleType | None:
        return None if name.startswith("__") else next((part for part in self._parts if name in vars(part)), None)


class _OldImports:
    """A finder and loader for ``sys.meta_path``. An old path with one successor gives the same module object."""

    def find_spec(self, name: str, _path: object = None, _target: object = None) -> ModuleSpec | None:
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
