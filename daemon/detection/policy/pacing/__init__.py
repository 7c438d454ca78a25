"""Decides what is read when."""
