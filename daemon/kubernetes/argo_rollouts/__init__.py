"""Reads and writes the objects of Argo Rollouts."""
