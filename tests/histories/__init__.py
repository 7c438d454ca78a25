"""Releases of every controller in virtual time, with crashes and faults. `make simulate` runs them.

A *run* is one cluster with two replicas of the daemon, and its seed determines everything that happens in it. A
*history* is the release of one application in that cluster.
"""
