"""HTTP requests with limits."""
