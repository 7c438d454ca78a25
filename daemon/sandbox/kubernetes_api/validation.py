"""Validates built-in kinds: required, invalid and immutable fields, with the messages of the real server."""

import re
from collections.abc import Callable, Iterator

from daemon.sandbox.kubernetes_api.errors import JsonObject, cause, invalid
from daemon.sandbox.kubernetes_api.resources import Resource, ResourceKey

CONFIG_KEY = re.compile(r"[-._a-zA-Z0-9]{1,253}")
CONFIG_KEY_RULE = "must consist of alphanumeric characters, '-', '_' or '.'"
MAX_CONFIG_BYTES = 1024 * 1024  # bytes of all values
REQUIRED: dict[ResourceKey, tuple[str, ...]] = {
    ("apps", "deployments"): ("selector", "template"),
    ("apps", "replicasets"): ("selector",),
}


def check_built_in(resource: Resource, value: JsonObject, old: JsonObject | None = None) -> None:
    """Raise ApiError (422) with every invalid field."""
    causes = list(_required(resource, value))
    if not causes and resource.group == "apps":
        causes = list(_template_errors(value))
    if validator := VALIDATORS.get(resource.key):
        causes += validator(value, old)
    if causes:
        raise invalid(resource.group, resource.kind, value["metadata"]["name"], causes)


def _required(resource: Resource, value: JsonObject) -> Iterator[JsonObject]:
    spec = value.get("spec") or {}
    for field in REQUIRED.get(resource.key, ()):
        if field not in spec:
            yield cause(f"spec.{field}", "FieldValueRequired", "Required value")


def _template_errors(value: JsonObject) -> Iterator[JsonObject]:
    spec = value.get("spec") or {}
    labels = ((spec.get("template") or {}).get("metadata") or {}).get("labels") or {}
    selector = (spec.get("selector") or {}).get("matchLabels") or {}
    if not selector.items() <= labels.items():
        message = "Invalid value: `selector` does not match template `labels`"
        yield cause("spec.template.metadata.labels", "FieldValueInvalid", message)


def _config_map_errors(value: JsonObject, old: JsonObject | None) -> Iterator[JsonObject]:
    size = 0
    for field in ("data", "binaryData"):
        for key, text in (value.get(field) or {}).items():
            size += len(text.encode())
            if not CONFIG_KEY.fullmatch(key) or key in {".", ".."} or key.startswith(".."):
                message = f"Invalid value: {key!r}: a valid config key {CONFIG_KEY_RULE}"
                yield cause(f"{field}[{key}]", "FieldValueInvalid", message)
    if size > MAX_CONFIG_BYTES:
        yield cause("", "FieldValueTooLong", f"Too long: may not be more than {MAX_CONFIG_BYTES} bytes")
    if old is not None and old.get("immutable"):
        for field in ("immutable", "data", "binaryData"):
            if (value.get(field) or {}) != (old.get(field) or {}):
                message = "Forbidden: field is immutable when `immutable` is set"
                yield cause(field, "FieldValueForbidden", message)


def _autoscaler_errors(value: JsonObject, old: JsonObject | None) -> Iterator[JsonObject]:  # noqa: ARG001
    spec = value["spec"]
    target = spec.get("scaleTargetRef") or {}
    for field in ("kind", "name"):
        if not target.get(field):
            yield cause(f"spec.scaleTargetRef.{field}", "FieldValueRequired", "Required value")
    minimum = spec.get("minReplicas")
    maximum = spec.get("maxReplicas", 0)
    if minimum is not None and minimum < 1:
        message = f"Invalid value: {minimum}: must be greater than or equal to 1"
        yield cause("spec.minReplicas", "FieldValueInvalid", message)
    if maximum < 1:
        yield cause("spec.maxReplicas", "FieldValueInvalid", f"Invalid value: {maximum}: must be greater than 0")
    if minimum is not None and maximum < minimum:
        message = f"Invalid value: {maximum}: must be greater than or equal to `minReplicas`"
        yield cause("spec.maxReplicas", "FieldValueInvalid", message)


def _job_errors(value: JsonObject, old: JsonObject | None) -> Iterator[JsonObject]:
    spec = value["spec"]
    pod = (spec.get("template") or {}).get("spec") or {}
    if not pod.get("containers"):
        yield cause("spec.template.spec.containers", "FieldValueRequired", "Required value")
    if pod.get("restartPolicy") not in {"Never", "OnFailure"}:
        message = 'Required value: valid values: "OnFailure", "Never"'
        yield cause("spec.template.spec.restartPolicy", "FieldValueRequired", message)
    for field in ("activeDeadlineSeconds", "backoffLimit", "completions", "parallelism", "ttlSecondsAfterFinished"):
        if spec.get(field, 0) < 0:
            message = f"Invalid value: {spec[field]}: must be greater than or equal to 0"
            yield cause(f"spec.{field}", "FieldValueInvalid", message)
    for field in ("completions", "completionMode", "selector", "template"):
        if old is not None and spec.get(field) != old["spec"].get(field):
            yield cause(f"spec.{field}", "FieldValueInvalid", "Invalid value: field is immutable")


VALIDATORS: dict[ResourceKey, Callable[[JsonObject, JsonObject | None], Iterator[JsonObject]]] = {
    ("", "configmaps"): _config_map_errors,
    ("autoscaling", "horizontalpodautoscalers"): _autoscaler_errors,
    ("batch", "jobs"): _job_errors,
}
