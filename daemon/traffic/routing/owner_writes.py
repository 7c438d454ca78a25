"""Finds out whether the owner of a route has applied what Pullback has written. Pullback then gives nothing back.

Such an apply changes no value, but it leaves a trace in the metadata:

- ``kubectl apply`` stores another manifest in an annotation.
- A server-side apply owns the field again, which Pullback's write had taken. See ``kind.HANDED_OVER``.
"""

import functools
import re
from collections.abc import Iterator, Sequence

from daemon.model.field_owner import MANAGERS
from daemon.model.route import ClosedBy, OriginalValue, Route, Rule, used_backends
from daemon.traffic.routing import routes
from daemon.traffic.routing.kind import LAST_APPLIED, MANIFEST, hash_manifest
from daemon.traffic.routing.planner import RuleFinder
from daemon.util.parsing import json_reader
from daemon.util.parsing.lenient import mapping

_FROM_FIRST_INDEX = re.compile(r"/\d+(/.*)?$")


def has_new_manifest(route: Route, original: OriginalValue) -> bool:
    manifest = hash_manifest(route)
    return bool(manifest) and mapping(original.replaced_with).get(MANIFEST, manifest) != manifest


def is_applied_on_server(route: Route, rule: Rule) -> bool:
    """Whether a server-side apply owns the weights of this rule.

    The weights are in the rule's backends, or in an annotation. A manager owns a list of a route as a whole.
    """
    backend = next((entry.pointer for entry in rule.backends), "")
    return (
        _FROM_FIRST_INDEX.sub("", backend if backend.startswith(rule.pointer) else rule.pointer) in route.applied_fields
    )


def find_withdrawn(route: Route, originals: Sequence[OriginalValue]) -> Iterator[OriginalValue]:
    """The ``originals`` that the owner's last apply of this route no longer has."""
    if MANAGERS.keys() & route.writers:
        return  # Argo CD and Flux also apply the present value of a field that they ignore
    finder = RuleFinder(route)
    read_manifest = functools.cache(lambda: _read_manifest(route))
    for original in (original for original in originals if original.route == route.ref):
        index = finder.find(original)
        rule = None if index is None else route.rules[index]
        # A new manifest can also have opened the rule again, which Pullback has then closed once more.
        is_closed_in_manifest = has_new_manifest(route, original) and _is_closed(read_manifest(), rule, original)
        if is_closed_in_manifest or (rule is not None and is_applied_on_server(route, rule)):
            yield original


def _is_closed(manifest: Route, rule: Rule | None, original: OriginalValue) -> bool:
    """Whether the applied manifest has the rule as Pullback has closed it.

    A manifest lacks the defaults that the API server adds, so a rule is compared by its place and its Services.
    """
    if rule is None or rule.closed_by is not ClosedBy.BACKENDS:
        return routes.undo_rollback(manifest, [original]) is not None
    applied = (candidate for candidate in manifest.rules if candidate.path == rule.path)
    return set(used_backends(applied)) == set(used_backends([rule]))


def _read_manifest(route: Route) -> Route:
    """The object as ``kubectl apply`` has last sent it. Without a readable manifest, it has no rules."""
    try:
        document = mapping(json_reader.loads(route.annotations.get(LAST_APPLIED, "")))
    except ValueError:
        document = {}
    metadata = {**mapping(document.get("metadata")), "namespace": route.ref.namespace, "name": route.ref.name}
    return routes.parse(route.ref.kind, {**document, "metadata": metadata}, route.cluster_domain)
