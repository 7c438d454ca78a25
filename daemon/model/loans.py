"""The list of all fields that Pullback changes on a team's object for a time (invariant 31).

Such a change is a *loan*. The same write adds its *mark*, an annotation with the original value.

- A loan is active while the object has its own mark, and the field has Pullback's value.
- A mark names its object. One that was copied from another object counts for nothing.
- A manifest with both the mark and the value is a copy of the live object, so the loan stays active.
- Pullback gives back only an active loan. A value that the team has set since then stays.
- Afterwards, the field belongs to the same field managers as before.

To borrow another field, add it to ``LOANS``. The uninstall and ``unprotect`` then give it back.
"""

import dataclasses
import functools
from collections.abc import Mapping
from typing import Any, override

from daemon.util.parsing.lenient import mapping

MARK_PREFIX = "borrowed.pullback.dev/"

type Path = tuple[str, ...]


@dataclasses.dataclass(frozen=True, slots=True)
class Mark:
    """What Pullback remembers of one loan. In both values, None is an absent field."""

    original: Any
    value: Any
    owners: tuple[Mapping[str, Any], ...] = ()
    """The entries of ``managedFields`` that had the field before the loan, each reduced to that field."""
    was_stated: bool = False
    """The last applied manifest had Pullback's value before the loan, so it says nothing about the loan."""


@dataclasses.dataclass(frozen=True, slots=True, eq=False)
class Loan:
    """A field of a team's object that Pullback can change for a time."""

    name: str
    kinds: tuple[str, ...]
    path: Path
    value_type: type
    """The type of the field. Anybody who may annotate the object can write a mark, so an original of another type
    counts as absent."""
    value: bool | int | str | None = None
    """What Pullback writes. None removes the field, unless the caller or ``choose_value`` has a value."""
    is_switch: bool = False
    """A team can want the same value as Pullback. A manifest that states that value without the mark takes the loan
    over."""
    added_with: Path = ()
    """A parent of the field that the API server fills with defaults. It is removed with the field, unless the team has
    added to it."""

    @property
    def annotation(self) -> str:
        return MARK_PREFIX + self.name

    def choose_value(self, _original: Any) -> Any:
        return self.value

    def is_own(self, present: Any, mark: Mark) -> bool:
        """Whether the field still has the value that Pullback has written."""
        return bool(present == mark.value != mark.original)

    @override
    def __str__(self) -> str:
        return ".".join(self.path)


class _Interval(Loan):
    """The loan of Flagger's interval. Any change of it makes Flagger look within ten seconds.

    ``1m`` becomes ``1m1ms``, and the default is a minute.
    """

    @override
    def choose_value(self, _original: Any) -> str:
        return f"{_original}1ms" if _original else "60001ms"


class _Selector(Loan):
    """The loan of a Service's selector. A client-side apply merges selectors, so it can leave a mix of both that
    selects no pod."""

    @override
    def is_own(self, present: Any, mark: Mark) -> bool:
        original = mapping(mark.original)
        added = (label for label in mapping(mark.value).items() if label not in original.items())
        has_added = any(label in mapping(present).items() for label in added)
        return bool(original) and (has_added or super().is_own(present, mark))


_CANARY = ("Canary",)
_ROLLOUT = ("Rollout",)
_ANALYSIS = ("spec", "analysis")

SUSPEND = Loan("suspend", _CANARY, ("spec", "suspend"), bool, value=True, is_switch=True)
"""Suspends Flagger, to keep it at rest at 0% and in a freeze."""
READY_THRESHOLD = Loan("ready-threshold", _CANARY, (*_ANALYSIS, "canaryReadyThreshold"), int, value=200)
"""Keeps Flagger at rest at 0% and in a freeze, as ``SUSPEND`` does. With 200%, even a single pod is not enough."""
DEADLINE = Loan("progress-deadline", _CANARY, ("spec", "progressDeadlineSeconds"), int, value=1)
"""Shortens the progress deadline, so that Flagger accepts a rollback sooner."""
INTERVAL = _Interval("interval", _CANARY, (*_ANALYSIS, "interval"), str)
"""Changes the interval of the analysis, so that Flagger accepts a rollback sooner."""
SKIP_ANALYSIS = Loan("skip-analysis", _CANARY, ("spec", "skipAnalysis"), bool, value=True, is_switch=True)
"""Lets Flagger promote a revert at once, without an analysis."""
RESUME = Loan("resume", _CANARY, ("spec", "suspend"), bool, value=False, is_switch=True)
"""Ends a suspension, so that Flagger can promote a revert at once."""
WEBHOOKS = Loan("webhooks", _CANARY, (*_ANALYSIS, "webhooks"), list)
"""The webhooks of a ``Canary``. Pullback knows its entries by their URLs, and removes only those. So this mark lasts
only for one write."""

PAUSE = Loan("pause", _ROLLOUT, ("spec", "paused"), bool, value=True, is_switch=True)
"""Holds a Rollout that cannot wait in a pause step."""
READY_DELAY = Loan("ready-delay", _ROLLOUT, ("spec", "minReadySeconds"), int)
"""Keeps a Rollout at 0% in a strike or a freeze, and stable its pods while a Service is pinned."""
ROLLOUT_DEADLINE = Loan("progress-deadline", _ROLLOUT, ("spec", "progressDeadlineSeconds"), int, value=10**9)
"""Lets the delay of ``READY_DELAY`` last as long as a freeze or a pin."""
STABLE_SERVICE = Loan("stable-service", _ROLLOUT, ("spec", "strategy", "canary", "stableService"), str)
"""Takes the users from canary pods that do not answer, in a Rollout without a router."""
ROLLBACK_WINDOW = Loan("rollback-window", _ROLLOUT, ("spec", "rollbackWindow"), dict)
"""Removes the rollback window. With that field, Argo Rollouts undoes the abort of a recent revision."""

SCALE_UP = Loan(
    name="scale-up",
    kinds=("HorizontalPodAutoscaler",),
    path=("spec", "behavior", "scaleUp", "selectPolicy"),
    value_type=str,
    value="Disabled",
    is_switch=True,
    added_with=("spec", "behavior"),
)
"""Keeps a HorizontalPodAutoscaler from scaling up. By default it ignores a workload with 0 replicas, but not with the
feature HPAScaleToZero."""
PAUSED_REPLICAS = Loan(
    name="paused-replicas",
    kinds=("ScaledObject",),
    path=("metadata", "annotations", "autoscaling.keda.sh/paused-replicas"),
    value_type=str,
    value="0",
    is_switch=True,
)
"""Pauses a ScaledObject at 0 replicas. KEDA then keeps that number, and ignores all triggers."""
SELECTOR = _Selector("selector", ("Service",), ("spec", "selector"), dict)
"""Leads the canary's Service to the stable pods, if its route cannot be written."""

FLUX_SUSPEND = Loan("suspend", ("Kustomization", "HelmRelease"), ("spec", "suspend"), bool, value=True, is_switch=True)
"""Suspends a Flux object, so that Git does not undo a rollback or a revert."""
SELF_HEAL = Loan(
    "self-heal", ("Application",), ("spec", "syncPolicy", "automated", "selfHeal"), bool, value=False, is_switch=True
)
"""Switches the self-heal of Argo CD off, so that Git does not undo a rollback or a revert."""

LOANS = (
    SUSPEND,
    READY_THRESHOLD,
    DEADLINE,
    INTERVAL,
    SKIP_ANALYSIS,
    RESUME,
    WEBHOOKS,
    PAUSE,
    READY_DELAY,
    ROLLOUT_DEADLINE,
    STABLE_SERVICE,
    ROLLBACK_WINDOW,
    SCALE_UP,
    PAUSED_REPLICAS,
    SELECTOR,
    FLUX_SUSPEND,
    SELF_HEAL,
)

WITHOUT_MARK: Mapping[str, tuple[Path, ...]] = {
    # Pullback may only scale a Deployment, so the record of the rollback or of the release has the original.
    "Deployment": (("spec", "replicas"),),
    # The annotation held-at and the date of a pause tell a hold from the controller's own progress.
    "Rollout": (("status",),),
    # The controller sets each of the others anew for its next release.
    "Canary": (("status", "failedChecks"),),
    "ReplicaSet": (("spec", "replicas"),),
}
"""The fields that Pullback changes without a mark, by kind."""


@functools.cache
def list_loans(kind: str) -> tuple[Loan, ...]:
    return tuple(loan for loan in LOANS if kind in loan.kinds)


def find_loan(kind: str) -> Loan:
    """The loan of a kind that has only one: an autoscaler, a Service or a GitOps object."""
    (loan,) = list_loans(kind)
    return loan
