"""Pure readers of outside data, with limits of size and time: JSON, YAML, PromQL, matchers, times and texts."""
