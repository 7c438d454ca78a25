"""Reads and writes Deployments, their Services and their autoscalers."""
