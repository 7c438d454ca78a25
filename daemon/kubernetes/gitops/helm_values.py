"""Reads the Helm values that an ``Application`` or a ``HelmRelease`` states itself."""

import itertools
import re
from collections.abc import Iterator, Mapping
from typing import Any

from daemon.kubernetes.gitops.ignore_rules import read_yaml
from daemon.util.parsing.lenient import mapping, sequence, text

_MAX_DEPTH = 8
_MAX_VALUES = 5000
_WEIGHT_NAME = re.compile(r"(?=.*(?:weight|percent))[\w.-]{1,100}", re.ASCII | re.IGNORECASE)
_PERCENTAGE = re.compile(r"[0-9]{1,3}(\.[0-9]{1,3})?")


def find_weights(spec: Mapping[str, Any]) -> tuple[tuple[str, float], ...]:
    """Returns the numeric Helm values whose path has the word ``weight`` or ``percent``, each with its path.

    Files of values are not read, because they are not in the cluster.
    """
    values = dict(itertools.islice(_list_values(spec), _MAX_VALUES))
    named = ((path, one) for path, one in values.items() if _WEIGHT_NAME.fullmatch(path[:101]))
    return tuple(
        (path, float(one))
        for path, one in named
        if isinstance(one, int | float | str) and _PERCENTAGE.fullmatch(str(one))
    )


def _list_values(spec: Mapping[str, Any]) -> Iterator[tuple[str, object]]:
    """Yields each Helm value of ``spec`` with its path. A later value replaces an earlier one, as in Argo CD."""
    yield from _flatten(spec.get("values"))
    for source in sequence(spec.get("sources"))[:_MAX_DEPTH] or [spec.get("source")]:
        helm = mapping(mapping(source).get("helm"))
        yield from _flatten(helm.get("valuesObject") or read_yaml(helm.get("values")))
        yield from ((text(one.get("name")), one.get("value")) for one in map(mapping, sequence(helm.get("parameters"))))


def _flatten(value: object, path: tuple[str, ...] = ()) -> Iterator[tuple[str, object]]:
    yield ".".join(path), value
    if len(path) < _MAX_DEPTH:
        for key, one in mapping(value).items():
            yield from _flatten(one, (*path, text(key)))
