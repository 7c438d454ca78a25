"""Collects the evidence that a failing release of a canary would be rolled back. Start with ``checker``."""
