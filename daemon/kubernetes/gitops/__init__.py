"""Reads the objects of Argo CD and Flux."""
