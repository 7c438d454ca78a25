"""What to say about a stable version that was still in its bake when an outage began."""

import dataclasses
from collections.abc import Sequence

from daemon.cluster.policy.revisions import find_baking_stable
from daemon.model.account import Advice
from daemon.model.canary import Canary
from daemon.model.release_memory import Outage
from daemon.model.revision import CanaryRevision
from daemon.oncall.accounts import advice, words


def explain(outage: Outage, canary: Canary, revisions: Sequence[CanaryRevision]) -> tuple[str, Advice] | None:
    """Names the stable version as a possible cause, with a revert, if the outage began in its bake. Returns None if
    not.

    The next release has ended that bake early, so nothing else would name the version.
    """
    stable = find_baking_stable(revisions, outage.since)
    if stable is None:
        return None
    version = words.name_version(stable)
    why = f"Users get {version}, which was promoted only at {stable.promoted_at:%H:%M:%SZ}, so it can be the cause."
    as_promoted = dataclasses.replace(canary, revision=stable.revision, analysis_started_at=stable.started_at)
    return why, advice.revert(as_promoted, revisions, f"If {version} is the cause")
