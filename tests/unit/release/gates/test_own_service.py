"""`$canary_service` of a canary whose routes name only subsets."""

from daemon.cluster.policy.discovery import find_own_service
from daemon.model.gate import CheckTarget
from daemon.model.route import Backend, CanaryBackends
from daemon.model.service import ServiceSpec
from daemon.release.gates.checks.templates import fill
from tests.support.builders import samples


def test_a_service_that_selects_only_the_canary_is_known():
    new, old = (samples.workload(name=one, labels={"app": "web", "track": one}) for one in ("canary", "stable"))
    both, own = ServiceSpec("shop", "web", {"app": "web"}, ()), ServiceSpec("shop", "preview", new.labels, ())
    assert find_own_service(new, [new, old], [both]) == ""
    canary = samples.canary(explicit_backends=CanaryBackends("shop", frozenset({Backend("shop", "web", "canary")})))
    target = CheckTarget(canary, "", (), own_service=find_own_service(new, [new, old], [both, own]))
    assert fill("$canary_service", target) == "preview"
