"""One package for each capability beside the rollback itself. ``daemon.app`` connects them with the core."""
