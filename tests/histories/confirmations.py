"""People confirm what a dialog shows while their team deploys, and an observer of that rule (invariant 4).

A confirmation acts only on the version that was deployed when its dialog opened. A refusal names the present one.
"""

import asyncio
import contextlib

from daemon.cli import cluster, seen_version
from daemon.cli.commands import canary_commands, rollback_commands
from daemon.model.canary import CanaryRef
from daemon.util import errors
from tests.histories import faults
from tests.histories.applications import KINDS, ROLLBACKS, ROUTES, WithArgoRollouts, WithFlaggerConfig, shares
from tests.histories.history import RECOVERY_SECONDS

CONFIRMATIONS = 2 * len(KINDS)
_REFUSAL = "so nothing is changed"


class ConfirmationObserver:
    """It compares only the versions that the team has deployed, and reads only objects and printed texts."""

    def __init__(self, run, application):
        self._run, self._application = run, application
        self.violations, self.writes = [], []
        self.outdated = None
        """The version in the dialog, while a command runs that was confirmed after the next deployment."""

    def note(self, text):
        self.writes.append((self._run.loop.time(), "", "person", text))

    def check_write(self, resource, change):
        self.writes.append((self._run.loop.time(), "", resource, change))
        before = change.previous.value if change.previous else {}
        is_rollback = resource == ROLLBACKS and not before
        is_pause = _is_paused(change.stored.value) and not _is_paused(before)
        if self.outdated and (is_rollback or is_pause):
            self._report(f"the dialog for {self.outdated} has changed {change.key[1]} at {self._application.version}")

    def check_refusal(self, text):
        """Where only a ConfigMap differs, no label or image has the version."""
        if not self.outdated:
            self._report(f"the dialog for the deployed version is refused: {text}")
        elif self._application.version not in text and not isinstance(self._application, WithFlaggerConfig):
            self._report(f"the refusal does not name {self._application.version}: {text}")

    def _report(self, problem):
        self.violations.append(f"invariant 4 at {self._run.loop.time():.2f} s: {problem}")


def _is_paused(document):
    return document.get("metadata", {}).get("annotations", {}).get("pullback.dev/paused") == "true"


class ConfirmationHistory:
    """Some dialogs are outlasted by a deployment. The last one is not, and must take the canary to 0%."""

    def __init__(self, run, application):
        self._run, self._random = run, run.loop.random
        self.application, self.observer = application, ConfirmationObserver(run, application)
        self._ref = CanaryRef(application.namespace, application.name)

    def __str__(self):
        return f"{self.application.namespace} ({type(self.application).__name__}, confirmations)"

    async def prepare(self):
        await self.application.install()

    async def play(self):
        run, application = self._run, self.application
        resources = (*faults.RECORDS, "deployments", "configmaps", "configmaps")
        run.on_calm(run.start_for(application, faults.disturb_namespace(run, application.namespace, resources)).cancel)
        application.deploy("v2")
        for number in range(3, 8):
            await asyncio.sleep(self._random.choice([0.1, 3, 15, 30]) * self._random.random())
            seen, release = application.version, await self._open_dialog()
            self._deploy(f"v{number}")
            await asyncio.sleep(self._random.choice([0, 1, 25]) * self._random.random())
            self.observer.outdated = seen
            await self._confirm(self._random.choice([self._roll_back, self._pause]), release)
            self.observer.outdated = None
        await run.calm.wait()
        if self._random.random() < 0.5:
            await self._deploy_after_unrecorded_version()
        release = await self._open_dialog()
        await run.until(self._has_traffic, RECOVERY_SECONDS, "invariant 15: the last version gets traffic")
        await asyncio.sleep(self._random.uniform(10, 30))
        await self._confirm(self._roll_back, release)
        await run.until(
            lambda: not self._has_traffic(), RECOVERY_SECONDS, "invariant 6: the confirmed rollback is at 0%"
        )

    async def _deploy_after_unrecorded_version(self):
        """The next record can be written while the controller still names the version that has none."""
        run, application = self._run, self.application
        outage = run.api.faults.fail(503, namespace=application.namespace, resource="canaryrevisions", times=None)
        self._deploy("v8")
        await run.poll(lambda: outage.hits, within=30)
        run.api.faults.remove(outage)
        recorded = application.recorded_starts()
        self._deploy("v9")
        await run.poll(lambda: application.recorded_starts() != recorded, within=30)

    def _deploy(self, version):
        application = self.application
        self.observer.note(f"deploys {version}")
        if isinstance(application, WithArgoRollouts) and self._random.random() < 0.5:
            application.controller.down_until = self._run.loop.time() + self._random.uniform(0, 20)
        application.deploy(version)

    async def _open_dialog(self):
        """Returns the value of `--revision`. After an error, the person loads the page again."""
        settings = self._run.replicas.settings
        for _ in range(RECOVERY_SECONDS):
            with contextlib.suppress(errors.PullbackError):
                async with cluster.connect(settings) as client:
                    canary = await cluster.read_canary(settings, client, self._ref)
                    status = await seen_version.read_status(settings, client, canary)
                    release = (await seen_version.add_live_config(status, client)).deployed_release
                self.observer.note(f"sees {release}")
                return release
            await asyncio.sleep(1)
        raise AssertionError("the status cannot be read")

    async def _confirm(self, action, release):
        """Another error than a refusal comes from a fault, and says nothing about the version."""
        self.observer.note(f"confirms {action.__name__[1:]} for {release}")
        try:
            await action(release)
        except errors.PullbackError as error:
            self.observer.note(f"reads: {error}")
            if _REFUSAL in str(error):
                self.observer.check_refusal(str(error))

    async def _roll_back(self, release):
        settings = self._run.replicas.settings
        await rollback_commands.start_rollback(
            settings, self._ref, reason="errors", dry_run=False, wait=0, revision=release
        )

    async def _pause(self, release):
        await canary_commands._pause(self._run.replicas.settings, self._ref, "errors", release)

    def _has_traffic(self):
        return bool(shares(self.application.read(ROUTES))[-1])
