"""Releases of busy services at 5, 25 and 50% for 30 minutes each: `python -m tests.bench.scoreboard --busy`."""
