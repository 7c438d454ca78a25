"""Sets the weight in the values of a Helm release to 0. Start with ``policy``."""
