"""Collects the evidence and stores it. Start with ``collector``."""
