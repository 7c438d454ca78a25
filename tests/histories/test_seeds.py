"""Fixed seeds. A run has its own process, because the order of events also depends on PYTHONHASHSEED."""

import os
import subprocess
import sys

import pytest

from tests.support.cluster.api import ROOT


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(6))
def test_no_history_breaks_an_invariant(seed):
    command = [sys.executable, "-m", "tests.histories", "--seeds", str(seed)]
    environment = os.environ | {"PYTHONHASHSEED": "0"}
    result = subprocess.run(command, cwd=ROOT, env=environment, capture_output=True, text=True, check=False)

    assert result.returncode == 0, (
        f"{result.stdout}{result.stderr}to repeat it: make simulate SEEDS={seed} ARGS=--trace"
    )
    assert result.stdout.startswith("40 histories in 1 runs")
