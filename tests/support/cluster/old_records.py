"""The records that earlier releases have left. The sample is one that the daemon wrote for a short release."""

import datetime
import json
import uuid

from daemon.kubernetes.records.revision_client import CANARY_LABEL
from tests.support.builders import objects as builders
from tests.support.cluster.api import ROOT

_SAMPLE = (ROOT / "tests/data/promoted-revision.json").read_text()
_REVISION, _TEMPLATE = "f3644abf88", "838c7b6bd471d956"
OLD = "-old-"
"""In the name of each record."""


def list_records(canary, releases, now, *, has_label=True):
    """The newest is a day old, and all fit into the default retention. Formats before 14 have no label."""
    namespace, name = canary["metadata"]["namespace"], canary["metadata"]["name"]
    of_canary = _SAMPLE.replace("appx", name).replace('"shop"', f'"{namespace}"')
    for number in range(releases):
        began_at = now - datetime.timedelta(days=1, hours=1) - number * datetime.timedelta(days=25) / releases
        text = of_canary.replace("2030-01-01T00", f"{began_at:%Y-%m-%dT%H}")
        record = json.loads(text.replace(_REVISION, f"{number:010}").replace(_TEMPLATE, f"{number:016}"))
        metadata = record["metadata"]
        del metadata["resourceVersion"]
        metadata |= {"name": f"{name}{OLD}{number}", "uid": str(uuid.uuid4())}
        metadata["labels"] |= {CANARY_LABEL: name} if has_label else {}
        metadata["ownerReferences"][0]["uid"] = canary["metadata"]["uid"]
        yield record


def add_canary(api, namespace, name, releases, *, has_label=True):
    """Adds a canary under analysis to the embedded API server, which would need minutes to validate its records."""
    api.create(builders.deployment(namespace, name))
    api.create(builders.virtual_service(namespace, name))
    canary = api.create(builders.canary(namespace, name) | {"status": builders.canary_status()})
    for record in list_records(canary, releases, datetime.datetime.now(datetime.UTC), has_label=has_label):
        target = api._target_of(record)
        api._storage.put(target.resource.key, target.key, {key: record[key] for key in ("metadata", "spec", "status")})
