"""Finds out why the new pods of a release do not start. Start with ``task.py``."""
