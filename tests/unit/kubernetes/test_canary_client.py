"""Annotations of canary objects. Data that arrives during a write must not be lost."""

import dataclasses
from collections.abc import Callable
from typing import Any, cast

from daemon.kubernetes.canary_client import KubernetesCanaryClient
from daemon.model.canary import Canary, CanaryPhase
from tests.support.builders import samples


class FakeClient:
    """Returns the written object, after an event has changed the cache."""

    def __init__(
        self, resource_version: str, annotations: dict[str, str | None], handle_event: Callable[[], None]
    ) -> None:
        self._metadata = {
            "namespace": "shop", "name": "podinfo", "resourceVersion": resource_version, "annotations": annotations,
        }  # fmt: skip
        self._handle_event = handle_event

    async def merge(self, *_: Any, **__: Any) -> dict[str, Any]:
        self._handle_event()
        return {"metadata": self._metadata}


async def pause(before: Canary, observed_meanwhile: Canary, *, written_version: str) -> Canary:
    cache = {samples.REF: before}
    annotations: dict[str, str | None] = {"pullback.dev/paused": "true"}
    client = FakeClient(written_version, annotations, lambda: cache.update({samples.REF: observed_meanwhile}))
    return await KubernetesCanaryClient(cast("Any", client), cache.get).annotate(before, annotations)


async def test_a_weight_that_changes_during_the_write_is_kept() -> None:
    """Otherwise an alert would find no canary under analysis until the next event of the route."""
    idle = samples.discovered(CanaryPhase.AT_ZERO, resource_version="10")
    raised = samples.discovered(resource_version="11")
    after = await pause(idle, raised, written_version="12")
    assert after == dataclasses.replace(raised, paused=True, resource_version="12")


async def test_a_response_that_is_older_than_the_cache_is_ignored() -> None:
    before = samples.discovered(resource_version="10")
    resumed = samples.discovered(resource_version="13")
    assert await pause(before, resumed, written_version="12") == resumed
