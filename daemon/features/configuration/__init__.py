"""Keeps the ConfigMaps of the last versions, so that a revert can restore them. Start with ``policy.updates``."""
