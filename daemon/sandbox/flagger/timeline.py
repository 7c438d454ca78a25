"""Records webhook calls and writes of the simulator in their order.

The simulator adds the lines itself, because the order of events from two watches is not defined. The line of a write
shows the response of the API server. A write without a change adds no line.
"""

import asyncio
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import override

from daemon.util.parsing.json_types import MutableJson

WEBHOOK = "HOOK"
VIRTUAL_SERVICE = "VS"
CANARY = "CANARY"
DEPLOYMENT = "DEPLOY"

FLAGGER_ANNOTATIONS = {
    "helm.toolkit.fluxcd.io/driftDetection": "disabled",
    "kustomize.toolkit.fluxcd.io/reconcile": "disabled",
}
"""The annotations of all objects that Flagger creates. With them, Flux ignores these objects."""


@dataclass(slots=True)
class Line:
    """One webhook call or write in the timeline. The text of a webhook call changes when the response arrives."""

    at: float
    key: str
    kind: str
    text: str

    @override
    def __str__(self) -> str:
        return f"{self.kind} {self.text}"


@dataclass(slots=True)
class Timeline:
    """The lines of all canaries. Their times are in seconds since the first line."""

    on_line: Callable[[Line], None] | None = None
    lines: list[Line] = field(default_factory=list)
    _started_at: float | None = None
    _waiters: list[tuple[Callable[[Line], bool], asyncio.Future[Line]]] = field(default_factory=list)

    def add(self, key: str, kind: str, text: str) -> Line:
        """Add a line for the canary ``key`` (``namespace/name``)."""
        now = asyncio.get_running_loop().time()
        if self._started_at is None:
            self._started_at = now
        line = Line(now - self._started_at, key, kind, text)
        self.lines.append(line)
        self._notify(line)
        return line

    def update(self, line: Line, text: str) -> None:
        """Change the text of a line, and notify the waiters again."""
        line.text = text
        self._notify(line)

    def of(self, key: str) -> list[Line]:
        return [line for line in self.lines if line.key == key]

    def _notify(self, line: Line) -> None:
        if self.on_line is not None:
            self.on_line(line)
        for matches, found in self._waiters:
            if not found.done() and matches(line):
                found.set_result(line)

    async def next(self, matches: Callable[[Line], bool], *, within: float) -> Line:
        """Return the next new or updated line that ``matches`` accepts. Raises TimeoutError."""
        found: asyncio.Future[Line] = asyncio.get_running_loop().create_future()
        entry = (matches, found)
        self._waiters.append(entry)
        try:
            async with asyncio.timeout(within):
                return await found
        finally:
            self._waiters.remove(entry)

    async def until(self, matches: Callable[[Line], bool], *, within: float) -> Line:
        """Return the first existing line that ``matches`` accepts, or else wait for one. Raises TimeoutError."""
        for line in self.lines:
            if matches(line):
                return line
        return await self.next(matches, within=within)


def virtual_service_text(body: MutableJson) -> str:
    """Format the weights of each HTTP route, the generation, and annotations and labels of other clients."""
    router = [
        "/".join(str(destination.get("weight", 0)) for destination in route.get("route") or ())
        for route in body["spec"].get("http") or ()
    ]
    metadata = body["metadata"]
    foreign = sorted(set(metadata.get("annotations") or ()) - set(FLAGGER_ANNOTATIONS))
    foreign += sorted(metadata.get("labels") or ())
    text = f"weights={' '.join(router)} gen={metadata.get('generation')}"
    return text + (f" foreign={','.join(foreign)}" if foreign else "")


def status_text(body: MutableJson) -> str:
    status = body.get("status") or {}
    return (
        f"phase={status.get('phase')} canaryWeight={status.get('canaryWeight')}"
        f" failedChecks={status.get('failedChecks')} iterations={status.get('iterations')}"
        f" applied={status.get('lastAppliedSpec')} promoted={status.get('lastPromotedSpec')}"
    )


def deployment_text(body: MutableJson) -> str:
    """Format name, desired replicas, and the image tag of the first container as the revision."""
    spec = body["spec"]
    image = str(spec["template"]["spec"]["containers"][0].get("image", ""))
    return f"{body['metadata']['name']} replicas={spec.get('replicas', 1)} rev={image.rpartition(':')[2]}"


NO_RESPONSE = "..."
"""The text that a line shows in place of the response while the webhook has not responded."""


def webhook_text(kind: str, phase: str, response: str, message: str | None) -> str:
    return f"{kind} phase={phase} -> {response}" + ("" if message is None else f" {message}")
