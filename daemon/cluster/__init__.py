"""The cached objects of the cluster, and canaries without a controller. Start with ``store``."""
