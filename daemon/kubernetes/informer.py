"""Keeps a local copy of resources up to date: list, then watch, with backoff.

The ``Watch`` of kubernetes_asyncio retries a missing CRD in a busy loop, retries a 410 with the same expired version,
never lists again, and can wait indefinitely on a dead connection. These informers work as follows:

* The server ends each watch after ``watch_seconds``. If this end does not arrive, the connection is dead.
* A new watch continues from the last observed version, including bookmarks, without a new list.
* After a 410 the informer lists again and reports objects that have disappeared as deleted.
* A missing kind (404) is reported once. The informer tries again every ``discovery_interval`` seconds.
* Errors cause a backoff with full jitter. They never end the loop.
"""

import asyncio
import dataclasses
import enum
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Sequence

from daemon.kubernetes.client import PAGE_SIZE, KubernetesClient
from daemon.kubernetes.list_turns import ListTurns
from daemon.kubernetes.transport.responses import Page, PageReader, ReceivedObject, WatchEvent
from daemon.model.data_gap import DataGap
from daemon.model.resources import CANARY_REVISIONS, ROLLBACKS, Resource
from daemon.util import errors, system
from daemon.util.concurrency.time_slices import iterate_in_slices

_PROBE_SECONDS = 2.0
"""Duration of the first watch after a failure."""
_RECORDS_PER_PAGE = 100
"""The page size for ``CanaryRevision`` objects. They are large, and the process keeps the memory of its largest
page."""
_LIST_PATIENCE = 5.0
"""How many times as long as a request for one object a page of 500 objects may take."""


class Event(enum.Enum):
    """What happened to an object."""

    UPDATED = enum.auto()
    """The object was listed, added or changed."""
    DELETED = enum.auto()


class InformerHealth(enum.Enum):
    """State of an informer."""

    STARTING = enum.auto()
    SYNCED = enum.auto()
    ABSENT = enum.auto()
    """The kind is not installed."""
    FAILING = enum.auto()
    DENIED = enum.auto()
    """The API server has refused access for ``InformerTiming.denied_after``."""


@dataclasses.dataclass(frozen=True, slots=True)
class InformerTiming:
    """The intervals and timeouts of an informer, in seconds."""

    watch_seconds: float = 20.0
    """Duration of one watch. It limits the time in which a dead connection is not noticed."""
    grace: float = 5.0
    """Time after the end of a watch until its connection counts as dead."""
    backoff_initial: float = 0.1
    backoff_max: float = 5.0
    discovery_interval: float = 15.0
    """Time between two attempts to list a kind that is not installed."""
    denied_after: float = 5.0
    """Time after which refused access counts as lasting. New permissions need a moment until they apply."""
    forget_after: float = 60.0
    """Time after which the objects of a removed kind count as deleted. A starting API server returns 404 for custom
    resources until it has read their definitions."""
    unused_watch_seconds: float = 0.0
    """A longer duration of a watch for kinds without objects. A cluster uses few of the kinds that Pullback watches."""


type EventHandler = Callable[[Event, ReceivedObject], None]
"""Receives each object and each change, in order. It must not block or raise."""
type HealthReporter = Callable[[Resource, str | None, str], None]
"""Receives the resource, the namespace and one line for the log when the health of an informer changes."""


class Informer:
    """Lists and watches one kind in one namespace, or in all if ``namespace`` is None.

    It uses the first of ``versions`` that the API server has.
    """

    def __init__(
        self,
        client: KubernetesClient,
        versions: Sequence[Resource],
        namespace: str | None,
        *,
        receive: EventHandler,
        report: HealthReporter,
        random_source: system.Random,
        timing: InformerTiming,
        wait_for_handler: Callable[[], Awaitable[None]],
        turns: ListTurns,
        read_page: PageReader = Page.objects,
    ) -> None:
        """``wait_for_handler`` is awaited after each list and each event, so that ``receive`` can finish its work."""
        self._wait_for_handler = wait_for_handler
        self._turns = turns
        self._read_page = read_page
        self._client = client
        self._versions = tuple(versions)
        self.namespace = namespace
        self._receive = receive
        self._report = report
        self._random_source = random_source
        self._timing = timing
        self._known_versions: dict[tuple[str, str], str] = {}
        self._failures = 0
        self.resource = self._versions[0]
        self.health = InformerHealth.STARTING
        self.problem = ""
        self.has_synced = False
        """Whether the kind was listed once, or is not installed."""
        self._absent_since: float | None = None
        self._denied_since: float | None = None
        self._last_contact: float | None = None

    @property
    def kind(self) -> str:
        return self.resource.kind

    def age(self) -> float:
        """Seconds since the last response or event of the API server. Infinite before the first one."""
        if self._last_contact is None:
            return float("inf")
        return asyncio.get_running_loop().time() - self._last_contact

    @property
    def _is_refused(self) -> bool:
        """Whether a refusal of access counts as lasting.

        Permissions that have worked do not need a moment to apply, so their refusal counts at once.
        """
        return self.health is InformerHealth.DENIED or (self.has_synced and self._denied_since is not None)

    async def run(self) -> None:
        """Lists and watches the kind until the task is cancelled."""
        while True:
            try:
                version = await self._list()
                await self._watch(version)
            except errors.Expired:
                await asyncio.sleep(self._random_source.between(0, self._timing.backoff_initial))
            except errors.NotFound as error:
                await self._handle_absence(error)
                # A kind that was installed before will probably return soon.
                interval = self._timing.discovery_interval
                retry = min(interval, 2.0) if self._known_versions else interval
                await asyncio.sleep(retry * self._random_source.between(0.8, 1.2))
            except errors.ExternalError as error:
                self._handle_failure(error)
                await asyncio.sleep(self._backoff(error))

    async def _list(self) -> str:
        listed: dict[tuple[str, str], str] = {}
        version = ""
        async with self._turns.take(has_objects=bool(self._known_versions)):
            async for page in self._pages():
                self._record_contact()
                version = page.version
                async for item in self._read_page(page):
                    listed[item.key] = item.version
                    self._receive(Event.UPDATED, item)
        await self._replace_known(listed)
        self._handle_success()
        return version

    async def _replace_known(self, versions: dict[tuple[str, str], str]) -> None:
        """Reports all objects that are not in ``versions`` as deleted."""
        async for key in iterate_in_slices(self._known_versions.keys() - versions.keys()):
            self._receive(Event.DELETED, ReceivedObject(*key, ""))
        self._known_versions = versions
        await self._wait_for_handler()

    async def _pages(self) -> AsyncIterator[Page]:
        """Yields the pages of the first version that the API server has."""
        not_found: errors.NotFound | None = None
        # After a failure the page can have been too large for the time limit.
        usual = _RECORDS_PER_PAGE if self.resource == CANARY_REVISIONS else PAGE_SIZE
        size = max(1, usual >> 2 * min(self._failures, 5))
        for resource in self._versions:
            try:
                async for page in self._client.pages(resource, self.namespace, size=size, patience=_LIST_PATIENCE):
                    self.resource = resource
                    yield page
            except errors.NotFound as error:
                not_found = not_found or error
                continue
            return
        assert not_found is not None  # noqa: S101 - there is at least one version
        raise not_found

    async def _watch(self, version: str) -> None:
        loop = asyncio.get_running_loop()
        while True:
            started = loop.time()
            try:
                version = await self._watch_once(version)
                if loop.time() - started < self._timing.backoff_initial:
                    # A server or proxy that ends each watch immediately must not cause a busy loop.
                    await asyncio.sleep(self._random_source.between(0, 5 * self._timing.backoff_initial))
            except errors.Unavailable as error:
                # The local copy is correct up to this version, so a new list is not necessary.
                self._handle_failure(error)
                await asyncio.sleep(self._backoff(error))

    async def _watch_once(self, version: str) -> str:
        is_unused = not self._known_versions and self.resource != ROLLBACKS  # a person can create one at any moment
        usual = max(self._timing.watch_seconds, self._timing.unused_watch_seconds if is_unused else 0.0)
        # Without changes, only the end of a watch shows that it works.
        usual = min(usual, _PROBE_SECONDS) if self._failures else usual
        seconds = usual * self._random_source.between(0.8, 1.2)
        events = self._client.watch(
            self.resource, self.namespace, version, seconds=seconds, idle_timeout=seconds + self._timing.grace
        )
        async for event in events:
            self._record_contact()
            if event.type != "BOOKMARK":
                self._handle_event(event)
                await self._wait_for_handler()
            version = event.object.version or version
            self._handle_success()
        self._record_contact()
        self._handle_success()
        return version

    def _handle_event(self, event: WatchEvent) -> None:
        item = event.object
        if event.type == "DELETED":
            self._known_versions.pop(item.key, None)
            self._receive(Event.DELETED, item)
            return
        if item.name:
            self._known_versions[item.key] = item.version
        self._receive(Event.UPDATED, item)

    def _record_contact(self) -> None:
        self._last_contact = asyncio.get_running_loop().time()

    def _handle_success(self) -> None:
        self._failures = 0
        self._absent_since = self._denied_since = None
        self.has_synced = True
        self._set_health(InformerHealth.SYNCED, "")

    async def _handle_absence(self, error: errors.NotFound) -> None:
        self._record_contact()
        now = asyncio.get_running_loop().time()
        if self._absent_since is None:
            self._absent_since = now
        if now - self._absent_since >= self._timing.forget_after:
            await self._replace_known({})
        self.has_synced = True
        self._set_health(InformerHealth.ABSENT, str(error))

    def _handle_failure(self, error: errors.ExternalError) -> None:
        self._failures += 1
        now = asyncio.get_running_loop().time()
        if not isinstance(error, errors.Rejected):
            self._denied_since = None
        elif self._denied_since is None:
            self._denied_since = now
        is_denied = self._denied_since is not None and now - self._denied_since >= self._timing.denied_after
        self._set_health(InformerHealth.DENIED if is_denied else InformerHealth.FAILING, str(error))

    def _set_health(self, health: InformerHealth, problem: str) -> None:
        if self.health is health and (health is not InformerHealth.FAILING or problem == self.problem):
            return
        self.health = health
        self.problem = problem
        state = health.name.lower()
        self._report(self.resource, self.namespace, f"{state}: {problem}" if problem else state)

    def _backoff(self, error: errors.ExternalError) -> float:
        if isinstance(error, errors.RateLimited):
            return min(error.retry_after, 2 * self._timing.backoff_max) * self._random_source.between(1.0, 1.2)
        limit = min(self._timing.backoff_max, self._timing.backoff_initial * 2 ** min(self._failures, 16))
        return self._random_source.between(0, limit)


class Informers:
    """Runs all informers and combines their health.

    ``required`` are kinds without which Pullback cannot work. ``handle_sync`` is called once, when every kind was
    listed or is not installed. Errors of ``optional`` kinds do not count.

    The administrators of a namespace can remove Pullback's permissions there, or delete the namespace. Therefore, a
    namespace without access is ignored while Pullback has access to another one.
    """

    def __init__(
        self,
        informers: Iterable[Informer],
        *,
        required: frozenset[str],
        stale_after: float,
        handle_sync: Callable[[], None],
        optional: frozenset[str],
    ) -> None:
        self._all = tuple(informers)
        self._informers = tuple(one for one in self._all if one.kind not in optional)
        self._required = required
        self._stale_after = stale_after
        self._handle_sync = handle_sync
        self._denied: frozenset[str | None] = frozenset()
        """Namespaces without access."""
        self.synced = asyncio.Event()

    async def run(self) -> None:
        """Runs all informers until the task is cancelled."""
        async with asyncio.TaskGroup() as group:
            for informer in self._all:
                group.create_task(informer.run(), name=f"watch {informer.kind} {informer.namespace or ''}".strip())

    def update_health(self) -> None:
        """Updates the namespaces without access, and reports the first sync. Call it after each change of an informer's
        health."""
        denied = frozenset(
            informer.namespace
            for informer in self._informers
            if informer._is_refused  # noqa: SLF001
        )
        self._denied = denied if any(informer.namespace not in denied for informer in self._informers) else frozenset()
        if self.has_synced or any(informer.health is InformerHealth.STARTING for informer in self._all):
            return
        if all(informer.has_synced or informer.namespace in self._denied for informer in self._informers):
            self.synced.set()
            self._handle_sync()

    @property
    def has_synced(self) -> bool:
        """Whether every kind was listed once, or is not installed."""
        return self.synced.is_set()

    def describe_problem(self) -> str:
        """One line about the first kind that is missing or out of date. Empty if there is none."""
        starting = [] if self.has_synced else [one for one in self._all if one.health is InformerHealth.STARTING]
        for informer in starting or self._informers:
            if informer.namespace in self._denied and not starting:
                continue
            name = f"{informer.kind} in {informer.namespace}" if informer.namespace else informer.kind
            reason = f" ({informer.problem})" if informer.problem else ""
            if not informer.has_synced:
                return f"{name}: not listed yet{reason}"
            if informer.health is InformerHealth.ABSENT and informer.kind in self._required:
                return f"{name}: not installed ({informer.resource}); install the chart's crds/"
            if informer.age() > self._stale_after:
                return f"{name}: no data for {informer.age():.0f} s{reason}"
        return ""

    def find_gap(self) -> DataGap | None:
        """Describes why the local copies are out of date. Returns None if they are current.

        The result is for people, who learn of a broken watch at once. Gates and probes allow it ``stale_after`` to
        recover.
        """
        watched = [one for one in self._informers if one.namespace not in self._denied]
        failing = [one for one in watched if one.health in {InformerHealth.FAILING, InformerHealth.DENIED}]
        problem = f"cannot read {failing[0].kind} objects: {failing[0].problem}" if failing else self.describe_problem()
        if not problem:
            return None
        age = max(one.age() for one in failing or watched) if self.has_synced else None
        return DataGap(problem, age, has_failed=bool(failing))

    def is_kind_current(self, kind: str, namespace: str) -> bool:
        """Whether the local copy of a kind is up to date.

        Of the namespaces without access, only ``namespace`` counts.
        """
        return all(
            informer.has_synced and informer.age() <= self._stale_after
            for informer in self._informers
            if informer.kind == kind and (informer.namespace == namespace or informer.namespace not in self._denied)
        )

    def are_all_kinds_current(self, *namespaces: str) -> bool:
        """Whether the local copies of all kinds are up to date, and these namespaces can be read."""
        return self.has_synced and not self.describe_problem() and self._denied.isdisjoint(namespaces)

    def warning(self) -> str:
        """One line about namespaces without access. Empty if there are none."""
        count = len(self._denied)
        namespaces = f"{count} namespace{'s' if count > 1 else ''}"
        return f"no access to {namespaces}; the log event watch.changed has the reason" if count else ""

    def ages(self) -> list[tuple[str, float]]:
        """Seconds since the last contact by kind. With several namespaces the oldest counts."""
        ages: dict[str, float] = {}
        for informer in self._informers:
            if informer.has_synced:
                ages[informer.kind] = max(ages.get(informer.kind, 0.0), informer.age())
        return sorted(ages.items())
