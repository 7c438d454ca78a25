"""Computes the next state of a ``CanaryRevision``. Start with ``revision_updates``."""
