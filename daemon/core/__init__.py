"""Takes a canary to 0% and keeps it there. It imports no feature. Start with ``alerts.intake``."""
