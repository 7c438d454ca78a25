"""Borrows the fields of ``daemon.model.loans``, and gives them back. Start with ``marks``."""
