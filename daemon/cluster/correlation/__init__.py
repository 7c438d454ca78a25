"""Finds the canary that an alert means, as pure functions. Start with ``canary_index``."""
