"""Tools that know nothing of canaries."""
