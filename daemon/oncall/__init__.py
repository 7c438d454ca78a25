"""What people read and do: accounts, notices, the status, and actions."""
