"""Scales the canary down, and restores routes and Services. Start with ``task``."""
