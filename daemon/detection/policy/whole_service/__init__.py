"""Compares a whole service with its own past, and decides whether its release is to blame. Pure.

A canary that locks a table looks like a failed database. Before the release, 0.3% of the requests failed. Now 30% fail
on the canary, and 30% on stable, so the comparison of the versions finds nothing. Against the past, this is an outage.

In ``stages``, ``add`` takes the readings, and one ``judge`` function for each stage of a release says what follows.
``baselines`` chooses what is usual, ``trouble`` describes what is worse, and the table in ``blame`` decides.
"""

from daemon.detection.policy.whole_service.stages import Judgement, Service

__all__ = ["Judgement", "Service"]
