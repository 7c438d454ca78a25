"""Faults that a test injects into the API server, and the log of its requests."""

import asyncio
from collections import deque
from collections.abc import Callable, Iterator
from dataclasses import asdict, dataclass, field
from typing import Any, Literal

from daemon.sandbox.kubernetes_api.errors import REASONS, ApiError, JsonObject
from daemon.sandbox.kubernetes_api.resources import Resource

type Action = Literal["status", "slow", "hang", "reset", "lose"]
ACTIONS = ("status", "slow", "hang", "reset", "lose")


@dataclass(slots=True)
class Call:
    """One request and its result. Status 0 means that there is no response (yet)."""

    method: str
    path: str
    verb: str
    group: str = ""
    resource: str = ""
    namespace: str = ""
    name: str = ""
    subresource: str = ""
    user_agent: str = ""
    user: str = ""
    impersonated_user: str = ""
    started: float = 0.0
    status: int = 0
    seconds: float = 0.0
    query: dict[str, str] = field(default_factory=dict)


@dataclass
class Fault:
    """A fault for all requests that match its fields. None matches every value.

    It skips the first `after` requests and then affects `times` requests (None: until it is removed). Actions:
    `status` responds with an error, `slow` delays the response, `hang` never responds, `reset` closes the connection
    before the operation, and `lose` closes it after the operation.
    """

    action: Action
    verb: str | None = None
    resource: str | None = None
    namespace: str | None = None
    name: str | None = None
    subresource: str | None = None
    user_agent: str | None = None
    after: int = 0
    times: int | None = 1
    code: int = 500
    reason: str | None = None
    message: str = "injected by the sandbox"
    retry_after: float | None = None
    seconds: float = 0.0
    matched: int = 0
    hits: int = 0

    def __post_init__(self) -> None:
        if self.action not in ACTIONS:
            raise ValueError(f"unknown action {self.action!r}, not one of {', '.join(ACTIONS)}")

    def matches(self, call: Call) -> bool:
        expected = (self.verb, self.namespace, self.name, self.subresource)
        actual = (call.verb, call.namespace, call.name, call.subresource)
        equal = all(w is None or w == g for w, g in zip(expected, actual, strict=True))
        resources = {call.resource, f"{call.resource}.{call.group}"}
        agent = self.user_agent is None or self.user_agent in call.user_agent
        return equal and agent and (self.resource is None or self.resource in resources)

    def takes_effect_on(self, call: Call) -> bool:
        """Count a matching call, and return whether the fault affects it."""
        if (self.times is not None and self.hits >= self.times) or not self.matches(call):
            return False
        self.matched += 1
        if self.matched <= self.after:
            return False
        self.hits += 1
        return True

    def error(self) -> ApiError:
        reason = self.reason or REASONS.get(self.code, "Unknown")
        return ApiError(self.code, reason, self.message, retry_after=self.retry_after)


class Faults:
    """The active faults. The first fault that is not `slow` ends a request. The delays of `slow` faults add up."""

    def __init__(self) -> None:
        self._rules: list[Fault] = []
        self.released = asyncio.Event()  # set and replaced by release()
        self.watches = WatchFaults()

    def __iter__(self) -> Iterator[Fault]:
        return iter(self._rules)

    def add(self, fault: Fault) -> Fault:
        self._rules.append(fault)
        return fault

    def fail(self, code: int, message: str = "injected by the sandbox", **where: Any) -> Fault:
        """Respond with this status code: `fail(429, verb="patch", retry_after=2, times=3)`."""
        return self.add(Fault("status", code=code, message=message, **where))

    def slow(self, seconds: float, **where: Any) -> Fault:
        return self.add(Fault("slow", seconds=seconds, **where))

    def hang(self, **where: Any) -> Fault:
        return self.add(Fault("hang", **where))

    def reset(self, **where: Any) -> Fault:
        return self.add(Fault("reset", **where))

    def lose_response(self, **where: Any) -> Fault:
        return self.add(Fault("lose", **where))

    def remove(self, fault: Fault) -> None:
        if fault in self._rules:
            self._rules.remove(fault)

    def clear(self) -> None:
        """Remove all faults, close hanging requests, and thaw frozen watches."""
        self._rules.clear()
        self.release()
        self.thaw_watches()

    def release(self) -> None:
        """Close the connections of all requests that hang now."""
        self.released.set()
        self.released = asyncio.Event()

    def effective_for(self, call: Call) -> list[Fault]:
        effective: list[Fault] = []
        for fault in self._rules:
            if fault.namespace in (None, call.namespace) and fault.takes_effect_on(call):
                effective.append(fault)
                if fault.action != "slow":
                    break
        return effective

    def denies(self, verb: str, resource: str, group: str, namespace: str, name: str, subresource: str) -> bool:
        """Return whether an access review must deny this access, because a permanent fault with status 403 matches."""
        call = Call(
            method="",
            path="",
            verb=verb,
            group=group,
            resource=resource,
            namespace=namespace,
            name=name,
            subresource=subresource,
        )
        return any(f.action == "status" and f.code == 403 and f.times is None and f.matches(call) for f in self)

    def cut_watches(self, resource: str | None = None) -> int:
        return self.watches.cut(resource)

    def freeze_watches(self, resource: str | None = None, *, include_new: bool = False) -> int:
        return self.watches.freeze(resource, include_new=include_new)

    def thaw_watches(self) -> None:
        self.watches.thaw()


@dataclass(eq=False)
class OpenWatch:
    resource: Resource
    cut: Callable[[], None]
    frozen: bool = False
    thawed: asyncio.Event = field(default_factory=asyncio.Event)


class WatchFaults:
    """The open watches. Tests can close them, or freeze them: a frozen watch stays open and sends no events."""

    def __init__(self) -> None:
        self.open: set[OpenWatch] = set()
        self._freeze_new: set[str | None] = set()

    def opened(self, watch: OpenWatch) -> None:
        names = {None, watch.resource.plural, watch.resource.qualified}
        watch.frozen = bool(names & self._freeze_new)
        self.open.add(watch)

    def closed(self, watch: OpenWatch) -> None:
        self.open.discard(watch)

    def of(self, resource: str | None) -> list[OpenWatch]:
        return [w for w in self.open if resource in {None, w.resource.plural, w.resource.qualified}]

    def cut(self, resource: str | None) -> int:
        chosen = self.of(resource)
        for watch in chosen:
            watch.cut()
        return len(chosen)

    def freeze(self, resource: str | None, *, include_new: bool) -> int:
        if include_new:
            self._freeze_new.add(resource)
        chosen = self.of(resource)
        for watch in chosen:
            watch.frozen = True
            watch.thawed.clear()
        return len(chosen)

    def thaw(self) -> None:
        self._freeze_new.clear()
        for watch in self.open:
            watch.frozen = False
            watch.thawed.set()


class RequestLog:
    """The last requests, oldest first."""

    def __init__(self, size: int = 100_000) -> None:
        self._calls: deque[Call] = deque(maxlen=size)

    def __iter__(self) -> Iterator[Call]:
        return iter(self._calls)

    def __len__(self) -> int:
        return len(self._calls)

    def add(self, call: Call) -> None:
        self._calls.append(call)

    def clear(self) -> None:
        self._calls.clear()

    def matching(self, **expected: Any) -> list[Call]:
        """Return the requests with these fields: `matching(verb="patch", resource="virtualservices", name="app")`."""
        return [c for c in self._calls if all(getattr(c, k) == v for k, v in expected.items())]

    def to_json(self) -> list[JsonObject]:
        return [asdict(c) for c in self._calls]
