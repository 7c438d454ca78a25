"""Reads and generates the documentation and the public surface."""
