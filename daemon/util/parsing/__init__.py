"""Pure readers of outside data, with limits of size and time: JSON, YAML, matchers, times and texts."""
