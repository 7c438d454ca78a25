"""Runs the scenario as if the daemon had a core of its own, however busy the machine is.

The whole daemon, the embedded API server and the stand-ins share one event loop, and talk over real sockets. The clock
advances by the CPU time of the daemon, and skips idle time. This favours the daemon: the API server answers at once, a
thread gets a further core, and no garbage is collected. Memory and commands need `--clock real`.
"""

import asyncio
import collections
import contextlib
import contextvars
import json
import selectors
import time
import types

from daemon import settings
from daemon.app import runtime
from daemon.app.dependencies import Dependencies
from daemon.sandbox.kubernetes_api import KubernetesApi, managed_fields
from tests.bench.fleet import cluster

_IS_DAEMON = contextvars.ContextVar("is_daemon", default=False)
_thread_time, _run_handle = time.thread_time, asyncio.Handle._run
_STEP_SECONDS = 0.02


class _Selector(selectors.DefaultSelector):
    skipped = 0.0

    def select(self, timeout=None):
        step = _STEP_SECONDS if timeout is None else min(timeout, _STEP_SECONDS)
        events = super().select(0.001 if step == _STEP_SECONDS else 0)
        self.skipped += 0 if events else step
        return events


class Loop(asyncio.SelectorEventLoop):
    def __init__(self):
        self._start, self._cpu, self._began, self.thread_cpu = time.monotonic(), 0.0, None, 0.0
        super().__init__(_Selector())
        asyncio.Handle._run = lambda handle: (
            self._run_daemon(handle) if handle._context.get(_IS_DAEMON) else _run_handle(handle)
        )
        time.thread_time = self.cpu

    def cpu(self):
        return self._cpu + (0 if self._began is None else _thread_time() - self._began)

    def time(self):
        return self._start + self._selector.skipped + self.cpu()

    def _run_daemon(self, handle):
        self._began = _thread_time()
        _run_handle(handle)
        self._cpu, self._began = self.cpu(), None

    def run_in_executor(self, executor, function, *arguments):
        future, before = self.create_future(), self.cpu()
        try:
            finish, result = future.set_result, function(*arguments)
        except Exception as error:  # noqa: BLE001 - the future gets it
            finish, result = future.set_exception, error
        spent = self.cpu() - before
        self._cpu, self.thread_cpu = self._cpu - spent, self.thread_cpu + spent
        self.call_later(spent, lambda: future.done() or finish(result))
        return future


class Plane(KubernetesApi):
    token = "tester"

    async def store(self, http, objects, *, delete=False):
        for document in (
            document for document in objects if document["kind"] != "EndpointSlice"
        ):  # this server lacks them
            target = self._target_of(document)
            if delete:
                self._storage.remove(target.resource.key, target.key)
            else:
                self._storage.put(
                    target.resource.key,
                    target.key,
                    {part: document[part] for part in document.keys() - {"apiVersion", "kind"}},
                )


class OwnCore:
    """Replaces the parts of ``Fleet`` that need processes."""

    async def run(self):
        managed_fields.now = cluster.utc_now
        tokens = {"tester": "tester", "daemon": "daemon"}
        async with Plane([self.folder / "crds", "helm/pullback/crds"], ["pullback"], tokens=tokens) as self.plane:
            return await super().run()

    async def install(self, config):
        """The chart changes no default of the detection."""
        self.secrets, secret = (
            dict.fromkeys(("alertmanager", "flagger"), "0123456789abcdef" * 4),
            self.folder / "secret",
        )
        secret.write_text(self.secrets["flagger"])
        callers = {"alertmanager": {"bearer_token_files": [secret]}, "flagger": {"secret_files": [secret]}}
        kubernetes = {"kubeconfig": self.plane.kubeconfig(self.folder / "daemon", user="daemon")}
        kubernetes["namespaces"] = self.namespaces if self.sizes.rbac == "namespaces" else []
        own = {
            "web": {"host": "127.0.0.1", "port": self.port, **callers},
            "kubernetes": kubernetes,
            "lease": {"namespace": "pullback"},
        }
        self._settings = settings.parse(json.dumps(config | own, default=str), "--config", {})

    @contextlib.asynccontextmanager
    async def start_daemon(self, log):
        context = contextvars.copy_context()
        context.run(_IS_DAEMON.set, True)
        dependencies = Dependencies(clock=types.SimpleNamespace(now=cluster.utc_now))
        with contextlib.redirect_stdout(log), contextlib.redirect_stderr(log):
            task = asyncio.create_task(runtime.run(self._settings, dependencies), context=context)
            await asyncio.sleep(0)
        for number in (2, 15):
            asyncio.get_running_loop().remove_signal_handler(number)
        yield
        task.cancel()

    def usage(self):
        loop = asyncio.get_running_loop()
        calls = collections.Counter(
            f"{call.verb} {call.resource}" for call in self.plane.requests if call.user == "daemon"
        )
        return self.counts + collections.Counter(seconds=loop.time(), cpu=loop.cpu() + loop.thread_cpu), calls

    def describe_process(self, used):
        return ""

    async def time_command(self, command):
        pass
