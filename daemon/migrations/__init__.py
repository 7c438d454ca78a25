"""Reads what earlier releases have stored. It runs at the edge, so all other code knows only the present format."""
