"""The subresources `log` (of pods) and `scale` (of Deployments and ReplicaSets). Tests set the logs of containers."""

from collections.abc import Mapping
from typing import Any

from aiohttp import web

from daemon.sandbox.kubernetes_api.errors import JsonObject, bad_request, cause, invalid
from daemon.sandbox.kubernetes_api.managed_fields import timestamp
from daemon.sandbox.kubernetes_api.storage import StoredObject
from daemon.sandbox.kubernetes_api.targets import TRUE, Target

type LogKey = tuple[str, str, str]  # namespace, pod, container
CONTAINERS = ("containers", "initContainers", "ephemeralContainers")


class PodLogs:
    """Logs by (namespace, pod, container): of the current container, and of the one before the last restart."""

    def __init__(self) -> None:
        self.current: dict[LogKey, str | bytes] = {}
        self.previous: dict[LogKey, str | bytes] = {}

    def answer(self, target: Target, pod: JsonObject, query: Mapping[str, str]) -> web.Response:
        """Return the log that the query selects. Raises ApiError with the messages of API server and kubelet."""
        lines, max_bytes = _read_limits(target.name, query)
        container = _select_container(target.name, pod, query.get("container", ""))
        key = (target.namespace, target.name, container)

        if query.get("previous") in TRUE:
            log = self.previous.get(key)
            if log is None:
                raise bad_request(f'previous terminated container "{container}" in pod "{target.name}" not found')
        else:
            log = self.current.get(key)
            if log is None and not pod.get("spec", {}).get("nodeName"):
                # The pod has no node yet. The real server responds with 204.
                return web.Response(status=204)
            if log is None:
                _check_started(target.name, pod, container)

        raw = log.encode() if isinstance(log, str) else log or b""
        selected = raw.splitlines(keepends=True)
        selected = selected[-lines:] if lines else [] if lines == 0 else selected
        if query.get("timestamps") in TRUE:
            selected = [timestamp().encode() + b" " + line for line in selected]
        # A kubelet, too, applies limitBytes after tailLines, and therefore removes the newest bytes.
        return web.Response(body=b"".join(selected)[:max_bytes], content_type="text/plain")


def _read_limits(name: str, query: Mapping[str, str]) -> tuple[int | None, int | None]:
    found: dict[str, int | None] = {}
    for field, minimum, rule in (("tailLines", 0, "greater than or equal to 0"), ("limitBytes", 1, "greater than 0")):
        text = query.get(field)
        try:
            value = found[field] = None if text is None else int(text)
        except ValueError as error:
            raise bad_request(f'strconv.ParseInt: parsing "{text}": invalid syntax') from error
        if value is not None and value < minimum:
            causes = [cause(field, "FieldValueInvalid", f"Invalid value: {value}: must be {rule}")]
            raise invalid("", "PodLogOptions", name, causes)
    return found["tailLines"], found["limitBytes"]


def _select_container(pod: str, value: JsonObject, requested: str) -> str:
    spec = value.get("spec", {})
    names = {part: [str(c.get("name")) for c in spec.get(part) or ()] for part in CONTAINERS}
    if requested:
        if not any(requested in listed for listed in names.values()):
            raise bad_request(f"container {requested} is not valid for pod {pod}")
        return requested
    containers = names["containers"]
    init_containers = names["initContainers"]
    if len(containers) == 1:
        return containers[0]
    message = f"a container name must be specified for pod {pod}"
    if containers:
        message += f", choose one of: [{' '.join(containers)}]"
    if containers and init_containers:
        message += f" or one of the init containers: [{' '.join(init_containers)}]"
    raise bad_request(message)


def _check_started(pod: str, value: JsonObject, container: str) -> None:
    status = value.get("status", {})
    for part in ("containerStatuses", "initContainerStatuses"):
        for one in status.get(part) or ():
            waiting = (one.get("state") or {}).get("waiting")
            if one.get("name") == container and waiting and not one.get("restartCount"):
                message = f'container "{container}" in pod "{pod}" is waiting to start: {waiting.get("reason", "")}'
                raise bad_request(message)


FIELDS = ("name", "namespace", "uid", "resourceVersion", "creationTimestamp")


def to_scale(stored: StoredObject) -> JsonObject:
    value = stored.value
    spec = value.get("spec", {})
    status = value.get("status", {})
    labels = spec.get("selector", {}).get("matchLabels", {})
    selector = ",".join(f"{k}={v}" for k, v in sorted(labels.items()))
    replicas = spec.get("replicas", 0)
    return {
        "kind": "Scale",
        "apiVersion": "autoscaling/v1",
        "metadata": {f: value["metadata"][f] for f in FIELDS if f in value["metadata"]},
        # The real server omits 0 (omitempty).
        "spec": {"replicas": replicas} if replicas else {},
        "status": {"replicas": status.get("replicas", 0)} | ({"selector": selector} if selector else {}),
    }


def apply_scale(old: StoredObject, scale: Any) -> JsonObject:
    """Return the object with the replicas of the Scale."""
    if not isinstance(scale, dict) or scale.get("kind", "Scale") != "Scale":
        raise bad_request("the object provided is not a Scale")
    replicas = (scale.get("spec") or {}).get("replicas") or 0
    metadata = scale.get("metadata") or {}
    name = metadata.get("name", old.value["metadata"]["name"])
    if isinstance(replicas, bool) or not isinstance(replicas, int) or replicas < 0:
        message = f"Invalid value: {replicas}: must be greater than or equal to 0"
        raise invalid("autoscaling", "Scale", name, [cause("spec.replicas", "FieldValueInvalid", message)])
    value = old.copy()
    value.setdefault("spec", {})["replicas"] = replicas
    for field in ("name", "namespace", "uid", "resourceVersion"):
        if metadata.get(field):
            value["metadata"][field] = metadata[field]
    return value
