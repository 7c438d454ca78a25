"""How requests reach a canary, who changes that, and how far. Pure."""
