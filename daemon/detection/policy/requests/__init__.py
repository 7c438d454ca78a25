"""The rules that compare the requests of a canary with those of stable."""
