"""Reads the ConfigMaps for a revert, writes them, and checks them afterwards."""

import asyncio
import contextlib
import dataclasses
import datetime
from collections.abc import AsyncIterator

from daemon.model.canary import Canary, Workload
from daemon.model.configuration import join_names
from daemon.model.version import ABSENT, UNKNOWN
from daemon.revert.policy import ChosenVersion, log
from daemon.revert.policy.facts import RevertFacts
from daemon.revert.policy.other_writers import is_overtaken
from daemon.revert.policy.restoration import ConfigWrite, Left, Restoration
from daemon.revert.protocols import RevertClient
from daemon.util import errors
from daemon.util.parsing.text import to_single_line

OWNER_SECONDS = 5.0
"""The time within which an operator or self-heal writes its content back to a ConfigMap."""
_EVICTION_SECONDS = 5.0
"""How long a command repeats an eviction that a budget refuses. Meanwhile, that pod still fails requests."""


async def _read_pod_starts(reverts: RevertClient, canary: Canary, facts: RevertFacts) -> dict[str, datetime.datetime]:
    """Reads when each stable pod has started, if a release has left content. Empty if the times are unknown."""
    if canary.configuration.leftover is not None:
        with contextlib.suppress(errors.ExternalError):
            return await reverts.read_pod_starts(facts.stable_workload)
    return {}


async def add_to_facts(reverts: RevertClient, canary: Canary, facts: RevertFacts) -> RevertFacts:
    holders = filter(None, (facts.state.workload, facts.canary_workload, *reversed(facts.history)))
    names = [*holder.config_sources.config_maps for holder in holders]
    config_maps, copies = await asyncio.gather(reverts.read_config_maps(canary, names), reverts.read_copies(canary))
    pod_starts = await _read_pod_starts(reverts, canary, facts)
    known = log.catch_up(facts, canary.configuration, config_maps, copies)

    wanted = [*recorded.version.config_maps.items() for recorded in known.history.versions]
    wanted += [(change.name, change.before) for change in known.history.left_changes]
    differing = {
        name: config_maps[name]
        for name, digest in wanted
        if name in config_maps and digest not in {UNKNOWN, config_maps[name].digest}
    }
    obstacles = await reverts.find_obstacles(canary, differing) if differing else {}
    return dataclasses.replace(
        facts, configuration=dataclasses.replace(known, obstacles=obstacles, pod_starts=pod_starts)
    )


async def name_sharers(reverts: RevertClient, canary: Canary, planned: Restoration) -> Restoration:
    """Adds the other workloads that get the earlier content to ``planned``, because a person must know of them."""
    existing = {write.name: write.current for write in planned.writes if write.current.digest != ABSENT}
    if not existing:
        return planned
    sharers = await reverts.list_sharers(canary, existing)
    return dataclasses.replace(planned, sharers=tuple(sorted(set().union(*sharers.values()))))


@contextlib.asynccontextmanager
async def restored(
    reverts: RevertClient, canary: Canary, choice: ChosenVersion, *, replaced: Workload
) -> AsyncIterator[None]:
    """Restores the ConfigMaps before the block, which writes the pod template.

    If that write is refused, the pods of ``replaced`` get their ConfigMaps back. It takes back only its own writes, and
    none on which the same revert of a colleague or a pipeline relies.
    """
    written = []
    try:
        for change in choice.restoration.writes:
            try:
                was_restored = await reverts.write_config_map(canary, change)
                if not was_restored and change.current.digest != ABSENT:  # a revert deletes nothing
                    written.append(change)
            except errors.Rejected, errors.AdmissionFailed:
                # A policy can forbid what the role allows. The earlier image can still end the harm.
                if choice.keeps_spec or change.current.digest == ABSENT:
                    raise
        yield
    except errors.Rejected, errors.AdmissionFailed, errors.Conflict:
        for change in written:
            with contextlib.suppress(errors.ExternalError):
                if not is_overtaken(choice, replaced, (await reverts.read(canary)).workload):
                    await reverts.write_config_map(canary, ConfigWrite(change.name, change.wanted, change.current))
        raise


async def check_that_it_stays(reverts: RevertClient, canary: Canary, choice: ChosenVersion, seconds: float) -> None:
    """Raises Rejected if the owner of a ConfigMap undoes the write, so that new pods would get the bad content.

    Only healthy pods have something to lose, so the revert of a promoted version does not wait. Nor does one of
    ConfigMaps that Flagger tracks, which would begin their release meanwhile.
    """
    if canary.tracked_configs or not (choice.is_serving and choice.restoration.writes):
        return
    await asyncio.sleep(seconds)
    kept = (await verify(reverts, canary, choice.restoration)).writes
    if lost := [write for write in choice.restoration.writes if write not in kept]:
        raise errors.Rejected(
            f"another client has undone the write of {join_names(lost)}, so the revert has replaced no pod; "
            "commit the earlier data where that client reads it"
        )


async def replace_stale_pods(reverts: RevertClient, canary: Canary, choice: ChosenVersion) -> ChosenVersion:
    """Evicts the stable pods that have started with other data, and returns what is left to do.

    If a role or a PodDisruptionBudget forbids an eviction, a restart of all pods still helps.
    """
    stale_pods = choice.restoration.stale_pods
    for evicted, name in enumerate(stale_pods):
        try:
            async with asyncio.timeout(_EVICTION_SECONDS):
                await reverts.delete_pod(canary, name)
            continue
        except TimeoutError:
            why = f"a PodDisruptionBudget or a slow API server has prevented that for {_EVICTION_SECONDS:g} s"
        except errors.ExternalError as error:
            why = to_single_line(str(error))

        failure = f"restarted all stable pods, because pod {name} could not be evicted: {why}"
        result = dataclasses.replace(choice.restoration, stale_pods=stale_pods[:evicted], failed_eviction=failure)
        # If the present template belongs to the good version, it may return after the restart.
        replaced = choice.replaced_template_hash if choice.replaced_content else ""
        return dataclasses.replace(
            choice,
            restoration=result,
            restarts=True,
            replaced_revision=canary.revision,
            replaced_template_hash=replaced,
        )
    return choice


async def verify(reverts: RevertClient, canary: Canary, planned: Restoration) -> Restoration:
    """Reads the written ConfigMaps again, and returns what has become of the plan.

    Drift correction can have written a ConfigMap again before the new pods read it.
    """
    if not planned.writes:
        return planned
    live = await reverts.read_config_maps(canary, [change.name for change in planned.writes])
    lost = [change for change in planned.writes if live.get(change.name, change.wanted).digest != change.wanted.digest]
    why = "the API server has refused the write, or another client has undone it"
    left = (Left(f"ConfigMap {change.name}", why) for change in lost)
    kept = tuple(change for change in planned.writes if change not in lost)
    return dataclasses.replace(planned, writes=kept, left=(*left, *planned.left))
