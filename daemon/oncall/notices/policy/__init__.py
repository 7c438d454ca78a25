"""Decides which notices are due, and what they say. Start with ``notice_plan``."""
