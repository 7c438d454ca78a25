"""Reads and writes the objects of Flagger."""
