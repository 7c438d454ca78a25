"""Raises and finishes canaries without a controller. Start with ``policy``."""
