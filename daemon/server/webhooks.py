"""``POST /webhooks/*``: authenticates Alertmanager and Flagger, reads the body within limits, and sends the answer."""

import asyncio
import functools
import json
from collections.abc import Awaitable, Callable
from typing import Any

import pydantic
from aiohttp import web

from daemon.model.canary import CanaryRef
from daemon.model.decision import AlertAnswer, GroupAnswer
from daemon.model.gate import SHORT_WEBHOOK_PATHS, FlaggerWebhook, RejectedWebhook, WebhookType
from daemon.monitoring.alertmanager.alerts import BadRequestError, describe_validation_error, parse_webhook
from daemon.server import authentication
from daemon.server.connections import Connections
from daemon.server.dependencies import ServerDependencies, ServerLimits

MAX_GATE_ANSWER_BYTES = 1024
"""The size limit for the answer of a gate, which Flagger writes into an event."""


class Webhooks:
    """The handlers of the webhooks. After ``close``, new webhooks get 503, and the sender repeats them."""

    def __init__(self, dependencies: ServerDependencies, limits: ServerLimits, connections: Connections) -> None:
        self._dependencies = dependencies
        self._limits = limits
        self._connections = connections
        self._closing = False

    def routes(self) -> list[web.RouteDef]:
        flagger = [web.post(f"/webhooks/flagger/{kind.value}", self._flagger_handler(kind)) for kind in WebhookType]
        flagger += [web.post(path, self._flagger_handler(kind)) for path, kind in SHORT_WEBHOOK_PATHS.items()]
        return [web.post("/webhooks/alertmanager", self.handle_alerts), *flagger]

    def close(self) -> None:
        self._closing = True

    async def handle_alerts(self, request: web.Request) -> web.Response:
        """Handles a webhook of Alertmanager, which repeats a webhook only after a 5xx status."""
        received_at = self._dependencies.clock.now()
        if self._closing:
            return _error_response(503, "shutting down")
        if not self._dependencies.authenticators.alertmanager.accepts(request.headers.get("Authorization", "")):
            self._dependencies.observer.request_refused("/webhooks/alertmanager", "no valid credentials")
            return authentication.unauthorized("expected valid credentials: a bearer token, or basic auth")
        self._connections.mark_authenticated(request.transport)
        body = await self._read_body(request, self._limits.body)
        try:
            group = parse_webhook(body)
        except BadRequestError as problem:
            self._dependencies.observer.request_refused("/webhooks/alertmanager", str(problem))
            return _error_response(400, str(problem))
        answer = await self._dependencies.alerts.receive(group, received_at)
        status = 503 if answer.retry else 400 if answer.malformed else 200
        return _json_response(status, _group_document(answer))

    def _flagger_handler(self, kind: WebhookType) -> Callable[[web.Request], Awaitable[web.Response]]:
        async def handle(request: web.Request) -> web.Response:
            # Flagger takes every status above 202 as a refusal, so there are no redirects and no 204. It opens a
            # connection for each webhook and does not close it, so the response closes it.
            if self._closing and kind is not WebhookType.EVENT:
                return _text_response(503, "shutting down")

            authenticator = self._dependencies.authenticators.flagger
            namespace = (
                "" if authenticator.anonymous else authenticator.authenticate(request.headers.get("Authorization", ""))
            )
            if namespace is None:
                self._report_rejection(kind, request, 401, None)
                response = authentication.unauthorized(
                    "expected the credentials of the canary's namespace; `pullback hooks -n NAMESPACE` prints them"
                )
                response.force_close()
                return response
            self._connections.mark_authenticated(request.transport, namespace or f"address {request.remote}")

            try:
                webhook = parse_flagger_webhook(kind, await self._read_body(request, self._limits.webhook_body))
            except BadRequestError as problem:
                self._dependencies.observer.request_refused(request.path, str(problem))
                return _text_response(400, str(problem))
            if namespace not in {"", webhook.canary.namespace}:
                self._report_rejection(kind, request, 403, webhook.canary)
                return _text_response(
                    403, f"the credentials are for canaries in namespace {namespace}, not for {webhook.canary}"
                )

            answer = await self._dependencies.gates.answer(webhook)
            status = 200 if answer.opened else 403
            return _text_response(status, f"{answer.decision.reason}: {answer.decision.detail}")

        return handle

    def _report_rejection(self, kind: WebhookType, request: web.Request, status: int, canary: CanaryRef | None) -> None:
        """Reports a webhook with wrong credentials, but only to the log and the metrics: anybody can name any canary.

        The canary's own silence shows a wrong password.
        """
        rejected = RejectedWebhook(kind, canary, request.remote or "unknown", status)
        self._dependencies.observer.webhook_rejected(rejected)

    async def _read_body(self, request: web.Request, max_bytes: int) -> bytes:
        """Reads the body within the limits for its size and time. Raises the response 400, 408, 413 or 415."""
        encoding = _content_encoding(request)
        if encoding:
            problem = f"Content-Encoding: expected none, got {encoding[:32]!r}; send the body uncompressed"
            raise _http_error(web.HTTPUnsupportedMediaType, problem)
        try:
            async with asyncio.timeout(self._limits.body_seconds):
                return await _read_bounded(request, max_bytes)
        except TimeoutError as error:
            raise _http_error(web.HTTPRequestTimeout, "the body did not arrive in time") from error


# -- requests


class _FlaggerPayload(pydantic.BaseModel):
    model_config = pydantic.ConfigDict(extra="ignore", strict=True)

    name: str = pydantic.Field(min_length=1, max_length=253)
    namespace: str = pydantic.Field(min_length=1, max_length=253)
    phase: str = pydantic.Field(default="", max_length=64)
    checksum: str = pydantic.Field(default="", max_length=128)
    metadata: dict[str, str] | None = None


def parse_flagger_webhook(kind: WebhookType, body: bytes) -> FlaggerWebhook:
    """Parses the body of a webhook of Flagger. Raises BadRequestError."""
    try:
        payload = _FlaggerPayload.model_validate_json(body)
    except pydantic.ValidationError as error:
        raise BadRequestError(describe_validation_error(error)) from error
    ref = CanaryRef(payload.namespace, payload.name)
    return FlaggerWebhook(
        type=kind, canary=ref, phase=payload.phase, checksum=payload.checksum, metadata=payload.metadata or {}
    )


def _content_encoding(request: web.Request) -> str:
    encoding = request.headers.get("Content-Encoding", "").strip()
    return "" if encoding.lower() == "identity" else encoding


async def _read_bounded(request: web.Request, max_bytes: int) -> bytes:
    """Reads the body without exceeding ``max_bytes`` of memory. Raises the response 400 or 413."""
    body = bytearray()
    try:
        while max(request.content_length or 0, len(body)) <= max_bytes:
            part = await request.content.readany()
            if not part:
                return bytes(body)
            body += part
    except (web.RequestPayloadError, ConnectionError) as error:
        raise _http_error(web.HTTPBadRequest, "the body ended early, or its chunks are malformed") from error
    size = request.content_length or max_bytes + 1
    raise _http_error(
        functools.partial(web.HTTPRequestEntityTooLarge, max_bytes, size),
        f"the body has {size} bytes or more, at most {max_bytes} are accepted",
    )


# -- responses


def _http_error(kind: Callable[..., web.HTTPException], problem: str) -> web.HTTPException:
    error = kind(text=json.dumps({"error": problem}) + "\n", content_type="application/json")
    error.force_close()
    return error


def _group_document(answer: GroupAnswer) -> dict[str, Any]:
    document: dict[str, Any] = {"alerts": [_alert_document(one) for one in answer.alerts]}
    if answer.truncated:
        document["truncatedAlerts"] = answer.truncated
        document["incomplete"] = "Alertmanager left alerts out (max_alerts); their state is unknown here"
    if answer.retry:
        document["error"] = "not all decisions are stored yet: send the webhook again"
    return document


def _alert_document(answer: AlertAnswer) -> dict[str, Any]:
    return {
        "fingerprint": answer.fingerprint,
        "verdict": answer.decision.verdict.value,
        "reason": answer.decision.reason.value,
        "detail": answer.decision.detail,
        "canary": None if answer.canary is None else str(answer.canary),
        **({"retry": True} if answer.retry else {}),
    }


def _json_response(status: int, document: Any) -> web.Response:
    return web.Response(status=status, body=json.dumps(document).encode() + b"\n", content_type="application/json")


def _error_response(status: int, problem: str) -> web.Response:
    return _json_response(status, {"error": problem})


def _text_response(status: int, text: str) -> web.Response:
    """Builds a response of one line for Flagger. The response closes the connection."""
    line = " ".join(text.split()).encode(errors="replace")[: MAX_GATE_ANSWER_BYTES - 1].decode(errors="ignore")
    response = web.Response(status=status, text=line + "\n")
    response.force_close()
    return response
