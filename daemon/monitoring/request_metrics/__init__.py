"""What the metrics of requests mean, and the queries and alert rules that read them. Pure. Start with ``families``."""
