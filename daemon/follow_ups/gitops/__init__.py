"""Suspends Argo CD or Flux during a rollback. Start with ``policy``."""
