"""The table of adapters, one for each controller of ``daemon.traffic.controllers.kinds``."""

from collections.abc import Mapping

from daemon.kubernetes.adapter import ControllerAdapter
from daemon.kubernetes.adapters.no_controller import NoControllerAdapter
from daemon.kubernetes.argo_rollouts.adapter import ArgoRolloutsAdapter
from daemon.kubernetes.flagger.adapter import FlaggerAdapter
from daemon.model.canary import Controller

ADAPTERS: Mapping[Controller, type[ControllerAdapter]] = {
    Controller.FLAGGER: FlaggerAdapter,
    Controller.ARGO: ArgoRolloutsAdapter,
    Controller.NONE: NoControllerAdapter,
}
