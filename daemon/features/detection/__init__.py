"""Compares the requests of canary and stable pods. Start with ``request_monitor``."""
