"""What a version changes, from the objects that real controllers have written."""

from types import SimpleNamespace

import pytest

from daemon.cli.status_changes import ChangeReader
from daemon.kubernetes.flagger.canary import read_canary
from tests.support.builders.rollouts import read_rollout
from tests.support.cluster import controller_recordings


class RecordedClient:
    def __init__(self, objects):
        self.objects = objects

    async def get(self, resource, _namespace, name):
        return self.objects[f"{resource.kind}/{name}"]

    async def list(self, resource, _namespace):
        return [one for one in self.objects.values() if one["kind"] == resource.kind], ""


@pytest.mark.parametrize("name", ["flagger-istio", "argo-istio", "argo-workload-ref", "argo-blue-green"])
async def test_only_the_change_of_the_user_is_shown_during_a_release_and_after_it(name):
    marks = [one["mark"] for one in controller_recordings.read(f"promotion-{name}") if "mark" in one]
    history, found = [], []
    for mark in marks:
        objects = controller_recordings.objects_at(f"promotion-{name}", mark)
        if "Rollout/cart" in objects:
            canary = read_rollout(objects["Rollout/cart"], lambda *_: ())
        else:
            canary = read_canary(objects["Canary/cart"])
        history.append(SimpleNamespace(revision=canary.promoted_revision, promoted_at=len(history)))
        store = SimpleNamespace(canary={canary.ref: canary}.get, revisions=lambda _: history)
        entry = {"namespace": "shop", "name": "cart"}
        await ChangeReader(RecordedClient(objects), store, ()).add_to({"canaries": [entry]})
        found.append((mark, entry["changes"]))
    assert found == [(mark, ["image cart:v1 -> cart:v2"]) for mark in ("released", "promoted")]
