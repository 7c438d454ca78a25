"""``pullback protect`` and ``unprotect``: connect a canary, Prometheus and Alertmanager to an installed daemon."""
