"""Answers for the API, the dashboard and ``pullback status``. Start with ``query_service``."""
