"""Decides whether a gate is open. Start with ``gate_rules``."""
