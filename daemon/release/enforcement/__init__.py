"""Enforces the traffic limit of each canary, and stores the hold of the detection. Start with ``task``."""
