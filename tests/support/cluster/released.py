"""What earlier releases have left in a cluster: their records, definitions and chart values."""

import datetime
import json
import re

import yaml

from tests.support.cluster.api import ROOT

DATA = ROOT / "tests/data/upgrade"
PREVIOUS = "db429898"
"""The release whose values and settings must keep working."""
STATES = (
    "66a7de6",
    "cb98a9e",
    "1588a0e",
    "0790167",
    "b532537d",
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
    PREVIOUS,
    "232b233d",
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
BORROWED = "db429898-borrowed"
"""One case in each namespace, with the managers of all fields.

Under Flagger, a strike has set `suspend` in `suspended`, and raised `canaryReadyThreshold` from 75 in `threshold`.
`frozen` has a freeze, `failed` a rollback that has raised `failedChecks`, and `baking` a bake of an hour.
The pause of a Rollout is prolonged for a suspicion in `argo`, and for a person in `paused`.
In `finished`, `pullback finish` has paused the canary's autoscaler.
"""
SHARED_ROUTE = "db429898-shared-route"
"""The VirtualService `shop` is one canary, with 20% for `cart` and 30% for `pay`.

A rollback has taken the weights of both in `both`, and a rule for the testers of `pay`. It has the revision of `cart`.
In `first` only `cart` had a weight, and in `second` only `pay`. `struck` has a strike, and `paused` a person's pause.
"""
_UID = re.compile(r"[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}")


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
        recorded = json.loads(_UID.sub(lambda uid: new_uids.get(uid[0], uid[0]), json.dumps(entry["object"])))
        new_uids[recorded["metadata"].get("uid")] = await _create(http, entry["collection"], recorded)


async def _create(http, collection, recorded):
    """Returns the new UID of the object."""
    strict = {"fieldValidation": "Strict"}
    managers = recorded["metadata"].pop("managedFields", None)
    path = f"{collection}/{recorded['metadata']['name']}"
    async with http.post(collection, json=recorded, params=strict) as answer:
        assert answer.status == 201, await answer.text()
        created = await answer.json()
    if status := recorded.get("status"):
        async with http.put(f"{path}/status", json=created | {"status": status}, params=strict) as answer:
            assert answer.status == 200, await answer.text()
    if managers:
        # The two writes above have made this client the manager of every field.
        patch = {"metadata": {"managedFields": managers}}
        async with http.patch(path, json=patch, headers={"Content-Type": "application/merge-patch+json"}) as answer:
            assert answer.status == 200, await answer.text()
    return created["metadata"]["uid"]
