"""Reports the protection of each canary, as the daemon has checked it."""

import dataclasses
import datetime
from collections.abc import Iterable, Iterator, Sequence

from daemon.cluster.store import Store
from daemon.model import protection
from daemon.model.canary import Canary
from daemon.model.webhook_silence import find_silence
from daemon.oncall.accounts import failed_builds
from daemon.settings import Settings
from daemon.setup.doctor.examination import Finding, FindingSeverity, fail, not_checked, ok, warn
from daemon.util.parsing.text import abridge


def examine(canaries: Iterable[Canary], now: datetime.datetime, *, is_running: bool) -> Iterator[Finding]:
    others = []
    for canary in sorted((one for one in canaries if not one.is_drill), key=lambda one: one.ref):
        found = protection.evaluate(canary, now, is_running=is_running)
        where = f"cluster {canary.ref}"
        for why, step in failed_builds.list_causes(canary):
            yield warn(
                id="protection/failed-build",
                where=where,
                observed=why,
                expected="that a rollback takes the build from users",
                fix=step.text,
            )

        if found.signals:
            yield ok("protection/protected", where, _describe(found))
        elif not protection.is_expected(canary):
            others.append(canary.ref)
        elif found.state is protection.State.UNKNOWN:
            yield warn(
                id="protection/unknown", where=where, observed=found.detail, expected="a working signal", fix=found.fix
            )
        else:
            yield fail(
                id="protection/missing", where=where, observed=found.detail, expected="a working signal", fix=found.fix
            )

    if others:
        reason = f"Pullback has no evidence about {abridge(others, 1)}"
        yield not_checked("protection/not-checked", "cluster", reason, f"pullback protect {others[0]}")


def _describe(found: protection.ProtectionState) -> str:
    if found.coverage is None:
        return found.headline
    remedy = f"; to see more, {found.coverage.remedy}" if found.coverage.remedy else ""
    limits = f". {' '.join(found.limits)}" if found.limits else ""
    return f"{found.state} by {' and '.join(found.signals)}. {found.coverage.describe()}{remedy}{limits}"


def examine_recipients(settings: Settings, store: Store) -> Iterator[Finding]:
    """Reports the canaries of whose rollback nobody would be notified.

    Without any channel for people, it reports only canaries whose protection somebody expects.
    """
    has_channels = any(one.get("kind") != "kubernetes-events" for one in settings.notices.channels.values())
    canaries = (one for one in store.canaries() if not one.is_drill and (has_channels or protection.is_expected(one)))
    if silent := sorted(one.ref for one in canaries if not settings.recipients(one, store.workload(one))):
        observed = f"nobody would be notified of a rollback of {', '.join(map(str, silent))}"
        yield warn(
            id="channels/nobody",
            where="notices.channels",
            observed=observed,
            expected="",
            fix="add a channel that selects each canary",
        )


def examine_webhook_calls(store: Store, now: datetime.datetime, *, is_running: bool) -> Iterator[Finding]:
    """Reports the canaries for which Flagger's webhook calls do not arrive.

    ``is_running`` says that a replica of the daemon is active. Without one, Flagger is not to blame.
    """
    for canary in store.canaries():
        workloads = store.workloads(canary.workload_namespace)
        if found := find_silence(canary, workloads, store.revisions(canary.ref), now):
            remedy = found.remedy if is_running else "No daemon runs. Start it."
            yield fail(
                id="hooks/unreached",
                where=f"cluster {canary.ref}",
                observed=found.problem,
                expected="a call per interval",
                fix=remedy,
            )


def relax_budget(findings: Sequence[Finding]) -> list[Finding]:
    """Turns the failure ``budget/over`` into a warning if each canary that should be protected is. Slow alerts are then
    no failure."""
    states = {one.id for one in findings if one.id.startswith("protection/")}
    return [
        dataclasses.replace(one, severity=FindingSeverity.WARN)
        if one.id == "budget/over" and states - {"protection/not-checked"} == {"protection/protected"}
        else one
        for one in findings
    ]
