"""Collects the evidence of a rollback and stores it in a ``ConfigMap``, before the canary's pods are deleted."""

import asyncio
import datetime
import json
import re
from collections.abc import Awaitable, Callable, Mapping, Sequence
from typing import Any

from daemon.follow_ups.evidence.clients import summary
from daemon.follow_ups.evidence.clients.collector import CollectedEvidence, EvidenceCollector, EvidenceLimits
from daemon.kubernetes.client import KubernetesClient
from daemon.model.canary import Canary
from daemon.model.resources import CONFIG_MAPS, ROLLBACKS
from daemon.model.rollback import Rollback, Trigger
from daemon.model.rollback_status import EvidenceRecord, evidence_config_map_name, shorten_name
from daemon.traffic.ownership import Actor
from daemon.util import errors, system
from daemon.util.parsing import formats, json_reader
from daemon.util.parsing.lenient import at, mapping, sequence
from daemon.util.parsing.patterns import Pattern
from daemon.util.redaction import RedactionTimeoutError, Redactor, remove_control_characters

# -- the keys and the size limit of the ConfigMap

COLLECTED_AT = "pullback.dev/evidence-at"
POD_COUNT = "pullback.dev/evidence-pods"
MISSING = "pullback.dev/evidence-missing"
KEPT_POD = "pod.txt"
"""The key with the state of a pod that was kept before the rollback. The other keys of its ConfigMap are logs."""

_MAX_POD_COUNT_DIGITS = 9
MAX_MISSING = 40
_MAX_ANNOTATION_BYTES = 64 * 1024
_MAX_TOTAL_BYTES = 1_000_000
"""The most bytes of evidence, whatever the settings allow. A ConfigMap can have 1 MiB."""
_BEGINNING_CUT = "... cut: the beginning is missing ...\n"
_END_CUT = "\n... cut: the end is missing ...\n"
_LABEL_VALUE = re.compile(r"[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?")


def log_key(pod: str, container: str, *, previous: bool) -> str:
    return shorten_name(pod, f".{container}.previous.log" if previous else f".{container}.log")


def limit_missing(missing: Sequence[str]) -> tuple[str, ...]:
    """The first ``MAX_MISSING`` entries, and the number of the others."""
    more = len(missing) - MAX_MISSING
    return (*missing[:MAX_MISSING], f"and {more} more") if more > 0 else tuple(missing)


def fit_texts(
    texts: Mapping[str, str], logs: Mapping[str, tuple[str, bool]], *, log_bytes: int, total_bytes: int
) -> dict[str, str]:
    """All texts and logs within ``total_bytes``, keys included.

    Each of ``texts`` keeps its beginning, within a quarter of the total. Each of ``logs`` keeps its end, within
    ``log_bytes``; the flag says whether its beginning is missing already. Short logs stay complete, and long logs share
    the rest.
    """
    total_bytes = min(total_bytes, _MAX_TOTAL_BYTES)
    data = {key: keep_beginning(text, max(0, total_bytes // 4 - len(key))) for key, text in texts.items()}
    free = total_bytes - sum(len(key) + len(text.encode()) for key, text in data.items())
    by_size = sorted(logs.items(), key=lambda one: len(one[1][0].encode()))
    for index, (key, (text, is_truncated)) in enumerate(by_size):
        share = min(log_bytes, free // (len(by_size) - index) - len(key))
        if share >= len(_BEGINNING_CUT):
            data[key] = keep_end(text, share, is_truncated=is_truncated)
            free -= len(key) + len(data[key].encode())
    return data


def keep_beginning(text: str, max_bytes: int) -> str:
    """The beginning of a text, in at most ``max_bytes``. If the text is longer, the last line says so."""
    content = text.encode()
    if len(content) <= max_bytes:
        return text
    if max_bytes < len(_END_CUT):
        return ""
    return content[: max_bytes - len(_END_CUT)].decode(errors="ignore") + _END_CUT


def keep_end(text: str, max_bytes: int, *, is_truncated: bool) -> str:
    """The end of a text, in at most ``max_bytes`` and if possible in complete lines. If the beginning is missing, the
    first line says so."""
    whole = _BEGINNING_CUT + text if is_truncated else text
    if len(whole.encode()) <= max_bytes:
        return whole
    content = text.encode()
    kept = content[len(content) - max(0, max_bytes - len(_BEGINNING_CUT)) :]
    line_end = kept.find(b"\n")
    # A single long line stays incomplete instead of being removed.
    kept = kept[line_end + 1 :] if 0 <= line_end < len(kept) - 1 else kept
    return _BEGINNING_CUT + kept.decode(errors="ignore")


def build_config_map(record: Rollback, evidence: EvidenceRecord, data: Mapping[str, str]) -> dict[str, Any]:
    """The ConfigMap with the evidence of a rollback. Kubernetes deletes it together with the rollback."""
    labels = {"app.kubernetes.io/managed-by": "pullback"}
    if _LABEL_VALUE.fullmatch(record.canary.name):
        labels["pullback.dev/canary"] = record.canary.name
    missing = json.dumps(evidence.missing)
    return {
        "apiVersion": CONFIG_MAPS.api_version,
        "kind": CONFIG_MAPS.kind,
        "metadata": {
            "namespace": record.namespace,
            "name": evidence.config_map,
            "labels": labels,
            "annotations": {
                COLLECTED_AT: formats.format_time(evidence.at),
                POD_COUNT: str(evidence.pods),
                MISSING: missing if len(missing) <= _MAX_ANNOTATION_BYTES else "[]",
            },
            "ownerReferences": [
                {
                    "apiVersion": ROLLBACKS.api_version,
                    "kind": ROLLBACKS.kind,
                    "name": record.name,
                    "uid": record.uid,
                    "controller": False,
                    "blockOwnerDeletion": False,
                }
            ],
        },
        "immutable": True,
        "data": dict(data),
    }


def belongs_to(record: Rollback, existing: Mapping[str, Any]) -> bool:
    owners = sequence(at(existing, "metadata", "ownerReferences"))
    return any(owner.get("uid") == record.uid for owner in owners)


def belongs_to_predecessor(record: Rollback, existing: Mapping[str, Any]) -> bool:
    """Whether the existing ConfigMap belongs to a deleted rollback of the same name. Kubernetes will delete it soon."""
    owners = sequence(at(existing, "metadata", "ownerReferences"))
    return any((owner.get("kind"), owner.get("name")) == (ROLLBACKS.kind, record.name) for owner in owners)


def parse_config_map(existing: Mapping[str, Any], now: datetime.datetime) -> EvidenceRecord:
    """Reads the ``EvidenceRecord`` from the annotations of a ConfigMap. People can have changed them, so invalid values
    are replaced."""
    metadata = mapping(existing.get("metadata"))
    annotations = mapping(metadata.get("annotations"))
    pods = str(annotations.get(POD_COUNT, ""))
    try:
        missing = json_reader.loads(str(annotations.get(MISSING, "[]")))
    except ValueError:
        missing = [f"unknown: the annotation {MISSING} is invalid"]
    created_at = formats.parse_time(metadata.get("creationTimestamp"))
    return EvidenceRecord(
        config_map=str(metadata.get("name") or ""),
        at=formats.parse_time(annotations.get(COLLECTED_AT)) or created_at or now,
        pods=int(pods) if formats.is_digits(pods) and len(pods) <= _MAX_POD_COUNT_DIGITS else 0,
        missing=limit_missing([str(one) for one in missing]) if isinstance(missing, list) else (),
    )


# -- collection and storage

_REDACTION_TIME_FACTOR = 0.5
"""The time for the redaction, as a part of the time for the collection. Logs that are not redacted by then are
discarded."""
_FIRST_RETRY_SECONDS = 0.2
"""Time until the first retry of a failed write. It doubles with each failure."""
_MIN_WRITE_SECONDS = 1.0
_MAX_UNWRITTEN = 16
"""For how many rollbacks the evidence stays in memory after failed writes. Each has at most
``EvidenceLimits.total_bytes``."""

type _Evidence = tuple[EvidenceRecord, Mapping[str, str]]
"""The entry for the rollback, and the content of the ConfigMap."""


class ConfigMapEvidenceStore:
    """The ``EvidenceStore`` of ``daemon.follow_ups.evidence.task`` that writes redacted evidence into a
    ``ConfigMap``."""

    def __init__(
        self,
        client: KubernetesClient,
        *,
        limits: EvidenceLimits,
        secret_patterns: Sequence[Pattern],
        clock: system.Clock,
        read_kept: Callable[[Rollback], Awaitable[Mapping[str, str]]],
    ) -> None:
        self._client = client
        self._limits = limits
        self._redactor = Redactor(secret_patterns)
        self._clock = clock
        self._read_kept = read_kept
        self._unwritten: dict[str, _Evidence] = {}

    async def save(self, canary: Canary, record: Rollback, *, timeout: float) -> EvidenceRecord:
        """Collects for at most ``timeout`` seconds, then writes for at most ``timeout`` seconds.

        ``missing`` lists what could not be read. If the write fails, the evidence stays in memory for the next call,
        because the pods can be deleted by then. Existing evidence of this rollback does not change.

        Raises an ExternalError if the ConfigMap cannot be written. Raises Rejected if this is permanent: another object
        has its name, or the pods are in another namespace than the rollback.
        """
        if canary.workload_namespace != record.namespace:
            raise errors.Rejected(
                f"the pods are in namespace {canary.workload_namespace}, and people who may read the evidence in "
                f"{record.namespace} may not read their logs"
            )

        evidence = self._unwritten.get(record.uid)
        if evidence is None:
            evidence = self._unwritten[record.uid] = await self._collect(canary, record, timeout)
            while len(self._unwritten) > _MAX_UNWRITTEN:
                del self._unwritten[next(iter(self._unwritten))]

        deadline = asyncio.get_running_loop().time() + max(timeout, _MIN_WRITE_SECONDS)
        try:
            saved = await self._write(record, evidence, deadline)
        except errors.Rejected:
            self._unwritten.pop(record.uid, None)
            raise
        self._unwritten.pop(record.uid, None)
        return saved

    def has_unwritten(self, record: Rollback) -> bool:
        return record.uid in self._unwritten

    # -- collection

    async def _collect(self, canary: Canary, record: Rollback, timeout: float) -> _Evidence:
        missing: list[str] = []
        collected, kept = await asyncio.gather(
            EvidenceCollector(self._client, self._limits, canary).collect(timeout),
            self._read_kept_pod(record, missing, timeout),
        )
        collected.kept_pod = kept.pop(KEPT_POD, "")
        pod_count = len(collected.pods) or int(bool(collected.kept_pod))
        if not pod_count and record.trigger is Trigger.CONTROLLER:
            missing.append(f"pods: none was found after {canary.controller} had ended the release")

        deadline = asyncio.get_running_loop().time() + _REDACTION_TIME_FACTOR * timeout
        logs = await redact_logs(collected, self._redactor, self._limits, deadline)
        # Under their own keys: for a container that it has just removed, a kubelet answers with an error as the log.
        logs |= {shorten_name(key.removesuffix(".log"), ".kept.log"): (log, False) for key, log in kept.items()}
        missing += collected.missing

        diff = await summary.compare_templates(
            _pod_template(collected.stable),
            _pod_template(collected.canary_replica_set or collected.canary),
            self._redactor,
        )
        now = self._clock.now()
        limits = self._limits
        listed = limit_missing(sorted(map(self._redactor.redact, missing)))
        texts = {
            "summary.txt": summary.write_summary(
                canary, record, collected=collected, missing=listed, now=now, redactor=self._redactor, limits=limits
            ),
            "events.txt": summary.write_events(collected.events, self._redactor, limits),
            "template.diff": diff,
        }
        texts = {key: remove_control_characters(text) for key, text in texts.items()}
        data = fit_texts(texts, logs, log_bytes=limits.log_bytes, total_bytes=limits.total_bytes)
        return EvidenceRecord(evidence_config_map_name(record.name), now, pod_count, listed), data

    async def _read_kept_pod(self, record: Rollback, missing: list[str], timeout: float) -> dict[str, str]:
        try:
            async with asyncio.timeout(timeout):
                return dict(await self._read_kept(record))
        except (errors.ExternalError, TimeoutError) as problem:
            missing.append(f"the pod that did not start: {str(problem) or 'not read in time'}")
            return {}

    # -- writing

    async def _write(self, record: Rollback, evidence: _Evidence, deadline: float) -> EvidenceRecord:
        loop = asyncio.get_running_loop()
        pause = _FIRST_RETRY_SECONDS
        name = evidence[0].config_map
        while True:
            try:
                async with asyncio.timeout_at(deadline):
                    return await self._create(record, evidence)
            except TimeoutError as error:
                raise errors.Unavailable(f"{CONFIG_MAPS.kind} {name}: not written in time") from error
            except errors.Rejected, errors.NotFound:
                raise
            except errors.ExternalError as error:
                wait = max(pause, error.retry_after if isinstance(error, errors.RateLimited) else 0.0)
                if loop.time() + wait >= deadline:
                    raise
            await asyncio.sleep(wait)
            pause *= 2

    async def _create(self, record: Rollback, evidence: _Evidence) -> EvidenceRecord:
        entry, data = evidence
        document = build_config_map(record, entry, data)
        try:
            await self._client.create(Actor(record.namespace), CONFIG_MAPS, record.namespace, document)
        except errors.AlreadyExists as conflict:
            name = f"{CONFIG_MAPS.kind} {record.namespace}/{entry.config_map}"
            try:
                existing = await self._client.get(CONFIG_MAPS, record.namespace, entry.config_map)
            except errors.NotFound as error:
                raise errors.Conflict(f"{name} was deleted during the write") from error
            if not belongs_to(record, existing):
                if belongs_to_predecessor(record, existing):
                    raise errors.Conflict(f"{name} still belongs to a deleted rollback of the same name") from conflict
                raise errors.Rejected(f"{name} exists and does not belong to this rollback") from conflict
            return parse_config_map(existing, self._clock.now())
        return entry


async def redact_logs(
    collected: CollectedEvidence, redactor: Redactor, limits: EvidenceLimits, deadline: float
) -> dict[str, tuple[str, bool]]:
    """The logs without secrets, by their key in the ConfigMap. Each comes with whether its beginning is missing."""
    redacted: dict[str, tuple[str, bool]] = {}
    for log in collected.logs:
        content = log.content
        if len(content) >= 2 * limits.log_bytes:
            # The log begins within a line, where half a secret would not be recognised.
            content = content.partition(b"\n")[2]
        text = content.decode(errors="replace")
        try:
            text = await redactor.redact_long(text, deadline=deadline, headless=log.is_truncated)
        except RedactionTimeoutError as problem:
            collected.missing.append(f"log of {log.pod}/{log.container}: {problem}")
            continue
        redacted[log_key(log.pod, log.container, previous=log.previous)] = (text, log.is_truncated)
    return redacted


def _pod_template(workload: Mapping[str, Any] | None) -> Mapping[str, Any] | None:
    return None if workload is None else mapping(at(workload, "spec", "template"))
