"""The decisions of the limit task. Pure."""
