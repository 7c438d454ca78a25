"""Objects, values and documents for tests."""
