"""Finds the entries that a ``Freeze`` lacks, from the cache. The leader stores them, or a command if none runs."""

import datetime
from collections.abc import Iterable
from typing import NamedTuple

from daemon.cluster.policy import freezes
from daemon.cluster.store import Store
from daemon.model.canary import Canary
from daemon.model.freeze import Freeze, Passage, Share
from daemon.rollback.snapshot import SnapshotBuilder


class Entries(NamedTuple):
    """The passages and shares to store in a ``Freeze``, by the name of the canary."""

    passages: dict[str, Passage]
    shares: dict[str, Share]


def find_missing(
    store: Store, snapshots: SnapshotBuilder, freeze: Freeze, canaries: Iterable[Canary], now: datetime.datetime | None
) -> Entries:
    """The entries that the freeze lacks for these canaries. Without ``now``, the caller has just begun the freeze, so
    the cache shows its start."""
    entries = Entries({}, {})
    for canary in (canary for canary in canaries if not canary.is_drill):
        facts = store.read_freeze_facts(freeze, canary)
        if (passage := freezes.plan_passage(facts)) is not None and passage != facts.passage:
            entries.passages[canary.ref.name] = passage
        if freeze.shares is None:
            weight = snapshots.weight(canary) or 0.0
            share = freezes.plan_first_share(facts, now, weight=weight, rules=snapshots.read_rules(canary))
        else:
            share = freezes.plan_share(facts)
        if share != facts.share:
            entries.shares[canary.ref.name] = share
    return entries
