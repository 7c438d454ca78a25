"""Where requests go, computed without code of the daemon, and models of requests."""
