"""Receives and polls alerts, and answers the sender. Start with ``intake``."""
