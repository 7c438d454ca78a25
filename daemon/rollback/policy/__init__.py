"""Decisions and plans of a rollback. Start with ``evaluation``, then read ``rollback_plan``."""
