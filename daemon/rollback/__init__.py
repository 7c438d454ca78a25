"""One pass for a canary: snapshot, decision, plan, execution and proof. Start with ``reconciler``."""
