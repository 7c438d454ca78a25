"""Simulated releases of several services under many events: `python -m tests.bench.scoreboard`."""
