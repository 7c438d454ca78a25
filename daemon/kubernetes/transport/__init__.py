"""How a request reaches the API server: connection, credentials and the order of writes.

Start with ``connection``.
"""
