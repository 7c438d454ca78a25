"""Edits ``detection.gateways`` in the discovered settings."""

from collections.abc import Collection, Iterable, Mapping
from typing import Any

from daemon.settings.analysis import GatewaySettings
from daemon.util.parsing.lenient import at, mapping, sequence


def read(discovered: Mapping[str, Any]) -> list[GatewaySettings]:
    return [GatewaySettings(**one) for one in sequence(at(discovered, "detection", "gateways"))]


def add(discovered: Mapping[str, Any], added: Iterable[GatewaySettings]) -> dict[str, Any]:
    """Returns the discovered settings with these gateways added.

    An entry replaces the one for the same pods. A gateway of some namespaces keeps serving these.
    """
    entries = {one.key: one for one in read(discovered)}
    for entry in added:
        served = {*entry.serves, *entries.get(entry.key, entry).serves} if entry.serves else set()
        entries[entry.key] = entry.model_copy(update={"serves": tuple(sorted(served))})
    return _write(discovered, entries.values())


def remove(discovered: Mapping[str, Any], keys: Collection[str]) -> dict[str, Any]:
    return _write(discovered, [one for one in read(discovered) if one.key not in keys])


def _write(discovered: Mapping[str, Any], entries: Iterable[GatewaySettings]) -> dict[str, Any]:
    listed = [one.model_dump(mode="json") for one in entries]
    others = {group: values for group, values in discovered.items() if group != "detection"}
    detection = {name: value for name, value in mapping(discovered.get("detection")).items() if name != "gateways"}
    detection |= {"gateways": listed} if listed else {}
    return others | ({"detection": detection} if detection else {})
