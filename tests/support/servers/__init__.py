"""Fake and real servers around the daemon."""
