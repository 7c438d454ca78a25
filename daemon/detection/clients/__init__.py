"""Reads the request counters of pods. Start with ``request_counters``."""
