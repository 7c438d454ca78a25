"""Settings of the Python process."""

import gc
from pathlib import Path

from daemon.app import runtime
from tests.support.cluster.daemon_runner import configuration


async def test_a_full_garbage_collection_is_rare(tmp_path: Path) -> None:
    """Ten thousand canaries have two million objects. Examining all of them delays alerts."""
    before = gc.get_threshold()
    try:
        assert await runtime.run(configuration(tmp_path / "no-such-kubeconfig", tmp_path)) == 2
        young, rounds, older = gc.get_threshold()
    finally:
        gc.set_threshold(*before)
    assert young * rounds * older >= 1_000_000
