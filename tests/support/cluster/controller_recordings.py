"""Writes and reads what real controllers have done in `make test-controllers`.

A recording has one JSON object in each line: a change of an object as a merge patch (null: deleted), or a mark of the
scenario with the percentage of requests that the new version really had.
"""

import copy
import datetime
import json
from pathlib import Path

from daemon.sandbox.kubernetes_api.patches import merge_patch

FOLDER = Path(__file__).parents[2] / "data/controllers"
_LEFT_OUT = frozenset({"Pod", "Service", "Rollback", "CanaryRevision", "TrafficSplit", "AnalysisTemplate"})


def write(name, namespace, events, marks, kinds=None):
    """``events`` are (time, type, object) as they arrived, and ``marks`` are (number of events, name, percent).

    ``kinds`` limits the recording to these.
    """
    lines, known = [], {}
    for count, (at, type_, document) in enumerate(events[: marks[-1][0]], 1):
        key, time = f"{document['kind']}/{document['metadata']['name']}", at.isoformat(timespec="milliseconds")
        if document["kind"] not in _LEFT_OUT and (kinds is None or document["kind"] in kinds):
            before, known[key] = known.get(key), None if type_ == "DELETED" else _reduce(document)
            if before != known[key]:
                lines.append({"at": time, "object": key, "patch": _difference(before, known[key])})
        lines += [{"at": time, "mark": mark, "percent": percent} for after, mark, percent in marks if after == count]
    text = "".join(json.dumps(line, separators=(",", ":")) + "\n" for line in lines)
    FOLDER.mkdir(exist_ok=True)
    (FOLDER / f"{name}.jsonl").write_text(text.replace(namespace, "shop"), encoding="utf-8")


def read(name):
    """Yields each line with its time, and with the whole object in ``document``."""
    objects = {}
    for line in map(json.loads, (FOLDER / f"{name}.jsonl").read_text(encoding="utf-8").splitlines()):
        if "object" in line:
            before = objects.pop(line["object"], {})
            if line["patch"] is not None:
                objects[line["object"]] = merge_patch(copy.deepcopy(before), line["patch"])
            line["document"] = objects.get(line["object"], before)
        yield {**line, "at": datetime.datetime.fromisoformat(line["at"])}


def objects_at(name, mark):
    """The objects as they were at a mark, by ``Kind/name``."""
    objects = {}
    for line in read(name):
        if line.get("mark") == mark:
            return {key: one["document"] for key, one in objects.items() if one.get("patch") is not None}
        objects[line.get("object")] = line
    raise LookupError(f"{name} has no mark {mark!r}")


def _reduce(document):
    """Leaves out the version and the webhooks, and of ``managedFields`` all but the owners of the fields of spec."""
    reduced = copy.deepcopy(document)
    metadata = reduced["metadata"]
    del metadata["resourceVersion"]
    reduced.get("spec", {}).get("analysis", {}).pop("webhooks", None)
    entries = metadata.pop("managedFields", ())
    if document["kind"] in {"Rollout", "Deployment"}:
        metadata["managedFields"] = [
            {"manager": one["manager"], "time": one.get("time"), "fieldsV1": {"f:spec": {name: {} for name in fields}}}
            for one in entries
            if (fields := one["fieldsV1"].get("f:spec"))
        ]
    return reduced


def _difference(before, after):
    if not (isinstance(before, dict) and isinstance(after, dict)):
        return after
    changed = (name for name in before | after if before.get(name) != after.get(name))
    return {name: _difference(before.get(name), after.get(name)) for name in changed}
