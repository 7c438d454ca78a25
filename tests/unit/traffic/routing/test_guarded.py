"""A patch with tests fails if another client has changed one of its values."""

import dataclasses
from typing import Any

import pytest

from daemon.traffic.routing import routes
from tests.support.builders.route_samples import SAMPLES, backends

NAMESPACE = "shop"


@pytest.mark.parametrize("kind", sorted(SAMPLES))
def test_a_patch_with_tests_fits_only_the_object_that_was_read(kind: str) -> None:
    document: dict[str, Any] = SAMPLES[kind].document(NAMESPACE)
    route = routes.parse(document["kind"], document, "cluster.local")
    zero = routes.inspect(route, backends(NAMESPACE)).zero
    assert zero is not None
    patch = routes.add_tests(route, zero)

    after = routes.preview(route, patch.operations)

    assert after.spec == routes.preview(route, zero.operations).spec
    assert routes.inspect(after, backends(NAMESPACE)).at_zero
    with pytest.raises((LookupError, TypeError, ValueError)):
        routes.preview(dataclasses.replace(after, uid=route.uid), patch.operations)
