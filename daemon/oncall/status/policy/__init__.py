"""What the status says about a canary. Start with ``diagnosis``."""
