"""Starts and stops the embedded Kubernetes API server, and gives tests direct access to its objects."""

import functools
import json
from collections.abc import Iterable, Mapping
from pathlib import Path
from types import TracebackType
from typing import Any, Self

import yaml
from aiohttp import web

from daemon.sandbox.kubernetes_api.errors import JsonObject
from daemon.sandbox.kubernetes_api.faults import Faults, RequestLog
from daemon.sandbox.kubernetes_api.object_writer import ObjectWriter, WriteOptions
from daemon.sandbox.kubernetes_api.request_handler import RequestHandler
from daemon.sandbox.kubernetes_api.resources import Catalog, Resource
from daemon.sandbox.kubernetes_api.storage import Storage, StoredObject
from daemon.sandbox.kubernetes_api.subresources import LogKey
from daemon.sandbox.kubernetes_api.targets import Target, split_path
from daemon.sandbox.kubernetes_api.users import Users
from daemon.sandbox.kubernetes_api.watches import WatchLimits

HOST = "127.0.0.1"
BACKLOG = 1024
# Waiting requests end immediately. Only a handler that is writing needs this time.
STOP_GRACE_SECONDS = 0.5
# The C loader is ten times faster.
LOADER: type[yaml.SafeLoader | yaml.CSafeLoader] = getattr(yaml, "CSafeLoader", yaml.SafeLoader)
NAMESPACES = ("default", "kube-system", "kube-public", "kube-node-lease")


class KubernetesApi:
    """An embedded Kubernetes API server.

    After ``async with KubernetesApi(crds=[...], namespaces=["test"]) as api``, use ``api.url``, ``api.faults`` and
    ``api.requests``.

    ``crds`` are YAML files, or directories with YAML files. With ``tokens`` (token → name of an administrator), each
    request needs a token. ``add_user`` adds users whose permissions come from the RBAC objects in this server. The
    methods ``create``, ``read``, ``list``, ``patch`` and ``delete`` use the storage directly, without HTTP and faults.
    """

    def __init__(
        self,
        crds: Iterable[Path | str] = (),
        namespaces: Iterable[str] = (),
        *,
        port: int = 0,
        tokens: Mapping[str, str] | None = None,
        history: int = 10_000,
        bookmark_interval: float = 60.0,
        watch_queue: int = 1000,
    ) -> None:
        self._crds = [Path(p) for p in crds]
        self._namespaces = [*NAMESPACES, *namespaces]
        self._port = port
        self._users = Users(tokens)
        self._history = history
        self._limits = WatchLimits(bookmark_interval=bookmark_interval, queue=watch_queue)
        self._runner: web.ServerRunner | None = None
        self._catalog = Catalog()
        self._storage = Storage(history)
        self._handler: RequestHandler | None = None
        self.url = ""

    async def __aenter__(self) -> Self:
        await self.start()
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        await self.stop()

    async def start(self) -> None:
        for resource in self._catalog:
            self._storage.collection(resource.key)
        handler = self._handler = RequestHandler(self._storage, self._catalog, self._users, self._limits)
        for name in dict.fromkeys(self._namespaces):
            self.create({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}})
        for definition in read_definitions(self._crds):
            # `create` would copy each of these large objects twice more.
            self._writer.create(self._target_of(definition), definition, WriteOptions("sandbox"))
        # With handler_cancellation, a watch ends as soon as its client disconnects.
        server = web.Server(handler.handle, handler_cancellation=True, access_log=None)
        self._runner = web.ServerRunner(server, shutdown_timeout=STOP_GRACE_SECONDS)
        await self._runner.setup()
        site = web.TCPSite(self._runner, HOST, self._port, backlog=BACKLOG)
        await site.start()
        self._port = self._runner.addresses[0][1]
        self.url = f"http://{HOST}:{self._port}"

    async def stop(self) -> None:
        if self._runner is None or self._handler is None:
            return
        self._handler.stopping.set()
        self.faults.clear()
        self.faults.cut_watches()
        runner = self._runner
        self._runner = None
        await runner.cleanup()

    @property
    def port(self) -> int:
        return self._port

    @property
    def faults(self) -> Faults:
        return self._running.faults

    @property
    def requests(self) -> RequestLog:
        return self._running.requests

    @property
    def logs(self) -> dict[LogKey, str | bytes]:
        """Container logs, which the test sets: `logs[namespace, pod, container] = text`."""
        return self._running.pod_logs.current

    @property
    def previous_logs(self) -> dict[LogKey, str | bytes]:
        """Logs of the containers before their last restart."""
        return self._running.pod_logs.previous

    @property
    def resource_version(self) -> int:
        return self._storage.revision

    @property
    def _running(self) -> RequestHandler:
        if self._handler is None:
            raise RuntimeError("the Kubernetes API is not started")
        return self._handler

    @property
    def _writer(self) -> ObjectWriter:
        return self._running.writer

    def compact(self) -> None:
        """Delete the history. Watches that resume and lists that continue then get 410 Expired."""
        self._storage.compact()

    def add_user(self, name: str, groups: Iterable[str] = (), *, token: str = "") -> str:
        """Add a user and return its token. The default is a random token.

        `system:serviceaccount:NAMESPACE:NAME` is a service account. The group `system:masters` has all permissions.
        """
        return self._users.add(name, groups, token)

    def kubeconfig(self, path: Path | str, *, user: str | None = None, namespace: str = "default") -> Path:
        """Write a kubeconfig for this server and return its path.

        The default user is an administrator. Raises LookupError for an unknown user.
        """
        token = self._users.token(user)
        name = "pullback-sandbox"
        context = {"cluster": name, "user": name, "namespace": namespace}
        config = {
            "apiVersion": "v1",
            "kind": "Config",
            "current-context": name,
            "clusters": [{"name": name, "cluster": {"server": self.url}}],
            "users": [{"name": name, "user": {"token": token} if token else {}}],
            "contexts": [{"name": name, "context": context}],
        }

        path = Path(path)
        path.write_text(yaml.safe_dump(config, sort_keys=False))
        path.chmod(0o600)
        return path

    def create(self, manifest: JsonObject, *, manager: str = "sandbox") -> JsonObject:
        """Create the object with its status. The HTTP API ignores the status of a new object."""
        manifest = json.loads(json.dumps(manifest))
        target = self._target_of(manifest)
        status = manifest.get("status")
        stored = self._writer.create(target, manifest, WriteOptions(manager))
        if status is not None and target.version in target.resource.status:
            return self.patch_status(target, stored.value["metadata"]["name"], status, manager)
        return self._with_type(target, stored)

    def patch_status(self, target: Target, name: str, status: JsonObject, manager: str) -> JsonObject:
        at = Target(
            target.resource, target.version, verb="patch", namespace=target.namespace, name=name, subresource="status"
        )
        stored = self._writer.patch(at, "application/merge-patch+json", {"status": status}, WriteOptions(manager))
        return self._with_type(at, stored)

    def read(self, resource: str, name: str, namespace: str = "") -> JsonObject | None:
        """Return an object or None: `read("virtualservices.networking.istio.io", "app", "test")`."""
        target = self._target(resource, name, namespace)
        stored = self._storage.get(target.resource.key, target.key)
        return self._with_type(target, stored) if stored else None

    def list(self, resource: str, namespace: str = "") -> list[JsonObject]:
        target = self._target(resource, "", namespace)
        collection = self._storage.collection(target.resource.key)
        return [self._with_type(target, stored) for _, stored in collection.ordered(namespace)]

    def patch(
        self,
        resource: str,
        name: str,
        namespace: str,
        patch: Any,
        *,
        subresource: str = "",
        manager: str = "sandbox",
    ) -> JsonObject:
        """Apply a JSON Patch (a list) or a merge patch (a dict)."""
        target = self._target(resource, name, namespace, subresource)
        kind = "application/json-patch+json" if isinstance(patch, list) else "application/merge-patch+json"
        copied = json.loads(json.dumps(patch))
        return self._with_type(target, self._writer.patch(target, kind, copied, WriteOptions(manager)))

    def delete(self, resource: str, name: str, namespace: str = "") -> None:
        self._writer.delete(self._target(resource, name, namespace), {}, WriteOptions("sandbox"))

    def _target_of(self, manifest: JsonObject) -> Target:
        api_version = manifest["apiVersion"]
        root = f"/apis/{api_version}" if "/" in api_version else f"/api/{api_version}"
        group, version, _ = split_path(root)
        for resource in self._catalog:
            if (resource.group, resource.kind) == (group, manifest["kind"]) and version in resource.versions:
                namespace = manifest["metadata"].get("namespace", "default") if resource.namespaced else ""
                return Target(
                    resource, version, verb="create", namespace=namespace, name=manifest["metadata"].get("name", "")
                )
        raise LookupError(f"the server does not know the kind {api_version} {manifest['kind']}")

    def _target(self, name: str, at: str, namespace: str, subresource: str = "") -> Target:
        resource = self._resource(name)
        return Target(
            resource, version=resource.versions[0], verb="patch", namespace=namespace, name=at, subresource=subresource
        )

    def _resource(self, name: str) -> Resource:
        for resource in self._catalog:
            if name in {resource.qualified, resource.plural}:
                return resource
        raise LookupError(f"the server does not know the resource {name}")

    def _with_type(self, target: Target, stored: StoredObject) -> JsonObject:
        return {"apiVersion": target.api_version, "kind": target.resource.kind, **stored.copy()}


def read_definitions(paths: Iterable[Path]) -> list[JsonObject]:
    """Return every CustomResourceDefinition in these YAML files and directories."""
    files: list[Path] = []
    for path in paths:
        files += sorted(path.glob("*.yaml")) if path.is_dir() else [path]
    documents = [*json.loads(_read_as_json(file, file.stat().st_mtime_ns)) for file in files]
    return [document for document in documents if document.get("kind") == "CustomResourceDefinition"]


@functools.cache
def _read_as_json(file: Path, _modified: int) -> str:
    """Return the documents of a YAML file as cached JSON: each test starts a server, and JSON parses 20 times
    faster."""
    return json.dumps([document for document in yaml.load_all(file.read_text("utf-8"), LOADER) if document])
