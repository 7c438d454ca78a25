"""Fixed seeds. A run has its own process, because the order of events also depends on PYTHONHASHSEED."""

import os
import subprocess
import sys

import pytest

from tests.support.cluster.api import ROOT
from tests.support.seeds import nightly


@pytest.mark.slow
@pytest.mark.parametrize("seed", [2, *nightly(0, 1, 3, 4, 5, 7)])  # seed 2 has each story and each sequel
def test_no_history_breaks_an_invariant(seed):
    command = [sys.executable, "-m", "tests.histories", "--seeds", str(seed)]
    environment = os.environ | {"PYTHONHASHSEED": "0"}
    result = subprocess.run(command, cwd=ROOT, env=environment, capture_output=True, text=True, check=False)

    assert result.returncode == 0, (
        f"{result.stdout}{result.stderr}to repeat it: make simulate SEEDS={seed} ARGS=--trace"
    )
    assert result.stdout.startswith("159 histories in 1 runs")
