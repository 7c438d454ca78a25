"""What people do: approve, release, revert, and buttons in chats. Start with ``user_actions``."""
