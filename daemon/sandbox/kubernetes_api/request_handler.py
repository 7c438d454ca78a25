"""Handles one HTTP request: authentication, authorization, faults, and the operation on the storage."""

import asyncio
import json
import socket
import struct
from typing import Any

import yaml
from aiohttp import web

from daemon.sandbox.kubernetes_api import authorization, discovery, openapi, protobuf, responses, watches
from daemon.sandbox.kubernetes_api.admin_endpoints import ADMIN_PREFIX, AdminEndpoints
from daemon.sandbox.kubernetes_api.authorization import Access, Authorizer
from daemon.sandbox.kubernetes_api.errors import (
    PAGE_NOT_FOUND,
    ApiError,
    JsonObject,
    UnknownPathError,
    bad_request,
    unsupported_media_type,
)
from daemon.sandbox.kubernetes_api.faults import Call, Fault, Faults, RequestLog
from daemon.sandbox.kubernetes_api.object_writer import ObjectWriter, WriteOptions
from daemon.sandbox.kubernetes_api.resources import NAMESPACES, Catalog
from daemon.sandbox.kubernetes_api.storage import Storage, StoredObject, encode
from daemon.sandbox.kubernetes_api.subresources import PodLogs
from daemon.sandbox.kubernetes_api.targets import TRUE, Target, parse_target
from daemon.sandbox.kubernetes_api.users import User, Users
from daemon.sandbox.kubernetes_api.watches import Watch, WatchLimits

MAX_BODY_BYTES = 3 * 1024 * 1024
# The response to a delete request is the object for these resources, and a Status for all others.
RETURNED_WHEN_DELETED = frozenset({"pods", "services", "namespaces"})


class CutConnectionError(Exception):
    """The server closes the connection without a response."""

    def __init__(self, *, reset: bool) -> None:
        super().__init__()
        self.reset = reset


class RequestHandler:
    def __init__(self, storage: Storage, catalog: Catalog, users: Users, limits: WatchLimits) -> None:
        self.faults = Faults()
        self.requests = RequestLog()
        self.pod_logs = PodLogs()
        self.writer = ObjectWriter(storage, catalog)
        self.stopping = asyncio.Event()
        self._storage = storage
        self._catalog = catalog
        self._users = users
        self._authorizer = Authorizer(storage)
        self._limits = limits
        self._admin_endpoints = AdminEndpoints(self.faults, self.requests, storage)

    async def handle(self, request: web.BaseRequest) -> web.StreamResponse:
        if request.path.startswith(ADMIN_PREFIX):
            return await self._admin_endpoints.answer(request)
        clock = asyncio.get_running_loop().time
        agent = request.headers.get("User-Agent", "")
        call = Call(request.method, request.path, request.method.lower(), user_agent=agent, started=clock())
        call.query = dict(request.query)
        self.requests.add(call)
        try:
            response = await self._answer(request, call)
        except CutConnectionError as cut:
            _close(request, reset=cut.reset)
            response = web.Response()
        finally:
            call.seconds = clock() - call.started
        return response

    async def _answer(self, request: web.BaseRequest, call: Call) -> web.StreamResponse:
        try:
            user = self._users.authenticate(request.headers.get("Authorization"))
            call.user = user.name
            user = self._authorizer.impersonate(
                user, request.headers.get("Impersonate-User"), request.headers.getall("Impersonate-Group", ())
            )
            call.impersonated_user = user.name if user.name != call.user else ""

            target = self._identify(request, call)
            if target:
                self._authorizer.check(user, _access(target, request))

            effective = self.faults.effective_for(call)
            for fault in effective:
                await self._apply_fault(fault)
            response = await (self._serve(request, target, call) if target else self._serve_discovery(request, user))
            if any(f.action == "lose" for f in effective):
                raise CutConnectionError(reset=False)
        except ApiError as error:
            retry = error.retry_after
            headers = {} if retry is None else {"Retry-After": str(max(1, round(retry)))}
            response = web.Response(
                status=error.code, body=error.encode(), content_type="application/json", headers=headers
            )
        except UnknownPathError:
            response = web.Response(status=404, body=PAGE_NOT_FOUND, content_type="text/plain", charset="utf-8")

        call.status = response.status
        return response

    def _identify(self, request: web.BaseRequest, call: Call) -> Target | None:
        """Return the target of the request, or None if the path is not the path of a resource."""
        try:
            watch = request.query.get("watch") in TRUE
            target = parse_target(self._catalog, request.method, request.path, watch=watch)
        except UnknownPathError:
            return None
        resource = target.resource
        call.verb = target.verb
        call.group = resource.group
        call.resource = resource.plural
        call.namespace = target.namespace
        call.name = target.name
        call.subresource = target.subresource
        return target

    async def _apply_fault(self, fault: Fault) -> None:
        if fault.action == "status":
            raise fault.error()
        if fault.action == "reset":
            raise CutConnectionError(reset=True)
        if fault.action == "slow":
            await self._wait(self.stopping, fault.seconds)
        if fault.action == "hang":
            await self.faults.released.wait()
            raise CutConnectionError(reset=False)

    async def _wait(self, event: asyncio.Event, seconds: float) -> None:
        try:
            async with asyncio.timeout(seconds):
                await event.wait()
        except TimeoutError:
            return

    async def _serve_discovery(self, request: web.BaseRequest, user: User) -> web.Response:
        path = request.path
        if path in discovery.HEALTH:
            return web.Response(text="ok")
        if request.method == "POST":
            answer = authorization.review(
                path, body=await _body(request), user=user, authorizer=self._authorizer, faults=self.faults
            )
            if answer is not None:
                return _json_response(encode(answer), 201)
        if request.method != "GET":
            raise UnknownPathError
        described = encode(discovery.describe(self._catalog, path))
        if path.rstrip("/") == openapi.ROOT:
            # The real server sends JSON with this content type, too.
            return web.Response(body=described, content_type="text/plain", charset="utf-8")
        return _json_response(described)

    async def _serve(self, request: web.BaseRequest, target: Target, call: Call) -> web.StreamResponse:
        match target.verb:
            case "get" if target.subresource == "log":
                return self.pod_logs.answer(target, self.writer.find(target).value, request.query)
            case "get":
                return self._object_response(request, target, self.writer.find(target))
            case "list":
                accept = request.headers.get("Accept", "")
                return _json_response(responses.encode_page(self._storage, target, request.query, accept))
            case "watch":
                return await self._watch(request, target, call)
        return await self._write(request, target)

    async def _write(self, request: web.BaseRequest, target: Target) -> web.Response:
        options = WriteOptions(
            _manager(request),
            dry_run="All" in request.query.getall("dryRun", []),
            strict=request.query.get("fieldValidation") == "Strict",
            force=request.query.get("force") == "true",
        )
        body = await _body(request)

        if target.subresource == "eviction":  # the sandbox has no disruption budgets
            self.writer.delete(target, {}, options)
            return _json_response(encode({"kind": "Status", "apiVersion": "v1", "status": "Success"}), 201)
        if target.verb == "create":
            return self._object_response(
                request, target, self.writer.create(target, _require_object(body), options), 201
            )
        if target.verb == "update":
            known = self._storage.get(target.resource.key, target.key)
            stored = self.writer.replace(target, _require_object(body), options)
            return self._object_response(request, target, stored, 200 if known else 201)
        if target.verb == "patch":
            stored = self.writer.patch(target, request.content_type, body, options)
            return self._object_response(request, target, stored)

        delete_options = {**(body if isinstance(body, dict) else {}), **_query_delete_options(request)}
        options = WriteOptions(options.manager, dry_run=options.dry_run or bool(delete_options.get("dryRun")))
        if target.verb == "delete":
            return self._delete(target, delete_options, options)
        return self._delete_collection(request, target, delete_options, options)

    def _object_response(
        self, request: web.BaseRequest, target: Target, stored: StoredObject, status: int = 200
    ) -> web.Response:
        return _json_response(
            responses.encode_object(target, stored, request.headers.get("Accept", ""), request.query), status
        )

    async def _watch(self, request: web.BaseRequest, target: Target, call: Call) -> web.StreamResponse:
        query = request.query
        matcher = responses.build_matcher(target, query)
        watch = Watch(target, query, matcher=matcher, limits=self._limits, plain=_encoder(target, request))
        call.status = 200
        return await watches.serve_watch(request, watch, self._storage, self.faults.watches)

    def _delete(self, target: Target, delete_options: JsonObject, options: WriteOptions) -> web.Response:
        stored, is_deleted = self.writer.delete(target, delete_options, options)
        resource = target.resource
        if not is_deleted or (not resource.custom and resource.plural in RETURNED_WHEN_DELETED):
            return _json_response(stored.encode(target.prefix))
        details = {"name": target.name, "kind": resource.plural, "uid": stored.value["metadata"]["uid"]}
        if resource.group:
            details["group"] = resource.group
        head = {"kind": "Status", "apiVersion": "v1", "metadata": {}, "status": "Success"}
        return _json_response(encode({**head, "details": details}))

    def _delete_collection(
        self, request: web.BaseRequest, target: Target, delete_options: JsonObject, options: WriteOptions
    ) -> web.Response:
        matcher = responses.build_matcher(target, request.query)
        collection = self._storage.collection(target.resource.key)
        deleted: list[StoredObject] = []
        for (namespace, name), stored in collection.ordered(target.namespace):
            if matcher is None or matcher(stored.value):
                at = Target(target.resource, target.version, verb="delete", namespace=namespace, name=name)
                deleted.append(self.writer.delete(at, delete_options, options)[0])
        metadata = {"resourceVersion": str(self._storage.revision)}
        return _json_response(responses.encode_list(target, deleted, metadata))


def _access(target: Target, request: web.BaseRequest) -> Access:
    """Return the permission that a request needs."""
    resource = target.resource
    # RBAC handles a request for a namespace as a request in it, and a list with one name as a request for that object.
    namespace = target.name if resource.key == NAMESPACES.key else target.namespace
    name = target.name or (_selected_name(request) if target.verb in {"list", "watch"} else "")
    return Access(
        target.verb,
        resource.group,
        resource=resource.plural,
        namespace=namespace,
        name=name,
        subresource=target.subresource,
    )


def _selected_name(request: web.BaseRequest) -> str:
    field, _, name = request.query.get("fieldSelector", "").partition("=")
    return name.removeprefix("=") if field == "metadata.name" and "," not in name else ""


def _json_response(body: bytes, status: int = 200) -> web.Response:
    return web.Response(status=status, body=body, content_type="application/json")


def _manager(request: web.BaseRequest) -> str:
    named = request.query.get("fieldManager")
    return named or request.headers.get("User-Agent", "").partition("/")[0] or "unknown"


def _query_delete_options(request: web.BaseRequest) -> JsonObject:
    return {k: request.query[k] for k in ("propagationPolicy", "dryRun") if k in request.query}


async def _body(request: web.BaseRequest) -> Any:
    if (request.content_length or 0) > MAX_BODY_BYTES:
        raise ApiError(413, "RequestEntityTooLarge", f"Request entity too large: limit is {MAX_BODY_BYTES}")
    content_type = request.content_type
    if content_type.endswith("cbor") or content_type.startswith("text/"):
        raise unsupported_media_type(f"the sandbox does not read {content_type}: send JSON")
    raw = await request.content.read()
    if not raw:
        return None
    if content_type == protobuf.CONTENT_TYPE:
        return protobuf.read(raw)
    try:
        return yaml.safe_load(raw) if content_type.endswith("yaml") else json.loads(raw)
    except (ValueError, RecursionError, yaml.YAMLError) as error:
        raise bad_request(f"error decoding the body: {error}") from error


def _require_object(body: Any) -> JsonObject:
    if not isinstance(body, dict):
        raise bad_request("the object provided is unrecognized (must be of type object)")
    return body


def _encoder(target: Target, request: web.BaseRequest) -> watches.Encoder:
    """Return the function that encodes an object of a watch: as the object, or as a Table with one row."""
    if not responses.wants_table(request.headers.get("Accept", "")):
        return lambda prefix, stored: stored.encode(prefix)
    include = request.query.get("includeObject", "Metadata")

    def rendered(_: bytes, stored: StoredObject) -> bytes:
        metadata = {"resourceVersion": str(stored.revision)}
        return encode(
            responses.table(target.resource, target.version, objects=[stored], metadata=metadata, include=include)
        )

    return rendered


def _close(request: web.BaseRequest, *, reset: bool) -> None:
    transport = request.transport
    if transport is None:
        return
    sock = transport.get_extra_info("socket")
    if reset and sock is not None:
        # With a linger time of 0, the client gets RST instead of FIN.
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    transport.abort()
