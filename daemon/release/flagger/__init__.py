"""Keeps Pullback's webhooks in a ``Canary``, and lets Flagger rest at 0%. Start with the modules of ``policy``."""
