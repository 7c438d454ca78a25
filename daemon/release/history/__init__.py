"""Writes ``CanaryRevision`` objects and their timeline. Start with ``revision_recorder``."""
