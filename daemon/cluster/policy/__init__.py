"""What the cached objects say about a canary and its revisions. Start with ``discovery``."""
