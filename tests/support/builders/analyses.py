"""Analyses of Flagger that reach the promotion quickly."""

STEEP = {"analysis": {"stepWeight": 50, "maxWeight": 50}}
"""The weight is 50% after the first step, and the next step starts the promotion."""
