"""Answers to Flagger: soak times, approvals and checks. Start with ``gate_service``."""
