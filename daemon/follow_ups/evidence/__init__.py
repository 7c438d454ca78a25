"""Stores states, events and manifests of the canary's pods. Start with ``task``."""
