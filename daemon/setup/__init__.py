"""Connects a service to Pullback, and finds what would prevent a rollback."""
