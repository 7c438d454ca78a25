"""The alerts of Alertmanager, and its routing tree."""
