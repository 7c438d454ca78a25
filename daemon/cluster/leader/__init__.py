"""Elects the leader and runs the work that must happen once. Start with ``tasks``."""
