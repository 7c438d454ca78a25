"""Finds the gateways in front of a canary, and lets the daemon read their metrics."""
