"""Deploys the last good version after a promotion. Start with ``policy.decision``."""
