"""What the leader does once a canary is at 0%."""
