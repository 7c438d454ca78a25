"""Asks the daemon whether the canaries are protected, after the changes."""

import asyncio
import contextlib
import dataclasses
from collections.abc import Callable, Sequence

from daemon.kubernetes.records import definitions
from daemon.model import annotations, protection
from daemon.setup.protect.canary_plan import CanaryPlan
from daemon.setup.protect.changes import MissingError
from daemon.setup.protect.fleet import Fleet
from daemon.setup.protect.installation import Installation
from daemon.setup.protect.probe import Probe
from daemon.util import errors, system

_POLL_SECONDS = 0.5
_CHECK_AGAIN_SECONDS = 3.0
_PATIENCE_SECONDS = 45.0
"""How long the other canaries may take once Prometheus has loaded the rules of one: two scrapes and an evaluation."""


async def verify(fleet: Fleet, clock: system.Clock, timeout: float, report: Callable[[str], None]) -> None:
    """Gives each plan its ``signals`` and ``detail``, or says what is ``missing``.

    Raises ``MissingError`` for a problem that concerns all canaries.
    """
    installation = fleet.installation
    plans = [one for one in fleet.plans if not one.missing]
    if not plans:
        return
    if problem := await definitions.describe_outdated(installation.client):
        raise MissingError(f"{problem}; run `{definitions.UPDATE_COMMAND}`")

    report("Waiting until all pods of Pullback have the settings")
    await _wait_for_restart(installation, clock, timeout)

    lost_probe = ""
    if fleet.alertmanager is not None and fleet.probe_labels:
        report("Waiting until a test alert reaches the daemon")
        try:
            probe = Probe(
                installation, fleet.alertmanager, ref=fleet.possible[0].canary.ref, clock=clock, timeout=timeout
            )
            await probe.run(fleet.probe_labels, is_silenced=fleet.is_probe_silenced)
        except (MissingError, errors.ExternalError) as error:
            lost_probe = str(error)

    # Each plan keeps this message unless an answer of the daemon replaces it before the timeout.
    for one in plans:
        one.no_alerts = lost_probe or one.no_alerts
        one.missing = (
            f"the daemon has not checked it within {timeout:g} s; check that the pods of Deployment {installation} "
            "are ready and current, and read their log"
        )
    report("Waiting until the daemon has checked the protection")
    with contextlib.suppress(TimeoutError):
        async with asyncio.timeout(timeout):
            await _wait_for_states(plans, lost_probe, are_rules_new=fleet.changes_rules)


async def _wait_for_restart(installation: Installation, clock: system.Clock, timeout: float) -> None:
    loop = asyncio.get_running_loop()
    deadline = loop.time() + timeout
    while await installation.has_outdated_pods(clock.now()):
        if loop.time() > deadline:
            raise MissingError(
                f"pods with earlier settings still run after {timeout:g} s; check that the new pods of Deployment "
                f"{installation} become ready, and read their log"
            )
        await asyncio.sleep(_POLL_SECONDS)


async def _wait_for_states(plans: Sequence[CanaryPlan], lost_probe: str, *, are_rules_new: bool) -> None:
    """Asks the daemon to check each canary, and asks again while Prometheus can still load the new rules."""
    now = asyncio.get_running_loop().time
    loaded_at = None
    while True:
        interval = _POLL_SECONDS * max(1, len(plans) / 10)
        are_final = await asyncio.gather(*(_check(one, lost_probe, interval) for one in plans))
        if not are_rules_new and any("alerts" in one.signals for one in plans):
            loaded_at = now()
        plans = [one for one, is_final in zip(plans, are_final, strict=True) if not is_final]
        if not plans or (loaded_at is not None and now() - loaded_at > _PATIENCE_SECONDS):
            return
        are_rules_new = False  # only the first answers can rest on earlier rules
        await asyncio.sleep(_CHECK_AGAIN_SECONDS)


async def _check(plan: CanaryPlan, lost_probe: str, interval: float) -> bool:
    """Asks the daemon to check one canary, and stores the answer in the plan. Returns False if a later check can find
    more."""
    request = {annotations.PROTECTION: protection.REQUEST}
    if plan.canary.has_controller:
        request[annotations.INSTALLATION] = str(plan.installation)
    try:
        canary = await plan.annotate(request)
        while (evidence := protection.read_evidence(canary.protection)) is None:
            await asyncio.sleep(interval)
            canary = await plan.canaries.read(canary.ref)
    except errors.ExternalError as error:
        plan.signals = ()
        plan.missing = f"its state is unknown: {error}"
        return isinstance(error, errors.NotFound | errors.Rejected)

    # These facts follow from Services and workloads, which this read lacks.
    canary = dataclasses.replace(
        canary,
        is_promoted_without_users=plan.canary.is_promoted_without_users,
        shared_image=plan.canary.shared_image,
        referenced_pods=plan.canary.referenced_pods,
    )

    found = protection.evaluate(canary, evidence.at)
    plan.signals = tuple(one for one in found.signals if one != "alerts" or not lost_probe)
    plan.coverage = found.coverage
    plan.limits = found.limits
    plan.missing = "" if plan.signals else "; ".join(filter(None, (found.detail, found.fix, lost_probe)))
    plan.detail = f"alerts do not work, because {lost_probe}" if lost_probe else found.detail
    return bool(not plan.expects_alerts or evidence.alerts.holds or not evidence.write.holds or canary.skips_analysis)
