"""The table of rollout controllers."""

from collections.abc import Mapping

from daemon.model.canary import Canary, Controller
from daemon.model.resources import ObjectKind
from daemon.traffic.controllers.controller import RolloutController
from daemon.traffic.controllers.kinds.argo_rollouts import ArgoRollouts
from daemon.traffic.controllers.kinds.flagger import Flagger
from daemon.traffic.controllers.kinds.no_controller import ByReplicas, NoController

NO_CONTROLLER: RolloutController = NoController()
_BY_REPLICAS: RolloutController = ByReplicas()
_ALL: tuple[RolloutController, ...] = (Flagger(), ArgoRollouts(), NO_CONTROLLER)
CONTROLLERS: Mapping[Controller, RolloutController] = {one.traits.name: one for one in _ALL}
"""The controllers in the order of preference: if two objects describe canaries of the same name, the first counts."""


def controller_of(canary: Canary) -> RolloutController:
    return _BY_REPLICAS if canary.is_by_replicas else CONTROLLERS[canary.controller]


def is_controller_kind(kind: ObjectKind) -> bool:
    """Whether objects of this kind belong to a controller."""
    return any(one.traits.resource is not None and kind.is_of(one.traits.resource) for one in CONTROLLERS.values())
