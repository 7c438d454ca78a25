"""Imports the configuration and the HTTP client of kubernetes_asyncio, without its model classes.

The library imports a class for each type of the Kubernetes API, which would take half of the CPU time of
``pullback status``. So while this module loads the library, the library's own imports are lazy.
"""

import sys

_usual_mode = sys.get_lazy_imports()
_usual_filter = sys.get_lazy_imports_filter()
sys.set_lazy_imports_filter(lambda importer, *_: importer.startswith("kubernetes_asyncio"))
sys.set_lazy_imports("all")
try:
    # Each name must be used here. A module that loads later would import the classes at once.
    from kubernetes_asyncio.client import ApiClient, Configuration
    from kubernetes_asyncio.config import ConfigException, load_kube_config_from_dict
finally:
    sys.set_lazy_imports(_usual_mode)
    sys.set_lazy_imports_filter(_usual_filter)

__all__ = ["ApiClient", "ConfigException", "Configuration", "load_kube_config_from_dict"]
