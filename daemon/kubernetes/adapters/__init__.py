"""The table of adapters, one for each controller of ``daemon.controllers.kinds``."""

from collections.abc import Mapping

from daemon.kubernetes.adapter import ControllerAdapter
from daemon.kubernetes.adapters.argo_rollouts import ArgoRolloutsAdapter
from daemon.kubernetes.adapters.flagger import FlaggerAdapter
from daemon.kubernetes.adapters.no_controller import NoControllerAdapter
from daemon.model.canary import Controller

ADAPTERS: Mapping[Controller, type[ControllerAdapter]] = {
    Controller.FLAGGER: FlaggerAdapter,
    Controller.ARGO: ArgoRolloutsAdapter,
    Controller.NONE: NoControllerAdapter,
}
