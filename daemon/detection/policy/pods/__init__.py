"""The rules about the states of pods."""
