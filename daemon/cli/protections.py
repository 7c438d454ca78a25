"""Notes which protections people want, so that the daemon reports each other end of one (invariant 29).

A person may lack the permission. The leader then stores a protection later, and takes its end for unintended.
"""

import asyncio
import contextlib
import dataclasses
from collections.abc import Iterable, Mapping

from daemon.kubernetes.canary_client import KubernetesCanaryClient
from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.protected_canaries import ProtectedCanaries
from daemon.model.canary import Canary, CanaryRef
from daemon.oncall.notices.policy import ended_protection
from daemon.settings.analysis import DetectionMode
from daemon.setup.protect.installation import Installation
from daemon.util import errors


async def remember(installation: Installation, canaries: Iterable[Canary]) -> None:
    """Notes the protection of these canaries, after ``protect`` has changed them.

    ``protect`` also restarts the daemon, which can thus miss a short protection.
    """
    client = installation.client
    known = {canary.ref: canary for canary in canaries}
    reader = KubernetesCanaryClient(client, known.get)
    entries: dict[CanaryRef, str] = {}

    async def read(ref: CanaryRef) -> None:
        with contextlib.suppress(errors.ExternalError):
            canary = dataclasses.replace(await reader.read(ref), installation=str(installation))
            settings_act = installation.settings.detection_of(canary).mode is DetectionMode.ACT
            options = ended_protection.plan_entry(canary)
            if options is not None and ended_protection.is_kept(canary, settings_act=settings_act):
                entries[ref] = f"{options} # {client.clock.now().isoformat()}"

    await asyncio.gather(*map(read, known))
    await _write(client, entries)


async def forget(client: KubernetesClient, refs: Iterable[CanaryRef]) -> None:
    """Removes the notes about the protection of these canaries, before ``unprotect`` changes them."""
    await _write(client, dict.fromkeys(refs))


async def _write(client: KubernetesClient, entries: Mapping[CanaryRef, str | None]) -> None:
    for namespace in sorted({ref.namespace for ref in entries}):
        with contextlib.suppress(errors.ExternalError):
            by_name = {ref.name: entry for ref, entry in entries.items() if ref.namespace == namespace}
            await ProtectedCanaries(client).write(namespace, by_name)
