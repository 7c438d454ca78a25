"""Finds configurations of Alertmanager and Prometheus in Kubernetes objects, and converts them to their file format."""

import base64
import dataclasses
import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, override

from daemon.monitoring.alertmanager.alert_routing import format_matcher
from daemon.setup.doctor import documents
from daemon.setup.doctor.documents import Document
from daemon.util import errors
from daemon.util.parsing.lenient import mapping

_ROUTE = ("route", "routes", 0)
_SECTIONS = frozenset({"route", "groups", "scrape_configs"})


@dataclasses.dataclass(frozen=True, slots=True)
class OperatorConfig(Document):
    """An ``AlertmanagerConfig``, below a root route as the operator merges it. Findings name its own fields."""

    original: Document = dataclasses.field(kw_only=True)

    @override
    def locate(self, *path: str | int) -> str:
        own = ("route", *path[len(_ROUTE) :]) if path[: len(_ROUTE)] == _ROUTE else path
        fields = (re.sub("_(.)", lambda found: found[1].upper(), one) if isinstance(one, str) else one for one in own)
        return self.original.locate("spec", *fields)


def unwrap(found: Sequence[Document]) -> list[Document]:
    """Replaces each object that contains configurations with the configurations themselves."""
    return [one for document in found for one in list(_read_embedded(document)) or [document]]


def _read_embedded(document: Document) -> Iterator[Document]:
    match document.data:
        case {"kind": "AlertmanagerConfig", "spec": {"route": {}} as spec}:
            config = _convert(spec)
            root = {"receiver": "the default receiver", "routes": [{**config["route"], "continue": True}]}
            yield OperatorConfig(document.source, {**config, "route": root}, original=document)
        case {"kind": "ConfigMap" | "Secret"}:
            for field in ("data", "stringData"):
                for name, text in mapping(document.data.get(field)).items():
                    is_encoded = (document.kind, field) == ("Secret", "data")
                    yield from _read_file(document.locate(field, name), str(text), is_encoded=is_encoded)


def _read_file(source: str, text: str, *, is_encoded: bool) -> list[Document]:
    try:
        found = documents.parse_yaml(source, base64.b64decode(text).decode() if is_encoded else text)
    except errors.ConfigurationError, ValueError:
        return []  # the object is then listed as not checked
    return [one for one in found if _SECTIONS & mapping(one.data).keys()]


def _convert(value: Any, field: str = "") -> Any:
    if isinstance(value, list):
        return [_convert(one, field) for one in value]
    if not isinstance(value, Mapping):
        return value
    if field.endswith("matchers"):
        operator = value.get("matchType") or ("=~" if value.get("regex") else "=")
        return format_matcher(str(value.get("name")), str(operator), str(value.get("value", "")))
    names = {key: re.sub("_match$", "_matchers", re.sub("([A-Z]+)", r"_\1", str(key)).lower()) for key in value}
    return {name: _convert(value[key], name) for key, name in names.items()}
