"""Settings for alerts, stages, gates, checks, and detection by requests."""

import enum
import re
from typing import Annotated, Any, Literal

import pydantic

from daemon.model import gate
from daemon.model.alert import AlertAction, DefaultMode, LabelNames
from daemon.model.canary import Canary
from daemon.model.measurements import DetectionLimits, GatewayPods
from daemon.model.notice import Severity
from daemon.monitoring.request_metrics.families import Family, build_family
from daemon.settings.fields import Group, Seconds
from daemon.util.parsing.matchers import parse_matchers

DEFAULT_PROFILE = "default"

_NAME = re.compile(r"[a-z0-9]([a-z0-9-]{0,38}[a-z0-9])?")


class LabelSettings(Group):
    """Names of alert labels. Except for ``namespace``, each name also counts with the prefix ``exported_``."""

    namespace: tuple[str, ...] = LabelNames().namespace
    """Labels with a namespace. The first one that an alert has is the namespace that reports it."""
    canary: tuple[str, ...] = LabelNames().canary
    """Labels with the name of the canary."""
    workload: tuple[str, ...] = LabelNames().workload
    """Labels with the name of the Deployment or Rollout that the alert concerns."""
    application: tuple[str, ...] = LabelNames().application
    """Labels with the name of the application or Service."""
    version: tuple[str, ...] = LabelNames().version
    """Labels with the version of the application."""
    host: tuple[str, ...] = LabelNames().host
    """Labels with the host name that clients use."""
    template_version: tuple[str, ...] = LabelNames().template_version
    """Labels of pod templates, not of alerts. They contain the version with which Pullback compares the version of an
    alert."""
    pod: tuple[str, ...] = LabelNames().pod
    """Labels with the name of a pod."""
    route: tuple[str, ...] = LabelNames().route
    """Labels with the name of an Ingress or another route object."""


class CorrelationSettings(Group):
    """How Pullback finds the canary that an alert concerns."""

    labels: LabelSettings = LabelSettings()
    fallback: DefaultMode = DefaultMode.AUTO
    """For an alert without labels that identify a canary. ``auto``: Pullback reads the expression of the alert. If that
    names nothing either and the alert's name begins with ``Canary``, it uses the only canary under analysis. ``none``:
    it does nothing. ``single-active``: it uses the only canary under analysis in the alert's namespace."""
    clock_tolerance: Seconds = 5.0
    """The largest expected difference between the clocks of Prometheus and the cluster."""
    infrastructure_namespaces: tuple[str, ...] = LabelNames().infrastructure_namespaces
    """Namespaces of gateways and monitoring, whose metrics may describe other namespaces. Everybody who can run a pod
    there can cause rollbacks. ``kubernetes.trusted_route_namespaces`` and the namespaces of ``detection.gateways``
    without ``serves`` count too."""
    external_labels: dict[str, str] = pydantic.Field(default={})
    """The external labels that identify this cluster. Pullback ignores an alert that has another value for one of
    them, and such series in a shared store. ``pullback protect`` finds them."""


class RuleSettings(Group):
    """A rule for alerts."""

    match: tuple[str, ...]
    """Matchers as in Alertmanager: ``severity="critical"``, ``{team=~"a|b", env=prod}``. All must match."""
    action: AlertAction
    """``rollback`` sets the canary to 0%. ``pause`` prevents traffic increases while the alert fires. ``ignore`` does
    nothing."""
    severity: Severity | None = None
    """Severity of the incident that a rollback by this rule opens. Default: ``policy.severity``."""

    @pydantic.field_validator("match")
    @classmethod
    def _check_matchers(cls, matchers: tuple[str, ...]) -> tuple[str, ...]:
        for matcher in matchers:
            parse_matchers(matcher)
        return matchers


class StageSettings(Group):
    """A weight, and the soak time at this weight."""

    weight: float = pydantic.Field(ge=0, le=100)
    """Percent of traffic on the routes."""
    soak: Seconds = 0.0
    """How long the revision stays at this weight before the next increase."""


class PromotionSettings(Group):
    """The promotion of a revision, after its last stage."""

    approval: Literal["required", "none"] = "required"
    """Whether a person must approve the revision. A pipeline that sets its own weights waits only if you set this
    field or ``approvals``."""
    approvals: int = pydantic.Field(default=1, ge=1, le=10)
    """How many different people must approve it."""
    expires: Annotated[Seconds, pydantic.Field(gt=0)] = 4 * 3600.0
    """The longest time that an approval is valid."""
    bake: Seconds = 600.0
    """For how long after a promotion Pullback reacts to alerts about the new version, see ``on_alert``."""
    on_alert: gate.OnAlert = gate.OnAlert.PAGE
    """The reaction to an alert with the action ``rollback`` in this time. ``page``: Pullback notifies a person, with
    the command that reverts the promotion. ``revert``: it also reverts the promotion itself, as ``pullback revert``
    does, and needs the permission to change Deployments."""


def _check_stages(stages: tuple[StageSettings, ...] | None) -> tuple[StageSettings, ...] | None:
    """Raises ValueError if the weights do not rise from stage to stage."""
    weights = [stage.weight for stage in stages or ()]
    if weights != sorted(set(weights)):
        got = ", ".join(f"{weight:g}" for weight in weights)
        raise ValueError(f"expected weights that rise from stage to stage, got {got}")
    return stages


class PolicySettings(Group):
    """The effects of alerts, the stages of a release, and its promotion."""

    rules: tuple[RuleSettings, ...] = (
        RuleSettings(match=('severity=~"(?i)critical"',), action=AlertAction.ROLLBACK),
        RuleSettings(match=('severity=~"(?i)warning"',), action=AlertAction.PAUSE),
    )
    """The first rule that matches an alert applies. An alert that matches no rule is logged and has no effect."""
    severity: Severity = Severity.P1
    """Severity of incidents, unless the rule has its own severity."""
    watchdog_alertname: str = "Watchdog"
    """Name of an alert that always fires. If it does not arrive, the connection from Prometheus to Pullback is broken.
    Empty: there is no such alert."""
    watchdog_timeout: Annotated[Seconds, pydantic.Field(gt=0)] = 300.0
    """If this alert has not arrived for this time, ``/readyz`` shows a warning. Use several times the
    ``repeat_interval`` of its route."""
    stages: Annotated[tuple[StageSettings, ...], pydantic.AfterValidator(_check_stages)] = (
        StageSettings(weight=0, soak=900.0),
        StageSettings(weight=5, soak=1800.0),
        StageSettings(weight=25, soak=1800.0),
        StageSettings(weight=50, soak=1800.0),
    )
    """How long a revision stays at each weight before the next increase. A stage also applies to all weights between
    its own and that of the next stage. With the default, a new revision gets no traffic for the first 15 minutes.
    Empty: no soak times. A pipeline that sets its own weights waits only if you set this field."""
    promotion: PromotionSettings = PromotionSettings()


class DetectionMode(enum.StrEnum):
    """What a finding does."""

    REPORT = "report"
    ACT = "act"
    OFF = "off"


def _mode(value: Any) -> Any:
    """Reads false as the mode ``off``, because YAML reads that word as false."""
    return DetectionMode.OFF if value is False else value


_Mode = Annotated[DetectionMode, pydantic.BeforeValidator(_mode)]
_Fraction = Annotated[float, pydantic.Field(ge=0, lt=1)]
_FalseAlarm = Annotated[float, pydantic.Field(gt=0, le=0.1)]
_Tolerance = Annotated[float, pydantic.Field(gt=0, le=0.5)]


class ProfileDetectionSettings(Group):
    """The settings of ``detection`` that can differ between canaries."""

    mode: _Mode | None = None
    """Replaces ``detection.mode``."""
    false_alarm: _FalseAlarm | None = None
    """Replaces ``detection.false_alarm``."""
    tolerance: _Tolerance | None = None
    """Replaces ``detection.tolerance``."""
    latency_tolerance: _Tolerance | None = None
    """Replaces ``detection.latency_tolerance``."""
    warm_up: Annotated[Seconds, pydantic.Field(gt=0)] | None = None
    """Replaces ``detection.warm_up``."""
    warm_up_tolerance: _Fraction | None = None
    """Replaces ``detection.warm_up_tolerance``."""
    latency_warm_up: Seconds | None = None
    """Replaces ``detection.latency_warm_up``."""
    min_share: _Fraction | None = None
    """Replaces ``detection.min_share``."""
    strike_duration: Seconds | None = None
    """Replaces ``detection.strike_duration``."""

    def apply_to(self, common: DetectionSettings) -> DetectionSettings:
        return common.model_copy(update=self.model_dump(exclude_none=True))


class RuleThresholdSettings(Group):
    """The thresholds of the alert rules that ``pullback protect`` generates."""

    error_rate: Annotated[float, pydantic.Field(gt=0, lt=1)] = gate.RuleThresholds().error_rate
    """``CanaryHighErrorRate`` needs this fraction of failed requests more than stable has. After a change of a
    threshold, run ``pullback protect`` again."""
    fast_error_rate: Annotated[float, pydantic.Field(gt=0, lt=1)] = gate.RuleThresholds().fast_error_rate
    """``CanaryHighErrorRateFastBurn`` needs this fraction of failed requests more than stable has."""
    latency_ratio: Annotated[float, pydantic.Field(gt=1, le=100)] = gate.RuleThresholds().latency_ratio
    """``CanaryLatencyDegradation`` needs a 95th percentile of this many times stable's."""


class GateProfileSettings(Group):
    """The settings of some canaries. The annotation ``pullback.dev/profile`` names it."""

    confirm_rollout: tuple[str, ...] = ()
    """Names of checks that must pass before Flagger scales the canary up. At this time the canary has no pods, so use
    checks of images, signatures and builds."""
    pre_rollout: tuple[str, ...] = ()
    """Names of checks that must pass before the canary gets traffic. Its pods are ready, so checks can call it."""
    rollout: tuple[str, ...] = ()
    """Names of success criteria. These are checks that measure the canary during the soak time. They must pass before
    the next increase and before the promotion."""
    load: str = ""
    """Name of a check that sends requests to the canary. It starts at each weight, and the next increase waits for its
    end."""
    stages: Annotated[tuple[StageSettings, ...] | None, pydantic.AfterValidator(_check_stages)] = None
    """Replaces ``policy.stages``."""
    promotion: PromotionSettings | None = None
    """Replaces ``policy.promotion``."""
    enforce: bool = False
    """Under the stage driver: if Helm or another client raises the weight, Pullback sets it back and notifies you. So
    no weight skips a soak time or the approval."""
    detection: ProfileDetectionSettings = ProfileDetectionSettings()
    rules: RuleThresholdSettings = RuleThresholdSettings()

    @property
    def check_names(self) -> tuple[str, ...]:
        return (*self.confirm_rollout, *self.pre_rollout, *self.rollout, *([self.load] if self.load else []))


class GateSettings(Group):
    """Gates and checks."""

    checks: dict[str, dict[str, Any]] = pydantic.Field(default={})
    """Checks by a name that you choose. Each has a ``kind`` and the options of that kind."""
    profiles: dict[str, GateProfileSettings] = pydantic.Field(default={DEFAULT_PROFILE: GateProfileSettings()})
    """Profiles by name. ``default`` always exists. It applies without the annotation ``pullback.dev/profile``."""
    prometheus_url: str = ""
    """Prometheus for ``promql`` checks without a ``url``. Default: ``proof.prometheus_url``."""
    response_timeout: Annotated[Seconds, pydantic.Field(gt=0, le=1)] = 0.8
    """The longest time until a gate answers. Flagger processes no other canary in this time. If the checks take longer,
    the gate stays closed, and the checks continue in the background."""
    pre_rollout_timeout: Annotated[Seconds, pydantic.Field(gt=0, le=30)] = 5.0
    """The longest time until the optional ``pre-rollout`` webhook answers. It is long, because Flagger counts each
    closed gate of this type as a failed check. Must be less than the ``timeout`` of the webhook."""
    retry_interval: Annotated[Seconds, pydantic.Field(gt=0)] = 20.0
    """Time until a failed check of ``confirm_rollout`` or ``pre_rollout`` runs again. Must be less than the analysis
    interval of Flagger, or Flagger counts one failure twice."""
    recheck_interval: Annotated[Seconds, pydantic.Field(gt=0)] = 5.0
    """How long Pullback uses the result of a success criterion before it runs the check again."""
    closed_notice_after: Annotated[Seconds, pydantic.Field(gt=0)] = 4 * 3600.0
    """If a gate is closed for longer than this, not counting soak times, Pullback sends one notification. For an
    undecided check, it waits 15 minutes at most."""

    stage_driver_interval: Annotated[Seconds, pydantic.Field(gt=0)] = 10.0
    """How often Pullback evaluates a canary without a controller."""
    stage_driver_failure_threshold: Annotated[int, pydantic.Field(ge=1)] = 3
    """Pullback rolls a canary without a controller back after this number of consecutive failures of one check."""

    @pydantic.field_validator("checks", "profiles")
    @classmethod
    def _check_names(cls, entries: dict[str, Any]) -> dict[str, Any]:
        for name in entries:
            if not _NAME.fullmatch(name):
                raise ValueError(f"{name!r}: expected a name of lower case letters, digits and dashes, 40 at most")
        return entries

    @pydantic.field_validator("profiles")
    @classmethod
    def _add_default(cls, profiles: dict[str, GateProfileSettings]) -> dict[str, GateProfileSettings]:
        return {DEFAULT_PROFILE: GateProfileSettings()} | profiles

    @pydantic.model_validator(mode="after")
    def _check_profiles(self) -> GateSettings:
        for name, profile in self.profiles.items():
            unknown = sorted(set(profile.check_names) - set(self.checks))
            if unknown:
                known = ", ".join(sorted(self.checks)) or "none"
                raise ValueError(f"profiles.{name}: no check {unknown[0]!r} in gates.checks; existing checks: {known}")
        return self

    def profile_of(self, canary: Canary) -> GateProfileSettings:
        """The settings of the canary's profile. An unknown profile counts as the default, so that a misspelt name does
        not end the protection."""
        return self.profiles.get(canary.profile, self.profiles[DEFAULT_PROFILE])

    def build_profiles(
        self, policy_stages: tuple[StageSettings, ...], policy_promotion: PromotionSettings
    ) -> dict[str, gate.GateProfile]:
        """Every profile as the gate service needs it."""
        return {
            name: gate.GateProfile(
                name=name,
                confirm_rollout=profile.confirm_rollout,
                pre_rollout=profile.pre_rollout,
                rollout=profile.rollout,
                load=profile.load,
                enforce=profile.enforce,
                stages=_build_stages(policy_stages if profile.stages is None else profile.stages),
                promotion=_build_promotion(profile.promotion or policy_promotion),
            )
            for name, profile in self.profiles.items()
        }


def _build_stages(stages: tuple[StageSettings, ...]) -> tuple[gate.Stage, ...]:
    return tuple(gate.Stage(stage.weight, stage.soak) for stage in stages)


def _build_promotion(promotion: PromotionSettings) -> gate.PromotionPolicy:
    required = promotion.approvals if promotion.approval == "required" else 0
    return gate.PromotionPolicy(
        approvals=required, expires=promotion.expires, bake=promotion.bake, on_alert=promotion.on_alert
    )


# -- detection by requests


class CounterSource(enum.StrEnum):
    """Where requests are counted."""

    AUTO = "auto"
    PODS = "pods"
    GATEWAYS = "gateways"


class GatewaySettings(Group):
    """The pods of one gateway."""

    namespace: Annotated[str, pydantic.Field(min_length=1)]
    """Pods in other namespaces do not count, whatever their labels are."""
    labels: Annotated[dict[str, str], pydantic.Field(min_length=1)]
    """The labels of its pods."""
    port: Annotated[int, pydantic.Field(gt=0, le=65535)] = 15090
    """The port of its metrics. Default: that of an Istio gateway. ingress-nginx uses 10254."""
    path: Annotated[str, pydantic.Field(pattern="^/")] = "/stats/prometheus?filter=istio_requests_total"
    """The path of its metrics. ingress-nginx uses ``/metrics``."""
    serves: tuple[str, ...] = ()
    """The gateway's metrics count only for the canaries of these namespaces. Default: for all."""

    @property
    def key(self) -> str:
        """A text that is equal for entries that select the same pods in the same way."""
        return f"{self.namespace}/" + ",".join(f"{name}={value}" for name, value in sorted(self.labels.items()))


class RequestMetricSettings(Group):
    """A metric of an application that counts its requests."""

    name: Annotated[str, pydantic.Field(pattern=r"^[a-zA-Z_:][a-zA-Z0-9_:.]*$")]
    """The name of its series, such as ``shop_requests_total`` or ``shop_request_seconds_count``."""
    status_label: Annotated[str, pydantic.Field(pattern=r"^[a-zA-Z0-9_.]*$")] = ""
    """The label with the HTTP status or the gRPC code. Default: one of the usual names."""
    histogram: Annotated[str, pydantic.Field(pattern=r"^[a-zA-Z0-9_:.]*$")] = ""
    """The histogram of durations. Default: the one that a ``name`` with ``_count`` belongs to. Its unit is seconds,
    unless its name ends with ``_milliseconds`` or ``_ms``."""


class DetectionSettings(Group):
    """Pullback reads the requests of canary and stable pods directly, and finds a canary that is worse in seconds."""

    mode: _Mode = DetectionMode.REPORT
    """``report`` shows a finding in the timeline, status, logs and metrics. ``act`` also holds the weight at first
    evidence, and sets the canary to 0% at a finding. ``off`` reads no pods."""
    false_alarm: _FalseAlarm = 0.001
    """The highest probability that the statistical test finds a fault in one healthy revision."""
    tolerance: _Tolerance = 0.003
    """The canary can fail this fraction of its requests more than stable."""
    latency_tolerance: _Tolerance = 0.05
    """In a check of kind ``requests``, the canary can have this fraction of slow requests more than stable."""
    warm_up: Annotated[Seconds, pydantic.Field(gt=0)] = 5.0
    """How long after its first request a canary pod can fail more requests, because its caches are empty. Below 10
    requests per second to the pod, this time is longer: twice as long at 5, and at most ten times as long."""
    warm_up_tolerance: _Fraction = 0.02
    """The additional tolerance at the first request. It decreases to 0 during ``warm_up``."""
    latency_warm_up: Seconds = 60.0
    """Slowness holds a release for twice this time. Answers that take seconds longer are lasting harm after 60% of it.
    Raise it if your pods start slowly."""
    strike_duration: Seconds = 60.0
    """How long a canary loses its traffic at the first clear evidence of harm. With 0, it keeps its traffic until the
    harm has lasted, and is then rolled back."""
    interval: Annotated[Seconds, pydantic.Field(ge=0.2, le=60)] = 0.33
    """The shortest time between two measurements of a canary."""
    cpu_share: Annotated[float, pydantic.Field(gt=0, le=1)] = 0.65
    """The part of a CPU core that measurements can use. If many releases need more,
    Pullback measures less often, and their gates wait."""
    timeout: Annotated[Seconds, pydantic.Field(gt=0, le=10)] = 1.0
    """How long Pullback waits for the metrics of a pod. A large page gets more time."""
    port: Annotated[int, pydantic.Field(ge=0, le=65535)] = 0
    """The port of the metrics in every pod. Default: that of an Istio or Linkerd sidecar, the annotation
    ``prometheus.io/port``, or a port of its containers."""
    path: Annotated[str, pydantic.Field(pattern="^/")] = "/metrics"
    """The path of the metrics, unless the pod has the annotation ``prometheus.io/path``."""
    gateways: tuple[GatewaySettings, ...] = ()
    """Pods of Istio gateways, Envoy Gateway, ingress-nginx and Traefik. They also count requests that reach no pod.
    ``pullback protect`` adds those that it finds."""
    source: CounterSource = CounterSource.AUTO
    """``auto`` uses the pods, and also the gateways if at least half of the canary's requests come through them.
    For Traefik, the weight also shows this. ``pods`` and ``gateways`` use only one source."""
    metrics: tuple[RequestMetricSettings, ...] = ()
    """Your own metrics of requests. They have priority over the known ones."""
    min_share: _Fraction = 0.6
    """A ``requests`` check passes only if the canary completes this part of the requests of its weight. Lower it if
    stable also gets requests that bypass the route. With 0, Pullback does not look for requests that hang."""

    @pydantic.model_validator(mode="after")
    def _check_source(self) -> DetectionSettings:
        if self.source is CounterSource.GATEWAYS and not self.gateways:
            raise ValueError("source: gateways needs an entry in gateways")
        return self

    @property
    def families(self) -> tuple[Family, ...]:
        """The metrics of requests that ``metrics`` names, as families."""
        return tuple(build_family(one.name, one.status_label, one.histogram) for one in self.metrics)

    @property
    def used_gateways(self) -> tuple[GatewayPods, ...]:
        """The gateways that are read."""
        is_used = self.mode is not DetectionMode.OFF and self.source is not CounterSource.PODS
        found = (
            GatewayPods(one.namespace, one.labels, port=one.port, path=one.path, serves=one.serves)
            for one in self.gateways
        )
        return tuple(found) if is_used else ()

    @property
    def limits(self) -> DetectionLimits:
        return DetectionLimits(
            false_alarm=self.false_alarm,
            tolerance=self.tolerance,
            latency_tolerance=self.latency_tolerance,
            warm_up=self.warm_up,
            warm_up_tolerance=self.warm_up_tolerance,
            latency_warm_up=self.latency_warm_up,
            strike_duration=self.strike_duration,
            min_share=self.min_share,
        )
