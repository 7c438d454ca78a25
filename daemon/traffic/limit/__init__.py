"""How much traffic a canary may have now (invariant 18). Pure. Start with ``traffic_limit``."""
