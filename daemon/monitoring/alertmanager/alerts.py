"""Reads alerts of Alertmanager: from its webhooks, and from its API."""

import asyncio
import datetime
import functools
import hashlib
import itertools
import json
import pathlib
import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any, Literal

import aiohttp
import pydantic

from daemon.model.alert import Alert, AlertGroup, MalformedAlert, is_drill
from daemon.monitoring.access import Access
from daemon.util import errors
from daemon.util.http import http_responses
from daemon.util.parsing import json_reader, lenient, strict_yaml
from daemon.util.parsing.lenient import at, list_mappings, mapping
from daemon.util.parsing.text import ELLIPSIS, without_credentials

# -- webhooks, payload version 4
#
# Unknown fields are ignored. An invalid webhook is rejected as a whole. An invalid alert in a valid webhook becomes a
# `MalformedAlert`, so that the other alerts are not lost.

MAX_ALERTS = 5_000
MAX_LABELS = 256
MAX_NAME_LENGTH = 256
MAX_VALUE_LENGTH = 16 * 1024
_MAX_QUOTED_LENGTH = 64
_GRAFANA_VERSION = "1"
"""The ``version`` in the default webhook of Grafana, which has the fields of Alertmanager's version 4."""

_FINGERPRINT = re.compile(r"[A-Za-z0-9]([A-Za-z0-9_.-]{0,61}[A-Za-z0-9])?")
"""Matches the fingerprints that are allowed in the name of an annotation."""


class BadRequestError(Exception):
    """The body is invalid, so a retry cannot succeed. The message names the field and the expected value."""


class _Webhook(pydantic.BaseModel):
    model_config = pydantic.ConfigDict(extra="ignore", strict=True)

    version: str
    alerts: list[Any]
    truncatedAlerts: int = pydantic.Field(default=0, le=2**63)  # noqa: N815 - the name and the limit of Alertmanager
    groupKey: str = ""  # noqa: N815
    receiver: str = ""
    externalURL: str = ""  # noqa: N815


class _Alert(pydantic.BaseModel):
    model_config = pydantic.ConfigDict(extra="ignore")

    status: Literal["firing", "resolved"]
    labels: dict[pydantic.StrictStr, pydantic.StrictStr]
    annotations: Any = None
    startsAt: pydantic.StrictStr  # noqa: N815
    endsAt: pydantic.StrictStr = ""  # noqa: N815
    generatorURL: pydantic.StrictStr | None = ""  # noqa: N815
    fingerprint: pydantic.StrictStr = ""
    pullbackSuppression: Literal["", "silenced", "inhibited"] = ""  # noqa: N815 - added to a polled alert


def parse_webhook(body: bytes) -> AlertGroup:
    """Parses the body of one webhook. Raises BadRequestError."""
    try:
        webhook = _Webhook.model_validate_json(body)
    except pydantic.ValidationError as error:
        raise BadRequestError(describe_validation_error(error)) from error

    if webhook.version not in {"4", _GRAFANA_VERSION}:
        raise BadRequestError(
            f'version: expected "4" (Alertmanager\'s own webhook payload), got {webhook.version[:32]!r}; '
            "Grafana's default payload is supported too, but custom payload templates are not supported"
        )
    if len(webhook.alerts) > MAX_ALERTS:
        raise BadRequestError(f"alerts: {len(webhook.alerts)} alerts, at most {MAX_ALERTS} are accepted")

    return AlertGroup(
        alerts=tuple(
            _parse_alert(document, position, webhook.externalURL) for position, document in enumerate(webhook.alerts)
        ),
        truncated=max(0, webhook.truncatedAlerts),
        group_key=webhook.groupKey,
        receiver=webhook.receiver,
    )


def _parse_alert(document: Any, position: int, external_url: str) -> Alert | MalformedAlert:
    if not isinstance(document, dict):
        return MalformedAlert("", f"alerts[{position}]: expected an object, got {type(document).__name__}")
    quoted_fingerprint = lenient.text(document.get("fingerprint"))[:_MAX_QUOTED_LENGTH]

    def malformed(problem: str) -> MalformedAlert:
        labels = _limit_texts(document.get("labels"))
        return MalformedAlert(quoted_fingerprint, f"alerts[{position}].{problem}", labels)

    try:
        alert = _Alert.model_validate(document)
        _check_size(alert)
        starts_at = _parse_alert_time(alert.startsAt, "startsAt")
        if alert.endsAt:
            _parse_alert_time(alert.endsAt, "endsAt")
    except pydantic.ValidationError as error:
        return malformed(describe_validation_error(error))
    except BadRequestError as error:
        return malformed(str(error))
    if starts_at is None:
        return malformed("startsAt: year 1 is the zero time of Go, expected when the alert began to fire")

    return Alert(
        fingerprint=_to_valid_fingerprint(alert),
        firing=alert.status == "firing",
        starts_at=starts_at,
        labels={name: without_credentials(value) for name, value in alert.labels.items()},
        annotations=_limit_texts(alert.annotations),
        generator_url=without_credentials(alert.generatorURL or ""),
        external_url=without_credentials(external_url),
        receivers=tuple(str(one.get("name")) for _, one in list_mappings(document, "receivers")),
        suppression=alert.pullbackSuppression,
    )


def _check_size(alert: _Alert) -> None:
    if len(alert.labels) > MAX_LABELS:
        raise BadRequestError(f"labels: {len(alert.labels)} labels, at most {MAX_LABELS} are accepted")
    for name, value in alert.labels.items():
        if len(name) > MAX_NAME_LENGTH or len(value) > MAX_VALUE_LENGTH:
            raise BadRequestError(
                f"labels.{name[:32]}: name of {len(name)} or value of {len(value)} characters, "
                f"at most {MAX_NAME_LENGTH} and {MAX_VALUE_LENGTH} are accepted"
            )


def _limit_texts(values: Any) -> dict[str, str]:
    """Returns a limited number of labels or annotations, with long texts truncated and other values skipped. This is
    safe, because no decision depends on an annotation."""
    texts = ((name, without_credentials(value)) for name, value in lenient.string_map(values).items())
    return {
        name[:MAX_NAME_LENGTH]: value if len(value) <= MAX_VALUE_LENGTH else value[: MAX_VALUE_LENGTH - 1] + ELLIPSIS
        for name, value in itertools.islice(texts, MAX_LABELS)
    }


def _parse_alert_time(text: str, field: str) -> datetime.datetime | None:
    """Parses a time into UTC. Returns None for Go's zero time, which Alertmanager sends if it does not know a time
    yet."""
    quoted = repr(text[:_MAX_QUOTED_LENGTH])
    try:
        time = datetime.datetime.fromisoformat(text)
    except ValueError as error:
        raise BadRequestError(f"{field}: expected an RFC 3339 time, got {quoted}") from error
    if time.tzinfo is None:
        raise BadRequestError(f"{field}: expected a time with its offset, got {quoted}")
    if time.year <= 1:
        return None
    try:
        time = time.astimezone(datetime.UTC)
    except OverflowError as error:
        raise BadRequestError(f"{field}: {quoted} is beyond the year 9999 in UTC") from error
    return time if time.year > 1 else None


def _to_valid_fingerprint(alert: _Alert) -> str:
    """The alert's fingerprint. If it is missing or not allowed in an annotation, a hash of the labels replaces it."""
    if _FINGERPRINT.fullmatch(alert.fingerprint):
        return alert.fingerprint
    labels = "\0".join(f"{name}\0{value}" for name, value in sorted(alert.labels.items()))
    return hashlib.sha256(labels.encode(errors="surrogatepass")).hexdigest()[:16]


def describe_validation_error(error: pydantic.ValidationError) -> str:
    """The first error with its field, for example ``labels.severity: Input should be a valid string``."""
    first = error.errors(include_url=False, include_input=False)[0]
    field = ".".join(str(part)[:_MAX_QUOTED_LENGTH] for part in first["loc"])
    more = f" (and {error.error_count() - 1} more)" if error.error_count() > 1 else ""
    return f"{field}: {first['msg']}{more}" if field else f"{first['msg']}{more}"


# -- API v2, in case a webhook is lost
#
# The response is converted to webhooks and parsed in the same way, so that a polled alert equals that of a webhook.
# Only the API shows silenced and inhibited alerts.

_PATH = "/api/v2/alerts"
_STATUS_PATH = "/api/v2/status"
_MAX_BODY_BYTES = 16 * 1024 * 1024
"""The limit for one peer's response, enough for 20,000 alerts. Python needs five times this memory for each peer."""
_MAX_JSON_VALUES = 2_000_000
"""The limit for the JSON values in one peer's response. An alert has about 40."""
_ALERTS_PER_WEBHOOK = 1_000


class AlertmanagerAlerts:
    """Reads alerts from the API of Alertmanager. With several peers, it returns the alerts of all of them. Implements
    ``protocols.AlertQuery``."""

    def __init__(
        self,
        session: aiohttp.ClientSession,
        *,
        urls: Sequence[str],
        receiver: str,
        is_selected: Callable[[Mapping[str, str]], bool],
        bearer_token_file: pathlib.Path | None,
        username: str,
        password_file: pathlib.Path | None,
        timeout: float,
        with_probes: bool = False,
        ca_file: pathlib.Path | None,
        headers: Mapping[str, str],
        with_suppressed: bool = False,
    ) -> None:
        """``receiver`` is a regular expression for receivers, empty for all. ``is_selected`` filters alerts by labels.

        ``timeout`` is the time limit for each peer in seconds. With ``with_probes``, silenced test alerts count. With
        ``with_suppressed``, silenced and inhibited alerts are returned too, with their ``suppression``.
        """
        self._with_suppressed = with_suppressed
        self._with_probes = with_probes
        self._session = session
        self._urls = [url.rstrip("/") + _PATH for url in urls]
        self._receiver = receiver
        self._is_selected = is_selected
        self._access = Access(
            bearer_token_file, username, password_file=password_file, ca_file=ca_file, headers=headers
        )
        self._timeout = timeout

    async def read_firing_alerts(self) -> AlertGroup:
        """Returns the firing alerts of all peers that answer. Raises ExternalError if no peer has returned alerts."""
        results = await asyncio.gather(*(self._read_peer(url) for url in self._urls), return_exceptions=True)
        for result in results:
            if isinstance(result, BaseException) and not isinstance(result, errors.ExternalError):
                raise result

        responses = {
            url: result
            for url, result in zip(self._urls, results, strict=True)
            if not isinstance(result, BaseException)
        }
        if not responses:
            raise next(result for result in results if isinstance(result, errors.ExternalError))

        # A thread parses megabytes of JSON, so that webhooks are answered in time.
        return await asyncio.to_thread(self._parse, responses)

    def _parse(self, responses: Mapping[str, list[Any]]) -> AlertGroup:
        try:
            groups = [
                parse_webhook(json.dumps(webhook).encode()) for webhook in _to_webhooks(responses, self._is_selected)
            ]
        except BadRequestError as error:
            raise errors.Rejected(f"Alertmanager's alerts cannot be read: {error}") from error
        return AlertGroup(alerts=tuple(*group.alerts for group in groups), truncated=0, group_key="", receiver="")

    async def _read_peer(self, url: str) -> list[Any]:
        query = {"active": "true", "silenced": "false", "inhibited": "false", "unprocessed": "false"}
        if self._with_probes:
            query["silenced"] = "true"
        if self._with_suppressed:
            query |= {"silenced": "true", "inhibited": "true"}
        if self._receiver:
            query["receiver"] = self._receiver
        status, alerts = await self._get(url, query)
        if status != 200:
            raise errors.Rejected(f"{_describe(url)}: HTTP {status}")
        if not isinstance(alerts, list):
            raise errors.Rejected(f"{_describe(url)}: expected a list of alerts, got {type(alerts).__name__}")
        return [alert for alert in alerts if self._is_returned(alert)]

    def _is_returned(self, alert: Any) -> bool:
        """Whether an alert of a peer belongs in the result. An inhibited test alert never does: it must fail its test,
        and hold nothing."""
        return not _read_suppression(alert) or (self._with_suppressed and not is_drill(mapping(alert.get("labels"))))

    async def read_configuration(self) -> Mapping[str, Any]:
        """The configuration of the first peer that shows it. Empty if access to it is refused.

        Raises ExternalError if no peer answers.
        """
        problems = []
        for url in (one.removesuffix(_PATH) + _STATUS_PATH for one in self._urls):
            try:
                status, document = await self._get(url, {})
            except errors.ExternalError as error:
                problems.append(error)
                continue
            match document:
                case {"config": {"original": str(text)}}:
                    return await asyncio.to_thread(_parse_configuration, text)
            if status != 200 and status not in http_responses.ACCESS_STATUSES:
                problems.append(errors.Unavailable(f"{_describe(url)}: HTTP {status}"))

        if problems and len(problems) == len(self._urls):
            raise problems[0]
        return {}

    async def read_starts(self) -> tuple[str, ...] | None:
        """Returns the start time that each peer states, or ``None`` if one of them does not state it.

        A change of the result shows a restart. The times themselves say nothing, because the clock of a peer can be
        wrong.
        """
        starts = []
        for url in self._urls:
            try:
                _, document = await self._get(url.removesuffix(_PATH) + _STATUS_PATH, {})
            except errors.ExternalError:
                return None
            starts.append(str(mapping(document).get("uptime") or ""))
        return tuple(starts) if all(starts) else None

    async def _get(self, url: str, query: Mapping[str, str]) -> tuple[int, Any]:
        """Sends a GET to one peer. Returns the status, and the decoded body if the status is 200."""
        access = self._access
        headers, tls = await asyncio.to_thread(
            lambda: (access.read_headers("Alertmanager"), access.read_tls("Alertmanager"))
        )
        name = _describe(url)
        url = without_credentials(url) if "Authorization" in headers else url

        try:
            async with (
                asyncio.timeout(self._timeout),
                self._session.get(
                    url,
                    params=query,
                    headers=headers,
                    ssl=tls,
                    timeout=http_responses.NO_TIMEOUT,
                    allow_redirects=not access.headers,
                ) as response,
            ):
                body, is_truncated = await http_responses.read_body(response, _MAX_BODY_BYTES)
                status = response.status

            if is_truncated:
                raise errors.Rejected(
                    f"{name}: more than {_MAX_BODY_BYTES >> 20} MiB of alerts: limit alert_polling.receiver to the "
                    "receivers of Pullback"
                )
            document = None
            if status == 200:
                document = await asyncio.to_thread(json_reader.loads, body, values=_MAX_JSON_VALUES)
        except (aiohttp.ClientError, OSError, TimeoutError, ValueError, RecursionError) as error:
            raise errors.Unavailable(f"{name}: {http_responses.describe(error)}") from error
        return status, document


def _read_suppression(alert: Any) -> str:
    """Returns ``silenced``, ``inhibited``, or an empty text for an active alert. A silence outranks an inhibition. The
    silence of a test alert does not count, because it only keeps the alert from notifying people."""
    match alert:
        case {"status": {"silencedBy": [_, *_]}, "labels": dict(labels)} if not is_drill(labels):
            return "silenced"
        case {"status": {"inhibitedBy": [_, *_]}}:
            return "inhibited"
    return ""


def _describe(url: str) -> str:
    """Names a peer in error messages. The name has no credentials, because the users of a namespace can read these
    messages in the results of checks."""
    return f"Alertmanager at {without_credentials(url)}"


@functools.lru_cache(maxsize=1)
def _parse_configuration(text: str) -> Mapping[str, Any]:
    try:
        config = strict_yaml.load(text, "the configuration of Alertmanager")
    except errors.ConfigurationError as error:
        raise errors.Rejected(str(error)) from error
    return mapping(config)


def _to_webhooks(
    responses: Mapping[str, list[Any]], is_selected: Callable[[Mapping[str, str]], bool]
) -> Iterator[dict[str, Any]]:
    """Yields webhooks with the selected alerts, newest first. An alert that several peers have occurs once."""
    alerts: dict[object, Any] = {}
    for position, alert in enumerate(*response for response in responses.values()):
        if not isinstance(at(alert, "labels"), dict):
            alerts[position] = alert  # the parser reports it
        elif is_selected({str(name): str(value) for name, value in alert["labels"].items()}):
            key = str(alert.get("fingerprint") or position), str(alert.get("startsAt"))
            if key in alerts and _read_suppression(alert):
                continue  # it is active if one peer sends its webhook
            alerts[key] = _to_webhook_alert(alert)

    # Alertmanager formats all times in UTC, so they can be sorted as texts. New alerts are more likely to be about the
    # current revision.
    newest_first = sorted(alerts.values(), key=_start_time, reverse=True)
    external_url = next(iter(responses)).removesuffix(_PATH)
    for page in itertools.batched(newest_first, _ALERTS_PER_WEBHOOK, strict=False):
        yield {"version": "4", "externalURL": external_url, "alerts": list(page)}


def _to_webhook_alert(alert: Mapping[str, Any]) -> dict[str, Any]:
    return {
        "pullbackSuppression": _read_suppression(alert),
        "status": "firing",
        "labels": alert.get("labels"),
        "annotations": alert.get("annotations") or {},
        "startsAt": alert.get("startsAt"),
        "generatorURL": alert.get("generatorURL") or "",
        "receivers": alert.get("receivers"),
        "fingerprint": alert.get("fingerprint") or "",
    }


def _start_time(alert: Any) -> str:
    return str(alert.get("startsAt")) if isinstance(alert, dict) else ""


# -- files


def parse_saved_alerts(text: str) -> AlertGroup:
    """Parses the API's list of alerts, or the body of a webhook. Keeps the order. Raises BadRequestError."""
    if not text.lstrip().startswith("["):
        return parse_webhook(text.encode())
    try:
        listed = json_reader.loads(text, values=_MAX_JSON_VALUES)
    except ValueError as error:
        raise BadRequestError(str(error)) from error
    alerts = []
    for position, entry in enumerate(listed):
        # An alert that a person has copied out of a webhook has a word as its status, and can be resolved.
        is_from_api = isinstance(mapping(entry).get("status"), dict)
        alerts.append(_parse_alert(_to_webhook_alert(entry) if is_from_api else entry, position, ""))
    return AlertGroup(alerts=tuple(alerts), truncated=0, group_key="", receiver="")
