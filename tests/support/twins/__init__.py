"""Replays the releases that the twin test has recorded."""
