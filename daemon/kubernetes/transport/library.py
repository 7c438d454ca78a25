"""Imports the configuration and the HTTP client of kubernetes_asyncio without its model classes.

``import kubernetes_asyncio`` loads a class for each of the 700 types of the Kubernetes API. This takes half of the CPU
time of a command such as ``pullback status``. This module creates the packages without running their ``__init__.py``,
loads the modules that Pullback needs, and removes them from ``sys.modules``: other code imports the complete library as
usual. urllib3, which the library needs for basic authentication only, is loaded at its first use.
"""

import importlib
import importlib.util
import pathlib
import sys
import types
from typing import Any

_ROOT = "kubernetes_asyncio"
_EMPTY_PACKAGES = (_ROOT, f"{_ROOT}.client", f"{_ROOT}.client.models")


def _make_placeholder(name: str) -> types.ModuleType:
    """Imports the module when one of its attributes is read."""
    placeholder = types.ModuleType(name)
    vars(placeholder)["__getattr__"] = lambda attribute: getattr(importlib.import_module(name), attribute)
    return placeholder


def _import() -> tuple[Any, Any, Any]:
    client: Any = sys.modules.get(f"{_ROOT}.client") or importlib.import_module(f"{_ROOT}.client")
    client.Configuration = importlib.import_module(f"{_ROOT}.client.configuration").Configuration
    client.ApiClient = importlib.import_module(f"{_ROOT}.client.api_client").ApiClient
    return client.ApiClient, client.Configuration, importlib.import_module(f"{_ROOT}.config")


def _import_without_models() -> tuple[Any, Any, Any]:
    spec = importlib.util.find_spec(_ROOT)
    if spec is None or spec.origin is None:
        raise ImportError(f"{_ROOT} is not installed")
    for name in _EMPTY_PACKAGES:
        package = types.ModuleType(name)
        package.__path__ = [str(pathlib.Path(spec.origin).parent.joinpath(*name.split(".")[1:]))]
        sys.modules[name] = package
        parent, _, child = name.rpartition(".")
        if parent:
            setattr(sys.modules[parent], child, package)
    placeholder = sys.modules.setdefault("urllib3", _make_placeholder("urllib3"))
    try:
        return _import()
    finally:
        if placeholder.__spec__ is None:
            del sys.modules["urllib3"]
        for name in [name for name in sys.modules if name.partition(".")[0] == _ROOT]:
            del sys.modules[name]


if _ROOT in sys.modules:
    ApiClient, Configuration, config = _import()
else:
    ApiClient, Configuration, config = _import_without_models()
