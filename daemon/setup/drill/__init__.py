"""``pullback drill``: sends a test alert through Alertmanager, and checks that the test canary goes to 0%."""
