"""Generated releases of hours under the daemon's own monitor: `python -m tests.bench.scoreboard --hours`."""
