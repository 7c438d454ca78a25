"""Plans what a rollback of one canary needs, and verifies the result."""

import asyncio
import json
from collections.abc import Callable, Mapping

from daemon import protocols
from daemon.doctor import probe_route
from daemon.kubernetes import definitions
from daemon.kubernetes.status_fields import read_list, read_mapping
from daemon.model import alert
from daemon.model.canary import Canary
from daemon.model.resources import CANARIES
from daemon.protect import probe, rules, webhooks
from daemon.protect.changes import Change, MissingError
from daemon.protect.installation import Installation
from daemon.protect.monitoring import Endpoint
from daemon.protect.probe import Probe

_POLL_SECONDS = 1.0


class Protection:
    """``plan`` only reads. ``verify`` runs after its changes."""

    def __init__(
        self, installation: Installation, canary: Canary, prometheus: Endpoint, alertmanager: Endpoint
    ) -> None:
        self._installation = installation
        self._canary = canary
        self._prometheus = prometheus
        self._alertmanager = alertmanager
        self._polls = True
        self._probe_labels: Mapping[str, str] = probe.build_labels(canary.ref, installation.settings.label_names)
        self.missing = ""
        """What the changes cannot provide."""

    async def plan(self, *, gates: bool, url: str | None) -> list[Change]:
        """``url``: the daemon's address for Flagger. Raises MissingError."""
        planned = await self._plan_webhooks(gates=gates, url=url)
        try:
            planned += await rules.plan(self._installation, self._prometheus, self._canary.workload_namespace)
        except MissingError as error:
            self.missing = str(error)
        return planned + await self._plan_polling()

    async def _plan_webhooks(self, *, gates: bool, url: str | None) -> list[Change]:
        installation, ref = self._installation, self._canary.ref
        if self._canary.object_kind.kind != CANARIES.kind:
            if gates:
                raise MissingError("--gates adds webhooks of Flagger, which does not control this canary")
            return []
        document = await installation.client.get(CANARIES, ref.namespace, ref.name)
        wanted = webhooks.add(
            webhooks.read(document), f"{installation.name}.{installation.namespace}",
            url or await installation.read_webhook_url(), ref.namespace,
            await installation.read_password(ref.namespace), gates=gates,
        )  # fmt: skip
        return webhooks.plan(installation.client, document, wanted)

    async def _plan_polling(self) -> list[Change]:
        """Polling needs no change of Alertmanager, so it cannot affect other alerts."""
        installation, polling = self._installation, self._installation.settings.alert_polling
        routing = await self._alertmanager.read_configuration("/api/v2/status", "config", "original")
        sender = await self._prometheus.read_configuration("/api/v1/status/config", "data", "yaml")
        # An Alertmanager can also have the alerts of other clusters.
        external = read_mapping(sender.get("global"), "external_labels")
        cluster = {name: str(value) for name, value in external.items() if "cluster" in name}
        route = probe_route.examine(routing, {**cluster, **self._probe_labels})
        self._probe_labels, self._polls = route.labels, route.notifies_people or not route.has_receiver
        if not self._polls or (polling.match and not installation.discovered):
            return []
        names = alert.DRILL_ALERTNAME if route.has_receiver else f"{rules.ALERT_NAMES}|{alert.DRILL_ALERTNAME}"
        wanted = {
            "alert_polling": {
                "alertmanager_urls": [str(self._alertmanager)],
                "match": [f'alertname=~"{names}"', *(f"{name}={json.dumps(one)}" for name, one in cluster.items())],
                "interval": "5s",
            },
            "gates": {"prometheus_url": str(self._prometheus)},
        }
        if wanted == installation.discovered:
            return []
        scope = ", ".join(installation.settings.kubernetes.namespaces) or "the cluster"
        return [
            *await installation.plan_egress(self._alertmanager, self._prometheus),
            installation.plan_settings(f"poll Alertmanager for alerts about all canaries in {scope}", wanted),
        ]

    async def verify(self, clock: protocols.Clock, timeout: float, report: Callable[[str], None]) -> str:
        """Returns the name of the alert that rolls back. Raises MissingError."""
        installation = self._installation
        if self.missing:
            raise MissingError(self.missing)
        if problem := await definitions.describe_outdated(installation.client):
            raise MissingError(f"{problem}; run `{definitions.UPDATE_COMMAND}`")
        report("Waiting until a test alert reaches the daemon")
        await Probe(installation, self._alertmanager, self._canary.ref, clock, timeout).run(
            self._probe_labels, is_silenced=self._polls
        )
        report("Waiting until Prometheus has loaded the rules")
        name = await self._wait_for_rule(timeout)
        targets = await self._prometheus.call("GET", "/api/v1/alertmanagers")
        if not read_list(read_mapping(targets, "data"), "activeAlertmanagers"):
            raise MissingError(f"{self._prometheus} sends its alerts to no Alertmanager; set alerting.alertmanagers")
        if installation.settings.rollback.dry_run:
            raise MissingError("alerts arrive, but this is a dry run; remove config.rollback.dry_run from the values")
        return name

    async def _wait_for_rule(self, timeout: float) -> str:
        loop, settings = asyncio.get_running_loop(), self._installation.settings
        deadline = loop.time() + timeout
        while not (name := await rules.find_rule_name(self._prometheus, settings, self._canary.workload_namespace)):
            if loop.time() > deadline:
                raise MissingError(
                    f"{self._prometheus} has loaded no rule that rolls back within {timeout:g} s; check its "
                    "ruleNamespaceSelector, and policy.rules of Pullback"
                )
            await asyncio.sleep(_POLL_SECONDS)
        return name
