"""Helpers that tests share. No test imports a test."""
