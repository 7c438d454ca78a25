"""The whole daemon beside a fleet of company size. `python -m tests.bench.fleet --help` has the sizes."""
