"""What the protection of one canary needs for itself, and what is known about it."""

import dataclasses
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from daemon.cluster.store import Store
from daemon.detection.clients.pod_client import KubernetesPodClient
from daemon.detection.sampling.gateway_reader import find_namesake, is_undivided, separate_services
from daemon.detection.sampling.whole_service import find_whole_service
from daemon.kubernetes.canary_client import KubernetesCanaryClient
from daemon.kubernetes.flagger.canary import list_with_lost_webhooks, starts_without_gate
from daemon.kubernetes.gitops.objects import find_field_owner
from daemon.model import annotations
from daemon.model.canary import Canary
from daemon.model.coverage import Coverage
from daemon.model.gate import GateProfile, OnAlert
from daemon.model.measurements import MeasuredPod
from daemon.model.probe import Probe
from daemon.model.resources import CANARIES
from daemon.monitoring.request_metrics.shared_rules import Membership
from daemon.settings.analysis import CounterSource, DetectionMode
from daemon.setup.protect import service_marks, webhooks
from daemon.setup.protect.changes import Change, MissingError
from daemon.setup.protect.gateways.programs import Program
from daemon.setup.protect.gateways.route_parents import find_routes
from daemon.setup.protect.gateways.search import NO_KNOWN_GATEWAY, Gateway, GatewaySearch
from daemon.setup.protect.installation import Installation
from daemon.util import errors
from daemon.util.parsing.lenient import mapping

_NO_ROUTER = "it has no router, so a canary that answers most requests keeps its pods until stable can carry their load"
_BY_REPLICAS = "it has no route with weights, so protect adds nothing; your own alerts roll it back"
_BETWEEN_ROUTES = "no route names a canary now; give the name of its route object, or protect it in its next release"
_UNSEEN = (
    "without the metrics of a gateway, Pullback can miss failures that the pods do not count: closed or refused "
    "connections, requests that hang, and errors of the proxy"
)


class Reaction(NamedTuple):
    """The words for what Pullback does about a harmful version."""

    verb: str
    event: str
    caveat: str = ""


_ROLLBACK = Reaction("rolls back", "A rollback")
_AFTER_PROMOTION = {
    OnAlert.PAGE: Reaction("pages", "A page", ", but not by a rollback"),
    OnAlert.REVERT: Reaction("reverts", "A revert", " by a revert after the promotion"),
}


@dataclasses.dataclass(slots=True)
class CanaryPlan:
    """The plan for the protection of one canary. The steps of the planning and of the verification fill it."""

    installation: Installation
    canary: Canary
    is_possible: bool = True
    """Whether the canary can be protected. If not, nothing is changed for it."""
    missing: str = ""
    """What the protection needs, and the changes cannot provide."""
    no_alerts: str = ""
    """Why the changes add no alerts."""
    warnings: list[str] = dataclasses.field(default_factory=list)
    pods: Sequence[MeasuredPod] = ()
    """The ready pods of stable."""
    probes: Sequence[Probe] = ()
    """The probes that ``--probe`` names, with their ports."""
    gateways: Sequence[Gateway] = ()
    rules: Sequence[Membership] | None = None
    """The alert rules of the canary. None if they are unknown."""
    scraped_port: int = 0
    scraped_gateways: list[Gateway] = dataclasses.field(default_factory=list)
    """The gateways that Prometheus does not scrape yet, and for which the plan adds a monitor."""
    signals: tuple[str, ...] = ()
    detail: str = ""
    namesake: str = ""
    """Why the counters of the canary's Traefik do not count."""
    coverage: Coverage | None = None
    limits: Sequence[str] = ()

    @property
    def canaries(self) -> KubernetesCanaryClient:
        return KubernetesCanaryClient(self.installation.client, {self.canary.ref: self.canary}.get)

    @property
    def profile(self) -> GateProfile:
        """The gate profile of the canary. An unknown profile counts as the default."""
        profiles = self.installation.settings.profiles
        return profiles.get(self.canary.profile, profiles["default"])

    @property
    def reaction(self) -> Reaction:
        return _AFTER_PROMOTION[self.profile.promotion.on_alert] if self.canary.is_promoted_without_users else _ROLLBACK

    @property
    def expects_alerts(self) -> bool:
        return bool(self.rules) and not self.no_alerts

    @property
    def reads_pods(self) -> bool:
        return self._reads_other_than(CounterSource.GATEWAYS)

    @property
    def reads_gateways(self) -> bool:
        return self._reads_other_than(CounterSource.PODS)

    def _reads_other_than(self, source: CounterSource) -> bool:
        detection = self.installation.settings.detection_of(self.canary)
        return detection.mode is not DetectionMode.OFF and detection.source is not source

    @property
    def added_gateways(self) -> list[Gateway]:
        """The gateways that the daemon must read, and that the values of the chart do not name."""
        by_hand = self.installation.gateways_by_hand
        return [one for one in self.gateways if self.reads_gateways and one.entry not in by_hand]

    def describe_signals(self) -> str:
        return f"Protected by {' and '.join(self.signals)}: {self.detail}."

    async def plan(self, store: Store, *, gates: bool, url: str | None) -> list[Change]:
        """Plans the changes of the canary's own object."""
        canary = self.canary
        detection = self.installation.settings.detection
        if canary.is_by_replicas:
            self.is_possible = False
            self.missing = _BETWEEN_ROUTES if canary.is_removed else _BY_REPLICAS
            return []

        try:
            planned = [*await self._plan_webhooks(gates=gates, url=url), *self._plan_detection()]
        except (MissingError, errors.NotFound, errors.Rejected) as error:
            self.is_possible = False
            self.missing = str(error)
            return []
        # Without either, the settings protect every canary.
        if not canary.has_controller and (planned or canary.detection_acts):
            planned += service_marks.plan(self.installation.client, store, canary)

        finder = KubernetesPodClient(self.installation.client, port=detection.port, path=detection.path)
        try:
            pods = await finder.find_pods(canary, store.stable_workload(canary), stable=True)
            self.pods = [one for one in pods if one.is_ready]
        except errors.ExternalError as error:
            self.warnings.append(f"its pods are unknown: {error}")

        if not canary.has_router:
            self.warnings.append(_NO_ROUTER)
        elif unread := store.unread_paths(canary):
            self.warnings.append(f"only its controller can move this traffic, which takes longer: {unread}")
        if self.profile.first_checks and not canary.has_gates:
            self.warnings.append(
                f"the checks of its profile ({', '.join(self.profile.first_checks)}) do not run, because "
                f"{canary.controller} asks no gate; run them in your pipeline, or in an analysis as the first step"
            )
        return list(map(self._confine, planned))

    def _confine(self, change: Change) -> Change:
        """Wraps a change so that a refusal by the API server sets ``missing``, and does not stop the changes of other
        canaries."""

        async def apply() -> None:
            try:
                await change.apply()
            except (errors.NotFound, errors.Rejected, errors.AdmissionFailed) as error:
                self.missing = str(error)

        return dataclasses.replace(change, apply=apply)

    async def find_gateways(self, store: Store, earlier: GatewaySearch) -> None:
        installation = self.installation
        canary = self.canary
        search = earlier.for_namespace(canary.workload_namespace)
        try:
            if is_undivided(canary):
                routes = (*find_routes(store, canary), *find_whole_service(store, canary).routes)
                self.gateways = await search.find(routes, installation.gateways_by_hand)
            elif separate_services(canary) is None and not canary.backends.mixed_services:
                search.problems.append("a gateway counts requests by Service, and both versions have the same one")
            else:
                self.gateways = await search.find(find_routes(store, canary), installation.gateways_by_hand)
        except errors.ExternalError as error:
            search.problems.append(f"the search for its gateway has failed: {error}")

        if any(one.pod.program is Program.TRAEFIK for one in self.gateways):
            self.namesake = find_namesake(store, canary)
            self.warnings += filter(None, [self.namesake])
        if any(pod.has_sidecar for pod in self.pods):
            # A mesh needs no gateway.
            self.warnings += [problem for problem in search.problems if problem != NO_KNOWN_GATEWAY]
        else:
            self.warnings += search.problems if self.gateways else [*search.problems, _UNSEEN]

    async def _plan_webhooks(self, *, gates: bool, url: str | None) -> list[Change]:
        installation = self.installation
        ref = self.canary.ref
        if self.canary.object_kind.kind != CANARIES.kind:
            return []

        document = await installation.client.get(CANARIES, ref.namespace, ref.name)
        service = f"{installation.name}.{installation.namespace}"
        analysis = mapping(document["spec"].get("analysis"))
        wanted = webhooks.add(
            present=list_with_lost_webhooks(document),
            service=service,
            url=url or await installation.read_webhook_url(),
            namespace=ref.namespace,
            password=await installation.read_password(ref.namespace),
            gates=gates,
            with_pre_rollout=bool(self.profile.first_checks) and starts_without_gate(analysis),
        )

        if self._plan_detection():
            document["metadata"].setdefault("annotations", {})[annotations.DETECTION] = annotations.DETECTION_ACTS
        planned = webhooks.plan(installation.client, document, wanted)
        if not planned:
            return []

        argocd = installation.settings.follow_ups.argocd_namespace
        owner = await find_field_owner(installation.client, document, "/spec/analysis/webhooks", argocd)
        if owner is None:
            return planned
        warning = f"{owner.describe('the webhook')}; -o yaml prints the change for Git"
        self.missing = warning if owner.undoes else ""
        return [dataclasses.replace(one, description=f"{one.description} ({warning})") for one in planned]

    def _plan_detection(self) -> list[Change]:
        canary = self.canary
        only_reports = self.installation.settings.detection_of(canary).mode is DetectionMode.REPORT
        # A route that names no canary needs the annotation to count as one.
        if canary.detection_acts or not (only_reports or canary.is_removed):
            return []
        subject = f"{canary.object_kind.kind} {canary.object_ref}"
        name = annotations.DETECTION
        value = annotations.DETECTION_ACTS
        action = self.reaction.verb
        return [
            Change(
                f"{subject}: switch the detection on, which {action} if more requests fail than with stable",
                lambda: self.annotate({name: value}),
                comment=f"{subject} needs the annotation {canary.scope.qualify(name)}: {value}",
            )
        ]

    async def annotate(self, values: Mapping[str, str]) -> Canary:
        return await self.canaries.annotate(dataclasses.replace(self.canary, resource_version=""), values)
