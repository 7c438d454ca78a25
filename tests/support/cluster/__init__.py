"""API servers, the daemon, and releases that run in them."""
