"""The whole daemon beside a shared gateway with eight replicas of 3,000 series each."""

import pathlib
import subprocess
import sys

SIZES = "--services 3 --releases 3 --neighbors 297 --gateways 8 --pods 2 --pod-kb 20 --alerts 0"
TIMES = "--quiet-seconds 12 --seconds 42 --step-seconds 15"


def test_healthy_releases_keep_their_traffic_behind_a_large_gateway():
    """The fleet replaces the clock of its process, so the load of the machine changes nothing."""
    command = [sys.executable, "-m", "tests.bench.fleet", *SIZES.split(), *TIMES.split(), "--faults", ""]
    ended = subprocess.run(command, cwd=pathlib.Path(__file__).parents[3], capture_output=True, text=True, check=False)
    assert "0 of 3 healthy ones held, 0 stopped; 3 of 3 protected" in ended.stdout, ended.stdout + ended.stderr
