"""What earlier releases have left in a cluster: their records, definitions and chart values."""

import datetime
import re

import yaml

from tests.support.cluster.api import ROOT

DATA = ROOT / "tests/data/upgrade"
PREVIOUS = "b532537d"
"""The release whose values and settings must keep working."""
STATES = (
    "66a7de6",
    "cb98a9e",
    "1588a0e",
    "0790167",
    PREVIOUS,
    "d49e397f",
    "b2e2537",
    "29e4866c",
    "36f1a0b5",
    "d2c85ae3",
    "dceaab74",
    "b162e0ac",
    "634e5f48",
    "a5eb7e5a",
    "4204b7f1",
)
"""The state of b2e2537 includes what `protect` has left."""
HOLDS = "29e4866c-holds"
"""A state with a held release in each of the namespaces `flagger`, `argo` and `plain`."""
LIMITS = "36f1a0b5-limits"
"""A state with a strike in each of these namespaces, and a paused release in `held`."""
OUTAGES = "d2c85ae3-outages"
"""Releases of Flagger with an outage: it holds in `held`, goes on at 0% in `flagger`, and has ended in `running`."""
BOUNDED_OUTAGES = "dceaab74-outages"
"""An outage holds in `held`, has a strike in `flagger`, and is tolerated in `plain`. In `gateway`, a caller fails."""
REVERT = "b162e0ac-revert"
"""In `flagger`, a revert has shortened the interval from 1m, and Flagger has begun to promote its version."""
PROMOTED = "634e5f48-promoted"
"""In `flagger`, podinfo:4 has replaced podinfo:3 together with the data of ConfigMap settings."""
PROMOTED_WITH_COPIES = "a5eb7e5a-promoted"
"""The same release of a protected service: a record has its history, and both contents have copies."""
ALL_USERS = "4204b7f1-all-users"
"""In `plain`, a rollback has replaced the canary in an opt-in rule, and in a rule for all users."""


def read(name):
    return yaml.load((DATA / name).read_text("utf-8"), yaml.CSafeLoader)


async def load_state(http, commit):
    """Create the recorded objects, as if the daemon of this commit had stopped a moment ago."""
    name = f"state-{commit}.yaml"
    age = datetime.datetime.now(datetime.UTC) - datetime.datetime.fromisoformat(read(name)["recordedAt"])
    text = re.sub(
        r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d",
        lambda time: (datetime.datetime.fromisoformat(time[0]) + age).isoformat(timespec="seconds"),
        (DATA / name).read_text("utf-8"),
    )
    new_uids = {}
    for entry in yaml.load(text, yaml.CSafeLoader)["objects"]:
        if entry["object"].get("kind") == "ReplicaSet":
            for owner in entry["object"]["metadata"].get("ownerReferences", ()):
                owner["uid"] = new_uids.get(owner["uid"], owner["uid"])
        async with http.post(entry["collection"], json=entry["object"], params={"fieldValidation": "Strict"}) as answer:
            assert answer.status == 201, await answer.text()
            created = await answer.json()
        new_uids[entry["object"]["metadata"].get("uid")] = created["metadata"]["uid"]
        if status := entry["object"].get("status"):
            path = f"{entry['collection']}/{created['metadata']['name']}/status"
            async with http.put(
                path, json=created | {"status": status}, params={"fieldValidation": "Strict"}
            ) as answer:
                assert answer.status == 200, await answer.text()
