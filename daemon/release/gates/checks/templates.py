"""Variables in the options of checks: names and numbers of the canary that is checked, never labels of an alert.

``$namespace`` and ``${namespace}`` are replaced, ``$$`` is a dollar sign. In PromQL and matchers, values are quoted.
All other values consist of letters, digits, ``.``, ``_`` and ``-``, so that no value can change the structure of a URL.
"""

import math
import re
import string
from collections.abc import Callable, Mapping
from typing import Annotated, Any

import pydantic

from daemon.model.gate import CheckTarget
from daemon.monitoring.promql import templates as promql
from daemon.settings.fields import check_http_url
from daemon.util import errors

VARIABLES = (
    "namespace", "name", "workload", "primary", "service", "canary_service", "stable_service", "revision", "template",
    "version", "weight", "window",
)  # fmt: skip
"""The names of all variables.

- ``namespace``: that of the pods.
- ``primary``: the stable workload.
- ``revision``: as Flagger names it, and empty until it does (at confirm-rollout).
- ``template``: a hash of the pod template.
- ``version``: the version label of the pods, or else their image tag.
- ``weight``: in percent.
- ``window``: a duration in the format of Prometheus, such as ``90s``.
"""

SAMPLE = dict.fromkeys(VARIABLES, "x-x") | {"weight": "5", "window": "60s"}
"""A sample value of each variable, for the validation of the configuration."""

_UNKNOWN = {
    "version": "$version is not known: the pods have no version label, and their image has no tag",
    "canary_service": "$canary_service is not known: no Service selects only the canary pods",
}
"""Variables that must not be empty, because the template would then select other pods or images than it means."""

_SAFE_VALUE = re.compile(r"[A-Za-z0-9._-]{0,253}")
_NAMES = "|".join(VARIABLES)
# A variable in a document that can contain other dollar signs. A second dollar sign prevents the replacement.
_VARIABLE = re.compile(rf"(?P<escape>\$)?\$(?:\{{(?P<braced>{_NAMES})\}}|(?P<plain>{_NAMES})(?![A-Za-z0-9_]))")

_MAX_LEVELS = 60
"""How deeply the values of a document can be nested."""
_MAX_VALUES = 5_000
"""The most values in a document. With YAML aliases, a small file can contain very many values."""


# -- validation of the configuration


def check_template(template: str) -> str:
    """Returns the template. Raises ValueError if it has an unknown variable."""
    parsed = string.Template(template)
    if not parsed.is_valid():
        raise ValueError("a dollar sign that begins no variable; write $$ for the sign itself")
    unknown = set(parsed.get_identifiers()) - set(VARIABLES)
    if unknown:
        raise ValueError(f"unknown variable ${min(unknown)}; existing variables: {', '.join(VARIABLES)}")
    return template


def _check_query(template: str) -> str:
    promql.fill(check_template(template), SAMPLE)
    return template


def _check_url(template: str) -> str:
    check_http_url(string.Template(check_template(template)).substitute(SAMPLE))
    return template


def _check_document(document: Any) -> Any:
    for text in _collect_texts(document):
        check_template(text)
    return document


Template = Annotated[str, pydantic.Field(min_length=1), pydantic.AfterValidator(check_template)]
"""A text with variables."""

QueryTemplate = Annotated[str, pydantic.Field(min_length=1), pydantic.AfterValidator(_check_query)]
"""PromQL with variables within its strings. ``$window`` and ``$weight`` can also be elsewhere."""

UrlTemplate = Annotated[str, pydantic.AfterValidator(_check_url)]
"""An http or https URL with variables."""

DocumentTemplate = Annotated[Any, pydantic.AfterValidator(_check_document)]
"""A text with variables, or JSON with variables in its strings."""


# -- replacement


def read_variables(target: CheckTarget) -> dict[str, str]:
    """The values of all variables. Raises Rejected for a value that is not a valid name."""
    variables = _read_unchecked(target)
    for name, value in variables.items():
        if not _SAFE_VALUE.fullmatch(value):
            raise errors.Rejected(f"${name} has an invalid value: expected letters, digits and .-_ only, got {value!r}")
    return variables


def _read_unchecked(target: CheckTarget) -> dict[str, str]:
    canary = target.canary
    return {
        "namespace": canary.workload_namespace,
        "name": canary.ref.name,
        "workload": canary.workload,
        "primary": canary.stable_workload,
        "service": canary.service,
        "canary_service": target.canary_service,
        "stable_service": canary.stable_service,
        "revision": canary.revision,
        "template": target.template_hash,
        "version": target.version,
        "weight": f"{target.weight:g}",
        "window": format_prometheus_duration(target.window),
    }


def format_prometheus_duration(seconds: float) -> str:
    """Formats seconds as a duration of Prometheus. The result is at least ``1ms``, because Prometheus accepts no window
    of length 0."""
    milliseconds = max(1, math.ceil(seconds * 1000))
    return f"{milliseconds // 1000}s" if milliseconds % 1000 == 0 else f"{milliseconds}ms"


def fill(template: str, target: CheckTarget) -> str:
    """Replaces the variables of a valid template. Raises Rejected if one of them is unknown."""
    _require_known([template], target)
    return string.Template(template).substitute(read_variables(target))


def fill_query(template: str, target: CheckTarget) -> str:
    """Replaces the variables of PromQL or a matcher with quoted values. Raises Rejected like ``fill``."""
    _require_known([template], target)
    try:
        return promql.fill(template, _read_unchecked(target))
    except ValueError as error:
        raise errors.Rejected(f"the variables of the query cannot be replaced: {error}") from error


def fill_sample(template: str) -> str:
    """A matcher with sample values, for the validation of the configuration. Raises ValueError."""
    return promql.fill(template, SAMPLE)


def fill_document(document: Any, target: CheckTarget) -> Any:
    """Replaces the variables in the strings of a valid document. Keys do not change. Raises Rejected like ``fill``."""
    _require_known(_collect_texts(document), target)
    variables = read_variables(target)
    return _transform_texts(document, lambda text: string.Template(text).substitute(variables))


def fill_known(document: Any, variables: Mapping[str, str]) -> Any:
    """Replaces only known variables, for documents with other dollar signs, such as shell scripts.

    ``$$name`` becomes ``$name``. Raises ValueError for a document that is too large or contains itself, and for one
    that needs an unknown variable.
    """

    def replace(found: re.Match[str]) -> str:
        if found["escape"]:
            return found.group()[1:]
        name = found["braced"] or found["plain"]
        if name in _UNKNOWN and not variables[name]:
            raise ValueError(_UNKNOWN[name])
        return variables[name]

    return _transform_texts(document, lambda text: _VARIABLE.sub(replace, text))


def _require_known(templates: list[str], target: CheckTarget) -> None:
    used = {*string.Template(one).get_identifiers() for one in templates}
    variables = _read_unchecked(target)
    for name, problem in _UNKNOWN.items():
        if name in used and not variables[name]:
            raise errors.Rejected(problem)


# -- documents


def _transform_texts(document: Any, transform: Callable[[str], str]) -> Any:
    """A copy of the document with other strings. Raises ValueError for a document that is too large."""
    values = 0

    def copy(value: Any, level: int) -> Any:
        nonlocal values
        values += 1
        if values > _MAX_VALUES or level > _MAX_LEVELS:
            raise ValueError(f"expected at most {_MAX_VALUES} values on {_MAX_LEVELS} levels")
        if isinstance(value, str):
            return transform(value)
        if isinstance(value, Mapping):
            return {key: copy(inner, level + 1) for key, inner in value.items()}
        if isinstance(value, list | tuple):
            return [copy(inner, level + 1) for inner in value]
        return value

    return copy(document, 0)


def _collect_texts(document: Any) -> list[str]:
    texts: list[str] = []

    def collect(text: str) -> str:
        texts.append(text)
        return text

    _transform_texts(document, collect)
    return texts
