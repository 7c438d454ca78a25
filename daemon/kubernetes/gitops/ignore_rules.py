"""Reads the rules by which an ``Application``, a ``Kustomization`` or a ``HelmRelease`` ignores fields."""

import contextlib
import fnmatch
import re
from collections.abc import Iterator, Mapping

from daemon.model.rollback_status import FollowUpKind
from daemon.util import errors
from daemon.util.parsing import strict_yaml
from daemon.util.parsing.json_types import Json
from daemon.util.parsing.lenient import mapping, sequence, string_map, text
from daemon.util.parsing.pointers import split_pointer

_ANY = "*"
_MAX_EXPRESSION_LENGTH = 1000
_MAX_YAML_LENGTH = 16_000
_SHARED_RULES = "resource.customizations"
_JQ_FILTER = re.compile(r"select\((?:[^()]|\([^()]*\))*\)")
_JQ_STEP = re.compile(r'\."([^"]*)"|\["([^"]*)"\]|\[(\d*)\]|\.([A-Za-z_]\w*)')


def is_ignored(kind: FollowUpKind, spec: Json, document: Json, pointer: str) -> bool:
    """Whether the GitOps object with this ``spec`` does not compare a field of ``document`` with Git."""
    field = split_pointer(pointer)
    if kind is FollowUpKind.APPLICATION:
        paths = _list_argocd_paths(spec, document)
    else:
        holder = spec if kind is FollowUpKind.KUSTOMIZATION else mapping(spec.get("driftDetection"))
        paths = _list_flux_paths(holder, document)
    return any(
        len(path) <= len(field) and all(step in {_ANY, part} for step, part in zip(path, field, strict=False))
        for path in paths
    )


def add_shared_rules(spec: Json, config_map: Json, document: Json) -> Json:
    """Returns the ``spec`` of an Application plus the rules that ``argocd-cm`` has for the kind of ``document``."""
    data = mapping(config_map.get("data"))
    identity = _read_identity(document)
    name = f"{identity['group']}/{identity['kind']}".lstrip("/")
    texts = [data.get(f"{_SHARED_RULES}.ignoreDifferences.{one}") for one in (name.replace("/", "_"), "all")]
    older_form = read_yaml(data.get(_SHARED_RULES))
    texts += (mapping(older_form.get(one)).get("ignoreDifferences") for one in (name, "*/*"))
    rules = ({**read_yaml(one), "group": _ANY, "kind": _ANY} for one in texts if one)
    return {**spec, "ignoreDifferences": [*sequence(spec.get("ignoreDifferences")), *rules]}


def read_yaml(value: object) -> Json:
    """Parses a text as a YAML mapping. Empty if the text is invalid or too long."""
    if isinstance(value, str) and len(value) <= _MAX_YAML_LENGTH:
        with contextlib.suppress(errors.ConfigurationError):
            return mapping(strict_yaml.load(value, ""))
    return {}


def keeps_ignored_fields(kind: FollowUpKind, spec: Json) -> bool:
    """Whether an ignored field also keeps its value when the controller deploys a commit."""
    if kind is FollowUpKind.APPLICATION:
        return "RespectIgnoreDifferences=true" in sequence(mapping(spec.get("syncPolicy")).get("syncOptions"))
    return kind is FollowUpKind.KUSTOMIZATION


def skips_unchanged_objects(kind: FollowUpKind, spec: Json) -> bool:
    """Whether the controller does not write an object that differs only in ignored fields."""
    options = sequence(mapping(spec.get("syncPolicy")).get("syncOptions"))
    return kind is FollowUpKind.HELM_RELEASE or "ApplyOutOfSyncOnly=true" in options


def _read_identity(document: Json) -> dict[str, str]:
    metadata = mapping(document.get("metadata"))
    return {
        "group": text(document.get("apiVersion")).rpartition("/")[0],
        "kind": text(document.get("kind")),
        "namespace": text(metadata.get("namespace")),
        "name": text(metadata.get("name")),
    }


def _list_argocd_paths(spec: Json, document: Json) -> Iterator[list[str]]:
    identity = _read_identity(document)
    for rule in map(mapping, sequence(spec.get("ignoreDifferences"))):
        has_type = all(fnmatch.fnmatchcase(identity[key], text(rule.get(key))) for key in ("group", "kind"))
        if has_type and all(text(rule.get(key)) in {"", identity[key]} for key in ("namespace", "name")):
            pointers = (split_pointer(text(one)) for one in sequence(rule.get("jsonPointers")))
            expressions = (_split_jq_path(text(one)) for one in sequence(rule.get("jqPathExpressions")))
            yield from filter(None, (*pointers, *expressions))
            for entry in map(mapping, sequence(mapping(document.get("metadata")).get("managedFields"))):
                if entry.get("manager") in sequence(rule.get("managedFieldsManagers")):
                    yield from _list_managed_paths(entry)


def _list_managed_paths(entry: Json) -> Iterator[list[str]]:
    """The fields of ``spec`` that this field manager owns as a whole."""
    fields = mapping(mapping(entry.get("fieldsV1")).get("f:spec"))
    return (["spec", key.removeprefix("f:")] for key, parts in fields.items() if not parts)


def _split_jq_path(expression: str) -> list[str]:
    """Splits a jq path expression into its steps. A ``select`` counts as true for every entry."""
    steps = _JQ_STEP.findall(_JQ_FILTER.sub("", expression[:_MAX_EXPRESSION_LENGTH]))
    return ["".join(step) or _ANY for step in steps]


def _list_flux_paths(holder: Json, document: Json) -> Iterator[list[str]]:
    identity = _read_identity(document)
    metadata = mapping(document.get("metadata"))
    for rule in map(mapping, sequence(holder.get("ignore"))):
        target = string_map(rule.get("target"))
        if all(_matches(target.get(key, ""), value) for key, value in identity.items()) and all(
            _selects(target.get(f"{key}Selector", ""), string_map(metadata.get(f"{key}s")))
            for key in ("label", "annotation")
        ):
            yield from (split_pointer(one) for one in sequence(rule.get("paths")) if isinstance(one, str))


def _matches(pattern: str, value: str) -> bool:
    """Whether ``value`` matches a pattern in the target of a Flux rule.

    Flux takes a regular expression. This reads only alternatives and ``.*``, whose time to match has a limit.
    """
    choices = pattern.strip("^$()").split("|")
    return not pattern or any(fnmatch.fnmatchcase(value, one.replace(".*", "*").replace("\\", "")) for one in choices)


def _selects(selector: str, values: Mapping[str, str]) -> bool:
    """Whether a selector matches ``values``. Requirements other than ``key`` and ``key=value`` select nothing."""
    requirements = (one.strip().replace("==", "=").partition("=") for one in selector.split(",") if one.strip())
    return all(key in values and (not sign or values[key] == value) for key, sign, value in requirements)
