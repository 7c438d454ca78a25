"""The statistical tests of the detection. Start with ``detection``."""
