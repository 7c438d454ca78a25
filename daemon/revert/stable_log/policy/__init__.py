"""Decides which content belongs to which version. Pure."""
