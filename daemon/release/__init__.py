"""Lets a release advance, or holds it: gates, stages, the limit, and its history."""
