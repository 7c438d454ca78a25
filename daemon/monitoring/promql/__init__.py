"""Parses, examines and writes PromQL. Pure."""
