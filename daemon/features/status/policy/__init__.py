"""What the status says about a canary. Start with ``canary_health``."""
