"""Formats the evidence for people: the state of the canary's pods, their events, and the diff against stable."""

import asyncio
import datetime
import difflib
import hashlib
import hmac
import json
import re
import secrets
from collections.abc import Iterable, Iterator, Mapping
from typing import Any, override

import yaml

from daemon.follow_ups.evidence.clients import collector
from daemon.follow_ups.evidence.clients.collector import CollectedEvidence, EvidenceLimits
from daemon.model.canary import Canary
from daemon.model.rollback import Rollback
from daemon.util.parsing import formats
from daemon.util.parsing.json_types import Json
from daemon.util.parsing.lenient import at, mapping, sequence, text
from daemon.util.redaction import REDACTED, Redactor

# -- summary.txt and events.txt


_MAX_MESSAGE_LENGTH = 4096
"""The most characters that are copied of a message. A container can leave a termination message of 4 KiB."""
_UNKNOWN_TIME = datetime.datetime.min.replace(tzinfo=datetime.UTC)
_NEVER_RAN_REASONS = frozenset({"StartError", "ContainerCannotRun"})
"""The reasons for the end of a container that has never run. After any other end, the message is the container's own,
and can be the end of its log."""
_BEFORE_OUTPUT = re.compile(
    r"probe (?:failed|warning)(?=: (?!HTTP probe failed with statuscode: \d+$|Get \"|dial tcp |timeout: ))"
    r"|lifecycle hook"
)
"""After these words, the kubelet quotes what a probe or a hook has printed or answered."""


def write_summary(
    canary: Canary,
    record: Rollback,
    collected: CollectedEvidence,
    missing: Iterable[str],
    now: datetime.datetime,
    redactor: Redactor,
    limits: EvidenceLimits,
) -> str:
    lines = [
        f"canary      {canary.ref} ({canary.phase or 'no phase'})",
        f"revision    {record.revision or canary.revision}",
        f"rollback    {record.namespace}/{record.name}",
        f"reason      {_redact_line(record.reason, redactor)}",
        f"collected   {formats.format_time(now)}",
        *_describe_workload("canary", canary.workload, collected.canary),
        *(_describe_workload("stable", canary.stable_workload, collected.stable) if canary.stable_workload else ()),
        f"pods        {collected.pod_count}, {len(collected.pods)} of them below",
        *(() if limits.log_lines else _describe_search(canary, record, collected)),
        "",
    ]
    for pod in collected.pods:
        lines += [*describe_pod(pod, redactor, limits), ""]
    if collected.kept_pod:
        lines += ["kept from before the rollback:", collected.kept_pod, ""]
    entries = list(missing)
    lines += ["missing:", *(f"  {one}" for one in entries)] if entries else ["nothing is missing"]
    return "\n".join(lines) + "\n"


def _describe_search(canary: Canary, record: Rollback, collected: CollectedEvidence) -> Iterator[str]:
    yield f"logs        not copied (evidence.log_lines); search your log store in namespace {canary.workload_namespace}"
    yield f"{'':<11} for the pods and containers below; the rollback began at {formats.format_time(record.started_at)}"
    if others := collected.pod_names - set(map(collector.pod_name, collected.pods)):
        yield f"other pods  {', '.join(sorted(others))}"


def write_events(events: Iterable[Json], redactor: Redactor, limits: EvidenceLimits) -> str:
    """The text of ``events.txt``: the newest ``limits.events`` in the order of their time, each on one line."""
    unique = {str(at(event, "metadata", "uid") or id(event)): event for event in events}
    ordered = sorted(unique.values(), key=_last_seen)
    newest = ordered[-limits.events :] if limits.events else []
    lines = [f"... cut: {len(ordered) - len(newest)} older events ..."] if len(newest) < len(ordered) else []
    lines += [_describe_event(event, redactor, limits) for event in newest]
    return "\n".join(lines or ["there are no events"]) + "\n"


def _describe_workload(role: str, name: str, workload: Json | None) -> Iterator[str]:
    if workload is None:
        yield f"{role:<11} {name}: could not be read"
        return
    spec = mapping(workload.get("spec"))
    ready = int(at(workload, "status", "readyReplicas") or 0)
    yield f"{role:<11} {name}: {ready} of {spec.get('replicas', 1)} pods ready"
    for one in sequence(at(spec, "template", "spec", "containers")):
        yield f"{'':<11} {one.get('name')}: {one.get('image')}"


def describe_pod(pod: Json, redactor: Redactor, limits: EvidenceLimits) -> Iterator[str]:
    status = mapping(pod.get("status"))
    phase = status.get("phase") or "Unknown"
    ready = "ready" if collector.is_ready(pod) else "not ready"
    deleting = ", being deleted" if pod["metadata"].get("deletionTimestamp") else ""
    yield f"pod {collector.pod_name(pod)}: {phase}, {ready}, restarts {collector.count_restarts(pod)}{deleting}"
    node = at(pod, "spec", "nodeName") or "none"
    yield f"  created {pod['metadata'].get('creationTimestamp')}, node {node}"
    if status.get("reason") or status.get("message"):
        yield f"  {text(status.get('reason'))}: {_redact_line(status.get('message'), redactor)}"

    for condition in sequence(status.get("conditions")):
        reason = f"{text(condition.get('reason'))} {_redact_line(condition.get('message'), redactor)}".strip()
        if reason and condition.get("status") != "True":
            yield f"  condition {condition.get('type')} {condition.get('status')}: {reason}"

    for field, one in collector.container_statuses(pod):
        kind = "init container" if field == "initContainerStatuses" else "container"
        ready = "ready" if one.get("ready") else "not ready"
        yield f"  {kind} {one.get('name')}: {ready}, restarts {int(one.get('restartCount') or 0)}, {one.get('image')}"
        yield from _describe_state("now", mapping(one.get("state")), redactor, limits)
        yield from _describe_state("before", mapping(one.get("lastState")), redactor, limits)


def _describe_state(when: str, states: Json, redactor: Redactor, limits: EvidenceLimits) -> Iterator[str]:
    for kind, state in states.items():
        parts = [f"    {when:<6} {kind}", text(at(state, "reason"))]
        if kind == "terminated":
            signal = state.get("signal")
            parts.append(f"exit code {state.get('exitCode', 0)}" + (f", signal {signal}" if signal else ""))
            parts.append(f"{state.get('startedAt') or '?'} to {state.get('finishedAt') or '?'}")
        elif started_at := at(state, "startedAt"):
            parts.append(f"since {started_at}")
        yield " ".join(part for part in parts if part)
        if limits.log_lines or kind != "terminated" or text(at(state, "reason")) in _NEVER_RAN_REASONS:
            message = _redact(_cut_output(at(state, "message"), limits), redactor)
            yield from (f"           | {line}" for line in message.splitlines())


def _cut_output(message: object, limits: EvidenceLimits) -> str:
    whole = text(message)
    found = None if limits.log_lines else _BEFORE_OUTPUT.search(whole)
    return f"{whole[: found.end()]} ... output not copied ..." if found else whole


def _describe_event(event: Json, redactor: Redactor, limits: EvidenceLimits) -> str:
    involved = mapping(event.get("involvedObject"))
    last_seen = _last_seen(event)
    return "  ".join(
        (
            "unknown time" if last_seen == _UNKNOWN_TIME else last_seen.strftime("%Y-%m-%dT%H:%M:%SZ"),
            str(event.get("type") or "-"),
            f"{involved.get('kind') or '-'}/{involved.get('name') or '-'}",
            str(event.get("reason") or "-"),
            _redact_line(_cut_output(event.get("message"), limits), redactor) or "-",
            f"x{at(event, 'series', 'count') or event.get('count') or 1}",
        )
    )


def _last_seen(event: Json) -> datetime.datetime:
    """When an event last occurred. Each component that writes events fills in other time fields."""
    times = (
        at(event, "series", "lastObservedTime"),
        event.get("lastTimestamp"),
        event.get("eventTime"),
        event.get("firstTimestamp"),
        at(event, "metadata", "creationTimestamp"),
    )
    return next((time for one in times if (time := formats.parse_time(one)) is not None), _UNKNOWN_TIME)


def _redact(message: object, redactor: Redactor) -> str:
    redacted = redactor.redact(text(message))
    return redacted if len(redacted) <= _MAX_MESSAGE_LENGTH else redacted[:_MAX_MESSAGE_LENGTH] + " ... cut ..."


def _redact_line(message: object, redactor: Redactor) -> str:
    """The message on one line."""
    return " ".join(_redact(message, redactor).split())


# -- the diff of the pod templates, without secrets

_MAX_TEMPLATE_LENGTH = 256 * 1024
"""The most characters of JSON in a pod template that is compared. Larger templates would take seconds."""
_COMMAND_FIELDS = frozenset({"args", "command"})
_UNREDACTED_FIELDS = frozenset({"image"})
"""The fields that are never redacted. For a pattern, the tag of an image looks like a password after a colon."""


async def compare_templates(
    stable: Mapping[str, Any] | None, canary: Mapping[str, Any] | None, redactor: Redactor
) -> str:
    """A unified diff of the pod templates of stable and canary. Its header says if one of the templates does not exist.

    Each redacted value has a mark such as ``#1a2b``. Equal marks in one diff mean equal values, so that a changed
    secret is visible. References to Secrets stay references.
    """
    if any(len(json.dumps(one)) > _MAX_TEMPLATE_LENGTH for one in (stable, canary)):
        return "the pod templates are too large for a comparison\n"
    # In a thread, because PyYAML and difflib are slow and would block the event loop.
    return await asyncio.to_thread(_compare, stable, canary, _TemplateRedactor(redactor))


def redact_templates(templates: Iterable[Json], redactor: Redactor) -> list[Json]:
    """Copies of pod templates, with the marks of ``compare_templates`` instead of secrets. Templates that are too large
    are left out."""
    marking = _TemplateRedactor(redactor)
    return [marking.redact(one) for one in templates if len(json.dumps(one)) <= _MAX_TEMPLATE_LENGTH]


def _compare(stable: Mapping[str, Any] | None, canary: Mapping[str, Any] | None, redactor: _TemplateRedactor) -> str:
    before, after = (_write_yaml(template, redactor) for template in (stable, canary))
    lines = list(difflib.unified_diff(before, after, "stable", "canary", n=5, lineterm=""))
    if stable is None or canary is None:
        lines.insert(0, f"# the {'stable' if stable is None else 'canary'} workload does not exist")
    return "\n".join(lines or ["the pod templates do not differ"]) + "\n"


def _write_yaml(template: Mapping[str, Any] | None, redactor: _TemplateRedactor) -> list[str]:
    if template is None:
        return []
    dump: str = yaml.dump(redactor.redact(template), Dumper=_Dumper, sort_keys=True, allow_unicode=True, width=4096)
    return dump.splitlines()


class _TemplateRedactor:
    """Redacts the strings of a pod template. A name such as DB_PASSWORD shows that its value is a secret."""

    def __init__(self, redactor: Redactor) -> None:
        self._redactor = redactor
        self._key = secrets.token_bytes(16)

    def redact(self, value: Any, field: str = "") -> Any:
        """A copy of a value without secrets. ``field`` is the name of the field that contains it."""
        if isinstance(value, Mapping):
            return self._redact_object(value, field)
        if isinstance(value, list):
            if field in _COMMAND_FIELDS:
                return self._redact_command(value)
            return [self.redact(one, field) for one in value]
        if isinstance(value, str) and field not in _UNREDACTED_FIELDS:
            return self._mark(value, self._redactor.redact(value))
        return value

    def _redact_object(self, document: Mapping[str, Any], field: str) -> dict[str, Any]:
        name = document.get("name")
        value = document.get("value")
        if isinstance(name, str) and isinstance(value, str):  # an environment variable or a header
            others = {key: self.redact(one, key) for key, one in document.items() if key != "value"}
            return {**others, "value": self._mark(value, self._redactor.redact_value(name, value))}
        if field == "annotations":
            return {
                key: self._mark(str(one), self._redactor.redact_value(key, str(one))) for key, one in document.items()
            }
        return {str(key): self.redact(one, str(key)) for key, one in document.items()}

    def _redact_command(self, arguments: list[Any]) -> list[Any]:
        """Redacts the arguments of a command. An argument after an option counts as the value of this option."""
        redacted: list[Any] = []
        option = ""
        for argument in arguments:
            if not isinstance(argument, str):
                redacted.append(argument)
            elif option and not argument.startswith("-"):
                redacted.append(self._mark(argument, self._redactor.redact_value(option, argument)))
            else:
                redacted.append(self.redact(argument))
            is_option = isinstance(argument, str) and argument.startswith("-") and "=" not in argument
            option = argument if is_option else ""
        return redacted

    def _mark(self, value: str, redacted: str) -> str:
        if redacted == value or REDACTED not in redacted:
            return redacted
        mark = hmac.new(self._key, value.encode(errors="replace"), hashlib.sha256).hexdigest()[:4]
        return f"{redacted} #{mark}"


class _Dumper(yaml.SafeDumper):
    """Writes texts with several lines as blocks, so that one changed line is one line of the diff. No aliases."""

    @override
    def ignore_aliases(self, data: Any) -> bool:
        return True


def _represent_text(dumper: yaml.SafeDumper, value: str) -> yaml.ScalarNode:
    return dumper.represent_scalar("tag:yaml.org,2002:str", value, style="|" if "\n" in value else None)


_Dumper.add_representer(str, _represent_text)
