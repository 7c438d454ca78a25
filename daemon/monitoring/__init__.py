"""What Pullback knows of Prometheus and Alertmanager, and their clients."""
