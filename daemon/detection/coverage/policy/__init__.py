"""Decides whether an alert rule can find a failure of a canary, and whether its alert arrives."""
