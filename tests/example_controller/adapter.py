"""The I/O of the controller that exists only in tests."""

from daemon.kubernetes.adapter import ObjectReader
from daemon.model import annotations
from daemon.model.canary import Canary, CanaryPhase, CanaryRef
from daemon.model.resources import ObjectKind
from daemon.util import errors
from tests.example_controller.controller import EXAMPLE, RELEASES


def read_release(document):
    metadata, status, name = document["metadata"], document["status"], document["metadata"]["name"]
    return Canary(
        ref=CanaryRef(metadata["namespace"], name), uid=metadata["uid"], resource_version=metadata["resourceVersion"],
        phase=CanaryPhase(status["phase"]), revision=status["revision"], promoted_revision="", analysis_started_at=None,
        status_weight=status["weight"], workload=name, workload_kind="Deployment", service=name, provider="",
        suspended=False, deleting=False, controller=EXAMPLE, abort_requested=document["spec"]["stop"],
        object_kind=ObjectKind(RELEASES.api_version, RELEASES.kind),
        **annotations.read(metadata.get("annotations", {})),
    )  # fmt: skip


class ExampleAdapter:
    def __init__(self, client, actor):
        self._merge = lambda ref, body: client.merge(actor, RELEASES, ref.namespace, ref.name, body)

    @staticmethod
    def create_reader(_find_subsets):
        return ObjectReader(RELEASES, read_release)

    def find_resource(self, _canary):
        return RELEASES

    def read_response(self, document, _current):
        return read_release(document)

    async def annotate(self, canary, metadata):
        return await self._merge(canary.ref, {"metadata": metadata})

    async def abort(self, canary):
        return await self._merge(canary.ref, {"spec": {"stop": True}})

    async def read_workload(self, canary, *_):
        raise errors.Rejected(f"Example keeps no history of {canary.ref}")

    read_revert_state = read_history = skip_analysis = restore_analysis = read_workload
