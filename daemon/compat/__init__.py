"""Keeps the names of earlier releases working. ``names`` has the tables; no other package knows an old name."""
