"""What people are told. Start with ``notice_task``."""
