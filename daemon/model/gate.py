"""Gates: Flagger's webhooks, the checks that they require, and the stages of a release."""

import dataclasses
import datetime
import enum
import re
from collections.abc import Mapping

from daemon.model.canary import Canary, CanaryRef


class CheckState(enum.StrEnum):
    """The result of one run of a check."""

    PASSED = "passed"
    FAILED = "failed"
    UNDECIDED = "undecided"
    """Too few requests, or the source of the data does not respond (invariant 8). A gate that raises traffic stays
    closed, and the check does not count as failed."""


@dataclasses.dataclass(frozen=True, slots=True, order=True)
class ImageDigest:
    """A container image and the digest that its registry returned."""

    image: str
    """The image as the pod template names it."""
    digest: str
    """The digest, in the form ``sha256:…``."""


@dataclasses.dataclass(frozen=True, slots=True)
class CheckTarget:
    """What a check examines: one revision of one canary, at one weight.

    ``template_hash`` is ``Workload.template_hash``. It identifies the revision even before Flagger's status names it
    (at confirm-rollout), and it never comes from the payload of a webhook.
    """

    canary: Canary
    template_hash: str
    images: tuple[str, ...]
    weight: float = 0.0
    """The canary's weight in percent."""
    attempt: int = 0
    """The number of the analysis of this revision, from 1."""
    window: float = 60.0
    """Seconds before now over which rates and ratios are calculated."""
    version: str = ""
    """The version label of the pods, else the image tag. Empty if neither is known."""
    own_service: str = ""
    """A Service that selects only the canary pods, although no route names it."""

    @property
    def canary_service(self) -> str:
        return self.canary.canary_service or self.own_service


@dataclasses.dataclass(frozen=True, slots=True)
class CheckResult:
    """The result of one run. ``detail`` is one line: what was expected and what was observed."""

    state: CheckState
    detail: str
    images: tuple[ImageDigest, ...] = ()
    no_data: bool = False
    """The source of the data responded, but there were no requests, or too few."""
    window: float = dataclasses.field(default=0.0, compare=False)
    """Seconds of the past that the result covers. Results within this time can be about the same requests."""
    is_definite: bool = dataclasses.field(default=False, compare=False)
    """The failure is a fact about the revision, so it needs no repetition."""


@dataclasses.dataclass(frozen=True, slots=True)
class CheckStatus:
    """The state of one check. ``result`` is None until a first run has finished.

    ``started_at`` is set while the check runs.
    """

    name: str
    result: CheckResult | None
    finished_at: datetime.datetime | None
    started_at: datetime.datetime | None = None


@dataclasses.dataclass(frozen=True, slots=True)
class Stage:
    """A weight level. At ``weight`` percent or more, up to the next stage, the soak time is ``soak`` seconds."""

    weight: float
    soak: float


class OnAlert(enum.StrEnum):
    """``promotion.on_alert``: what an alert in the bake time causes."""

    PAGE = "page"
    REVERT = "revert"


@dataclasses.dataclass(frozen=True, slots=True)
class PromotionPolicy:
    """The rules of a promotion: ``approvals`` people must approve it, each at most ``expires`` seconds earlier.

    ``bake`` is the bake time after the promotion in seconds.
    """

    approvals: int = 1
    expires: float = 4 * 3600.0
    bake: float = 600.0
    on_alert: OnAlert = OnAlert.PAGE


@dataclasses.dataclass(frozen=True, slots=True)
class GateProfile:
    """The requirements of a canary's gates. The tuples hold names of checks."""

    name: str = "default"
    confirm_rollout: tuple[str, ...] = ()
    pre_rollout: tuple[str, ...] = ()
    rollout: tuple[str, ...] = ()
    """Success criteria: checked at each ``rollout`` webhook, and over the whole soak time before the next increase."""
    load: str = ""
    stages: tuple[Stage, ...] = ()
    """The stages of a release, ascending by weight."""
    promotion: PromotionPolicy = PromotionPolicy()
    enforce: bool = False
    """Under the stage driver, no other client may raise the weight."""
    chosen: GateProfile | None = dataclasses.field(default=None, compare=False, repr=False, kw_only=True)
    """This profile without the soak times and the approval that are only defaults. ``None`` if it has no such
    defaults."""

    @property
    def first_checks(self) -> tuple[str, ...]:
        """The checks that a version passes before its first request."""
        return (*self.confirm_rollout, *self.pre_rollout)


@dataclasses.dataclass(frozen=True, slots=True, order=True)
class RuleThresholds:
    """When generated alert rules fire: the canary's error ratio minus stable's, and its latency divided by stable's."""

    error_rate: float = 0.015
    fast_error_rate: float = 0.1
    latency_ratio: float = 1.2


ENFORCED_STAGE = "enforced-stage"
"""The key of the timeline entry about a weight that ``GateProfile.enforce`` has set back."""


class WebhookType(enum.StrEnum):
    """Flagger's webhook types, as in the paths of Pullback's HTTP server."""

    CONFIRM_ROLLOUT = "confirm-rollout"
    PRE_ROLLOUT = "pre-rollout"
    ROLLOUT = "rollout"
    CONFIRM_TRAFFIC_INCREASE = "confirm-traffic-increase"
    CONFIRM_PROMOTION = "confirm-promotion"
    POST_ROLLOUT = "post-rollout"
    ROLLBACK = "rollback"
    EVENT = "event"


SHORT_WEBHOOK_PATHS = {
    "/rollback": WebhookType.ROLLBACK,
    "/validate": WebhookType.PRE_ROLLOUT,
    "/run": WebhookType.ROLLOUT,
}
"""Further paths of three webhooks, for Canaries that already call a service with these paths."""


def find_short_webhook(url: str) -> WebhookType | None:
    """The type of a URL that calls Pullback by a short path. Other services have such paths too, so the URL must also
    name Pullback, or have a password as ``pullback hooks`` prints it."""
    authority, slash, path = url.partition("?")[0].partition("://")[2].partition("/")
    is_pullback = "pullback" in authority or re.search(":[0-9a-f]{64}@", authority)
    return SHORT_WEBHOOK_PATHS.get(slash + path) if is_pullback else None


@dataclasses.dataclass(frozen=True, slots=True)
class RejectedWebhook:
    """A Flagger webhook without valid credentials for its canary.

    ``canary`` is the unverified claim of the request body. None without valid credentials: that body is not read.
    """

    type: WebhookType
    canary: CanaryRef | None
    address: str
    status: int
    """The HTTP status of the answer: 401 without valid credentials, and 403 with those of another namespace."""


@dataclasses.dataclass(frozen=True, slots=True)
class FlaggerWebhook:
    """One request of a Flagger webhook.

    ``phase`` can differ from the canary's phase: in WaitingPromotion Flagger sends Progressing. ``checksum`` is
    Flagger's hash of the revision.
    """

    type: WebhookType
    canary: CanaryRef
    phase: str
    checksum: str
    metadata: Mapping[str, str]


ACCEPTANCE_GATES = (WebhookType.CONFIRM_ROLLOUT, WebhookType.PRE_ROLLOUT)
"""Gates that a revision passes once, before it gets requests."""
