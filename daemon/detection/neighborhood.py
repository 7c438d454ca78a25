"""Passes the outage of a service to the releases of its namespace. ``policy.whole_service.neighbors`` decides."""

import datetime
import functools
from collections.abc import Callable, Mapping

from daemon.detection.followed import Followed
from daemon.detection.policy.release import Sample, report_outage
from daemon.detection.policy.whole_service import neighbors
from daemon.model.canary import CanaryRef


class Neighborhood:
    """Tracks the services with an outage, and the releases that are held for them. It keeps nothing else, so a calm
    cluster costs nothing."""

    def __init__(self, followed: Mapping[CanaryRef, Followed]) -> None:
        self._followed = followed
        self._reports: dict[CanaryRef, neighbors.Report] = {}
        self._held_for: dict[CanaryRef, CanaryRef] = {}

    def note(
        self, ref: CanaryRef, followed: Followed, at: datetime.datetime, has_open_page: Callable[[], bool]
    ) -> None:
        """Records, after each verdict, whether the service has an outage and whether its release is held for a
        neighbor.

        An open page has named the cause of an outage already, so no neighbor is blamed for it.
        """
        self.forget(ref)
        if (report := report_outage(followed.state, at)) is not None:
            self._reports[ref] = report._replace(is_own=report.is_own or has_open_page())
        neighbor = neighbors.find_open(followed.state.memory)
        if followed.is_analysed and neighbor is not None:
            self._held_for[ref] = CanaryRef(ref.namespace, neighbor.name)

    def forget(self, ref: CanaryRef) -> None:
        self._reports.pop(ref, None)
        self._held_for.pop(ref, None)

    def describe(self, ref: CanaryRef) -> neighbors.Neighbors:
        """Returns the outages of the other services in the canary's namespace. A namespace affects only itself
        (invariant 11)."""
        others = (other for other in self._reports if other.namespace == ref.namespace and other != ref)
        reports = {other.name: self._reports[other] for other in others}
        return neighbors.Neighbors(reports, functools.partial(self._name_held, ref.namespace))

    def pass_on(self, ref: CanaryRef, followed: Followed, sample: Sample, at: datetime.datetime) -> None:
        """Shows the releases that are held for this service whether it is well again."""
        for held in map(self._followed.__getitem__, self._list_held(ref)):
            memory = held.state.memory
            for reading in sample.readings:
                memory = neighbors.observe(memory, reading, at, is_alone=followed.state.share == 1)
            held.state = held.state.remember(memory)

    def _list_held(self, service: CanaryRef) -> list[CanaryRef]:
        return [release for release, failing in self._held_for.items() if failing == service]

    def _name_held(self, namespace: str, service: str) -> tuple[str, ...]:
        return tuple(sorted(release.name for release in self._list_held(CanaryRef(namespace, service))))
