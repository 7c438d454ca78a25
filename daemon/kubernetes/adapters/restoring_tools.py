"""Finds out from the metadata of an object whether a tool can undo a change of it by itself."""

from collections.abc import Mapping
from typing import Any

from daemon.model.resources import FIELD_MANAGER
from daemon.parsing.lenient import mapping, sequence, text

_WRITE_ONCE = frozenset({"helm", "Terraform", "before-first-apply", "flagger", FIELD_MANAGER})
_WRITE_ONCE_PREFIXES = ("kubectl", "pulumi")
"""Field managers that correct no drift. Any other one can belong to a controller that does."""
_GITOPS_DOMAINS = ("argocd.argoproj.io", "toolkit.fluxcd.io")


def can_be_restored(document: Mapping[str, Any]) -> bool:
    """All managers of the object count, because a field has no manager after Pullback has changed it once."""
    metadata = mapping(document.get("metadata"))
    keys = (*mapping(metadata.get("labels")), *mapping(metadata.get("annotations")))
    if any(key.partition("/")[0].endswith(_GITOPS_DOMAINS) for key in keys):
        return True
    entries = map(mapping, sequence(metadata.get("managedFields")))
    managers = {text(entry.get("manager")) for entry in entries if not entry.get("subresource")}
    return any(not manager.startswith(_WRITE_ONCE_PREFIXES) for manager in managers - _WRITE_ONCE)
