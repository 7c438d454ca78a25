"""Passes if a Kubernetes Job succeeds.

The template of the Job is in a ConfigMap in the canary's namespace. There is one Job for each revision, with a computed
name, so that other replicas and later calls find it. Its result applies to this revision. To run it again, delete the
Job.
"""

import asyncio
import datetime
import hashlib
import json
import re
from collections import deque
from collections.abc import Mapping
from typing import Annotated, Any

import pydantic

from daemon.kubernetes.client import KubernetesClient
from daemon.migrations.annotations import read_annotation
from daemon.model.gate import CheckResult, CheckTarget
from daemon.model.resources import CONFIG_MAPS, JOBS, PODS
from daemon.release.gates.checks import (
    TIMEOUT_MARGIN_SECONDS,
    CheckDependencies,
    CheckOptions,
    LimitedSeconds,
    failed,
    passed,
    shorten_to_end,
    undecided,
)
from daemon.release.gates.checks.templates import fill_known, read_variables
from daemon.traffic.ownership import Actor
from daemon.util import errors
from daemon.util.parsing import formats, strict_yaml
from daemon.util.parsing.lenient import at, mapping, sequence
from daemon.util.redaction import RedactionTimeoutError, Redactor

# -- the Job template

REVISION_ANNOTATION = "pullback.dev/revision"
"""The annotation that identifies the Jobs of Pullback. Its value is ``<canary>/<hash of the pod template>``."""
CHECK_ANNOTATION = "pullback.dev/check"

_MANAGED_BY = {"app.kubernetes.io/managed-by": "pullback"}
_MAX_TEMPLATE_LENGTH = 64 * 1024
"""The most characters in the template of a Job. PyYAML parses some hundred KB per second."""
_MIN_TTL_SECONDS = 60
"""How long a finished Job exists at least, so that all replicas can read its result."""
_MAX_NAME_LENGTH = 63
"""The most characters in the name of a Job. Its pods have the name as a label, which cannot be longer."""


def build_job_name(check: str, target: CheckTarget, *, per_weight: bool) -> str:
    """The name of the Job. All replicas compute the same name for the same check of the same revision.

    A Job that runs at each weight also runs again when the revision is analysed again.
    """
    attempt = f" {target.attempt}" if target.attempt > 1 else ""
    weight = f"{target.weight:g}{attempt}" if per_weight else ""
    # A revision includes the ConfigMaps and Secrets of its pods. Flagger reports them when the analysis has started.
    revision = f"{target.template_hash} {target.canary.config_hash}".rstrip()
    identity = "\n".join((target.canary.uid, str(target.canary.ref), check, revision, weight))
    digest = hashlib.sha256(identity.encode()).hexdigest()[:12]
    prefix = re.sub(r"[^a-z0-9-]+", "-", f"{target.canary.ref.name}-{check}".lower())
    return f"{prefix[: _MAX_NAME_LENGTH - 13].strip('-') or 'check'}-{digest}"


def build_job(
    template: str,
    name: str,
    check: str,
    target: CheckTarget,
    variables: Mapping[str, str],
    *,
    timeout: float,
    ttl: float,
) -> dict[str, Any]:
    """The Job to create, with ``timeout`` and ``ttl`` in seconds. Raises ValueError if the template is invalid."""
    document = fill_known(_parse(template), variables)
    metadata = _object(document, "metadata")
    spec = _object(document, "spec")
    pod = _object(_object(spec, "template"), "spec")

    # A failure must be visible immediately, and not after the six retries that Kubernetes has as its default.
    pod.setdefault("restartPolicy", "Never")
    spec.setdefault("backoffLimit", 0)
    own_ttl = spec.get("ttlSecondsAfterFinished", round(ttl))
    spec["ttlSecondsAfterFinished"] = max(own_ttl, _MIN_TTL_SECONDS) if isinstance(own_ttl, int) else own_ttl
    own_deadline = spec.get("activeDeadlineSeconds")
    deadline = max(1, round(timeout))
    spec["activeDeadlineSeconds"] = min(own_deadline, deadline) if isinstance(own_deadline, int) else deadline

    for field in ("initContainers", "containers"):
        containers = pod.get(field) or []
        if not isinstance(containers, list):
            raise ValueError(f"{field}: expected a list")  # noqa: TRY004 - about the content of the template
        for container in containers:
            _set_environment(container, _environment(target))

    job = {
        "apiVersion": JOBS.api_version,
        "kind": JOBS.kind,
        "metadata": {
            "namespace": target.canary.ref.namespace,
            "name": name,
            "labels": {**_object(metadata, "labels"), **_MANAGED_BY},
            "annotations": {
                **_object(metadata, "annotations"),
                REVISION_ANNOTATION: revision_value(target),
                CHECK_ANNOTATION: check,
            },
            **_owner_references(target),
        },
        "spec": spec,
    }
    _require_json(job)
    return job


def revision_value(target: CheckTarget) -> str:
    """The value of ``REVISION_ANNOTATION``."""
    return f"{target.canary.ref.name}/{target.template_hash}"


def _parse(template: str) -> dict[str, Any]:
    if len(template) > _MAX_TEMPLATE_LENGTH:
        raise ValueError(f"expected at most {_MAX_TEMPLATE_LENGTH} characters, got {len(template)}")
    try:
        # Variables are replaced after parsing, so that no value can add a line.
        document = strict_yaml.load(template, "template")
    except errors.ConfigurationError as error:
        raise ValueError(" ".join(str(error).split())[:200]) from error
    kind = document.get("kind") if isinstance(document, dict) else type(document).__name__
    if not isinstance(document, dict) or document.get("apiVersion") != JOBS.api_version or kind != JOBS.kind:
        raise ValueError(f"expected one {JOBS.kind} of {JOBS.api_version}, got {kind}")
    return document


def _require_json(document: Any) -> None:
    try:
        json.dumps(document, allow_nan=False)
    except TypeError as error:
        # YAML has dates, sets, and keys that are not strings.
        raise ValueError(f"expected only JSON values, with dates in quotes: {error}") from error


def _object(document: dict[str, Any], key: str) -> dict[str, Any]:
    """The object under this key. As in Kubernetes, ``null`` is the same as a missing key."""
    if document.get(key) is None:
        document[key] = {}
    value = document[key]
    if not isinstance(value, dict):
        raise ValueError(f"{key}: expected an object")  # noqa: TRY004 - about the content of the template
    return value


def _environment(target: CheckTarget) -> dict[str, str]:
    variables = {
        "PULLBACK_NAMESPACE": target.canary.ref.namespace,
        "PULLBACK_NAME": target.canary.ref.name,
        "PULLBACK_REVISION": target.canary.revision,
        "PULLBACK_TEMPLATE": target.template_hash,
        "PULLBACK_IMAGES": " ".join(target.images),
        "PULLBACK_WEIGHT": f"{target.weight:g}",
    }
    # Kubernetes expands $(NAME) in values, unless the dollar sign is written twice.
    return {name: value.replace("$", "$$") for name, value in variables.items()}


def _set_environment(container: Any, variables: Mapping[str, str]) -> None:
    if not isinstance(container, dict) or not isinstance(container.get("env") or [], list):
        problem = "containers: expected objects whose env is a list"
        raise ValueError(problem)  # noqa: TRY004 - about the content of the template
    names = tuple(variables)  # not a set: a name in the template can be unhashable
    others = [one for one in container.get("env") or () if not (isinstance(one, dict) and one.get("name") in names)]
    container["env"] = [*others, *({"name": name, "value": value} for name, value in variables.items())]


def _owner_references(target: CheckTarget) -> dict[str, Any]:
    """The metadata that makes the canary the owner of the Job, so that Kubernetes deletes both together."""
    canary = target.canary
    if not canary.uid:
        return {}
    owner = {
        "apiVersion": canary.object_kind.api_version,
        "kind": canary.object_kind.kind,
        "name": canary.object_ref.name,
        "uid": canary.uid,
    }
    return {"ownerReferences": [owner]}


# -- the check

KIND = "job"

_MIN_INTERVAL_SECONDS = 0.25
"""The time between the first two reads of the Job."""
_MAX_INTERVAL_SECONDS = 10.0
"""The longest time between two reads of the Job."""
_INTERVAL_GROWTH = 1.5
"""The factor by which the time between two reads of the Job grows."""

_MAX_QUOTED_LOG_LENGTH = 200
_MAX_LOG_BYTES = 8 * 1024
_MAX_LOG_LINES = 20
_MAX_PODS = 50
_MAX_STARTED_JOBS = 1000
_REDACTION_SECONDS = 1.0
_OBSTACLES = frozenset({
    "ErrImagePull", "ImagePullBackOff", "InvalidImageName", "ContainerCreating", "CreateContainerConfigError",
    "CreateContainerError", "StartError", "ContainerCannotRun", "ContainerStatusUnknown", "OOMKilled",
})  # fmt: skip


class Options(CheckOptions):
    """``kind: job``."""

    config_map: Annotated[str, pydantic.Field(pattern=r"^[a-z0-9]([-a-z0-9.]{0,251}[a-z0-9])?$")]
    """The ConfigMap with the template of the Job, in the canary's namespace."""
    key: Annotated[str, pydantic.Field(pattern=r"^[-._a-zA-Z0-9]{1,253}$")] = "job.yaml"
    """The key of the template in the ConfigMap. Variables are replaced in its texts. Other dollar signs do not
    change."""
    per_weight: bool = False
    """Run the Job at each weight, not once for the revision."""
    timeout: LimitedSeconds = 600.0
    """The longest time since the creation of the Job. Also its ``activeDeadlineSeconds``, unless the template has a
    shorter one."""
    keep: LimitedSeconds = 86_400.0
    """How long a finished Job exists (``ttlSecondsAfterFinished``), unless the template has another value. At least a
    minute."""
    quote_log: bool = False
    """Add the end of the Job's log to the result. Records, Events and chats then show it. Otherwise, a failure has the
    command that reads the log."""


def build(name: str, options: Options, dependencies: CheckDependencies) -> JobCheck:
    return JobCheck(name, options, dependencies)


class JobCheck:
    """The ``Check`` that creates a Job for the revision, and waits for its result."""

    def __init__(self, name: str, options: Options, dependencies: CheckDependencies) -> None:
        self._name = name
        self._options = options
        self._client = dependencies.client
        self._clock = dependencies.clock
        self._redactor = Redactor(dependencies.secret_patterns)
        self._started: deque[str] = deque(maxlen=_MAX_STARTED_JOBS)
        """UIDs of Jobs that had a running pod. Kubernetes deletes the pods of a Job at its deadline."""
        self.timeout = options.timeout + 2 * TIMEOUT_MARGIN_SECONDS
        self.once = options.once

    async def run(self, target: CheckTarget) -> CheckResult:
        name = build_job_name(self._name, target, per_weight=self._options.per_weight)
        job = await self._find_or_create(name, target)
        loop = asyncio.get_running_loop()
        deadline = loop.time() + self._options.timeout - self._age(job)
        interval = _MIN_INTERVAL_SECONDS
        while (completion := _read_completion(job)) is None:
            if at(job, "status", "ready") and job["metadata"]["uid"] not in self._started:
                self._started.append(job["metadata"]["uid"])
            if loop.time() >= deadline:
                break
            await asyncio.sleep(min(interval, max(0.0, deadline - loop.time())))
            interval = min(interval * _INTERVAL_GROWTH, _MAX_INTERVAL_SECONDS)
            job = await self._client.get(JOBS, target.canary.ref.namespace, name)
        return await self._build_result(job, completion)

    async def _find_or_create(self, name: str, target: CheckTarget) -> Mapping[str, Any]:
        namespace = target.canary.ref.namespace
        try:
            return _require_revision(await self._client.get(JOBS, namespace, name), target)
        except errors.NotFound:
            template = await self._read_template(namespace)

        options = self._options
        try:
            body = await asyncio.to_thread(
                build_job,
                template,
                name=name,
                check=self._name,
                target=target,
                variables=read_variables(target),
                timeout=options.timeout,
                ttl=options.keep,
            )
        except ValueError as error:
            raise errors.Rejected(f"{self._template_place(namespace)}: {error}") from error

        try:
            return await self._client.create(Actor(namespace), JOBS, namespace, body)
        except errors.AlreadyExists:  # another replica has created it in the meantime
            return _require_revision(await self._client.get(JOBS, namespace, name), target)

    async def _read_template(self, namespace: str) -> str:
        config_map = await self._client.get(CONFIG_MAPS, namespace, self._options.config_map)
        data = mapping(config_map.get("data"))
        if self._options.key not in data:
            existing = ", ".join(sorted(data))[:200] or "none"
            raise errors.Rejected(f"{self._template_place(namespace)}: no such key; existing keys: {existing}")
        return str(data[self._options.key])

    def _template_place(self, namespace: str) -> str:
        return f"ConfigMap {namespace}/{self._options.config_map}, key {self._options.key}"

    def _age(self, job: Mapping[str, Any]) -> float:
        created = formats.parse_time(job["metadata"].get("creationTimestamp"))
        if created is None:
            return 0.0
        # The time comes from the clock of the API server, without fractions of a second.
        return max(0.0, (self._clock.now() - created) / datetime.timedelta(seconds=1) - 1.0)

    async def _build_result(self, job: Mapping[str, Any], completion: tuple[bool, str] | None) -> CheckResult:
        name = job["metadata"]["name"]
        namespace = job["metadata"]["namespace"]
        log = await read_log_end(self._client, namespace, name, self._redactor) if self._options.quote_log else ""
        retry = f"run again: kubectl delete job {name} -n {namespace}"
        if cause := await self._find_other_cause(job, completion):
            return undecided(_join_detail(f"cannot decide: Job {name} {cause}", retry, log))
        hint = log or f"kubectl logs job/{name} -n {namespace}"
        if completion is None:
            problem = f"expected Job {name} to complete within {self._options.timeout:g} s, and it still runs"
            return failed(_join_detail(problem, retry, hint))
        has_succeeded, reason = completion
        if has_succeeded:
            return passed(_join_detail(f"Job {name} completed", "", log))
        return failed(_join_detail(f"expected Job {name} to complete, got {reason}", retry, hint))

    async def _find_other_cause(self, job: Mapping[str, Any], completion: tuple[bool, str] | None) -> str:
        """Why a Job that has not succeeded could not test the canary. Empty if it could."""
        if completion is not None and completion[0]:
            return ""
        metadata = job["metadata"]
        selector = f"batch.kubernetes.io/job-name={metadata['name']}"
        pods, _ = await self._client.list(PODS, metadata["namespace"], labels=selector, limit=_MAX_PODS)
        obstacles = [_find_obstacle(mapping(pod.get("status"))) for pod in pods]
        if pods:
            return f"could not run: {obstacles[0]}" if all(obstacles) else ""
        is_late = completion is None or completion[1].startswith("DeadlineExceeded")
        return (
            "reached its timeout, and no pod was seen to run"
            if is_late and metadata["uid"] not in self._started
            else ""
        )


def _find_obstacle(status: Mapping[str, Any]) -> str:
    """What the cluster reports about a pod that it has not started, or has stopped. Empty for other pods."""
    for condition in sequence(status.get("conditions")):
        if (condition.get("type"), condition.get("status")) in {
            ("DisruptionTarget", "True"),
            ("PodScheduled", "False"),
        }:
            return str(condition.get("reason") or condition["type"])
    for container in _list_containers(status):
        for state in mapping(container.get("state")).values():
            if state.get("reason") in _OBSTACLES:
                return str(state["reason"])
    reason = str(status.get("reason") or "")  # such as Evicted or OutOfcpu
    return "" if reason == "DeadlineExceeded" else reason


def _list_containers(status: Mapping[str, Any]) -> list[Mapping[str, Any]]:
    """The statuses of a pod's containers, those of its init containers first."""
    return [*sequence(status.get("initContainerStatuses")), *sequence(status.get("containerStatuses"))]


def _require_revision(job: Mapping[str, Any], target: CheckTarget) -> Mapping[str, Any]:
    """Returns the Job. Raises Rejected if Pullback has not created it for this revision."""
    annotations = mapping(at(job, "metadata", "annotations"))
    if read_annotation(annotations, REVISION_ANNOTATION) != revision_value(target):
        raise errors.Rejected(f"Job {job['metadata']['name']} exists and does not belong to this revision")
    return job


def _read_completion(job: Mapping[str, Any]) -> tuple[bool, str] | None:
    """Whether the Job has succeeded, and the reason of its failure. None while it runs."""
    for condition in sequence(at(job, "status", "conditions")):
        if condition.get("status") == "True" and condition.get("type") in {"Complete", "Failed"}:
            reason = ": ".join(filter(None, (condition.get("reason"), condition.get("message"))))
            return condition["type"] == "Complete", reason or "Failed"
    return None


def _join_detail(problem: str, retry: str, log: str) -> str:
    """Joins the parts of a detail. The log is last, because a long detail is cut at its end."""
    return "; ".join(part for part in (problem[:150], retry, log and f"log: {log}") if part)


async def read_log_end(client: KubernetesClient, namespace: str, job: str, redactor: Redactor) -> str:
    """The end of the log of the Job's newest pod, on one line without secrets. Empty if there is none.

    If the log cannot be read, the result contains the reason: this does not change the result of the check.
    """
    try:
        pods, _ = await client.list(PODS, namespace, labels=f"batch.kubernetes.io/job-name={job}", limit=_MAX_PODS)
        if not pods:
            return ""
        pod = max(pods, key=lambda one: str(one["metadata"].get("creationTimestamp") or ""))

        # A kubelet counts limitBytes from the first of these lines, so the limit must only stop endless logs.
        limit = str(16 * _MAX_LOG_BYTES)
        query = {"container": _choose_container(pod), "tailLines": str(_MAX_LOG_LINES), "limitBytes": limit}
        log, is_truncated = await client.read_log_tail(
            (namespace, pod["metadata"]["name"]), query, max_bytes=_MAX_LOG_BYTES
        )

        # If the log begins within a line, this line is removed: the patterns would not recognise half a secret.
        text = (log.partition(b"\n")[2] if is_truncated else log).decode(errors="replace")
        deadline = asyncio.get_running_loop().time() + _REDACTION_SECONDS
        return shorten_to_end(
            await redactor.redact_long(text, deadline=deadline, headless=True), _MAX_QUOTED_LOG_LENGTH
        )
    except (errors.ExternalError, RedactionTimeoutError) as error:
        return shorten_to_end(f"not readable ({error})", _MAX_QUOTED_LOG_LENGTH)


def _choose_container(pod: Mapping[str, Any]) -> str:
    """The container that has failed, or else the first one."""
    status = mapping(pod.get("status"))
    for one in _list_containers(status):
        if at(one, "state", "terminated", "exitCode"):
            return str(one["name"])
    return str(pod["spec"]["containers"][0]["name"])
