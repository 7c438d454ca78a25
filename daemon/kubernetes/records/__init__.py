"""Reads and writes ``Rollback`` and ``CanaryRevision`` objects."""
