"""Reads pods and gateways at intervals. Start with ``sampler``."""
