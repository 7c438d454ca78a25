"""Each release runs twice under a real controller: alone, and with a restriction of Pullback."""
