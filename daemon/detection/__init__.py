"""Compares a canary with stable, and the whole service with its past. Start with ``request_monitor``."""
