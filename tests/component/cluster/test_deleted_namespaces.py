"""Preview namespaces come and go, each with a canary that is rolled back. The daemon keeps nothing of them."""

import asyncio
import collections
import gc

import pytest

from tests.support.builders import objects as builders
from tests.support.cluster.canary_setup import CanarySetup
from tests.support.cluster.daemon_runner import running


def count_keys(text):
    found = collections.Counter()
    for owner in gc.get_objects():
        module = type(owner).__module__
        if isinstance(module, str) and module.startswith("daemon.") and not module.startswith("daemon.sandbox"):
            for name, value in getattr(owner, "__dict__", {}).items():
                if isinstance(value, dict):
                    found[f"{type(owner).__name__}.{name}"] += sum(text in repr(key) for key in value)
    return dict(+found)


async def test_a_deleted_namespace_is_forgotten(cluster, http, tmp_path):
    if cluster.emulator is None:
        pytest.skip("only the embedded API server deletes the objects of a namespace")
    async with running(cluster, tmp_path) as daemon:
        for number in range(3):
            setup = CanarySetup(http, f"preview-{number}")
            await setup.create("/api/v1/namespaces", {"metadata": {"name": setup.namespace}})
            await setup.add_canary()
            await asyncio.sleep(0.3)
            await daemon.deliver(builders.alert(setup.namespace, fingerprint=f"{number:016x}"))
            await setup.set_status(phase="Failed", weight=0)
            await setup.record("Completed")
            cluster.emulator.delete("namespaces", setup.namespace)
        for _ in range(30):
            await asyncio.sleep(1)
            gc.collect()
            if not count_keys("preview-"):
                break

        assert count_keys("preview-") == {}
