"""Tells a weight of 100% from a rule that selects users (invariant 28). Both can name only the canary.

A rule *selects users* if a client must opt in: by a header, a cookie, a query parameter, its identity, or a preview
host such as ``canary.shop.example``. Such a rule serves every version. Any other rule is *for all users*, also if it
matches only some paths or hosts, or a header that every client sends. If it names only the canary, it is a weight of
100%, which belongs to one version.

In doubt, a rule is for all users. An opt-in rule that stays on stable harms nobody, but a weight that returns gives an
untested version all requests.
"""

import dataclasses
import json
import re
from collections.abc import Collection, Iterator, Sequence

from daemon.model.route import CanaryBackends, OriginalValue, Route, RouteStatus, Rule, name_rule
from daemon.traffic.routing.planner import RuleFinder
from daemon.traffic.routing.route_plan import BACKEND

_PREVIEW_HOST = re.compile(r"([^.]*-)?(canary|preview|beta|internal|staff|staging|qa|test)([-.]|$)")
"""Matches a preview host, which has one of these words in the first label of its name."""


def find_rules_for_all(routes: Sequence[Route], backends: CanaryBackends) -> frozenset[str]:
    """The ``name_rule`` of each rule for all users that leads to one of the versions."""
    services = backends.of_both_versions.services
    rules = [(route, route.rules[index]) for route in routes for index in route.find_rules(services)]
    unselective = [(route, rule) for route, rule in rules if rule.is_for_all]
    ordinary = [(route, rule) for route, rule in rules if not _is_preview(route, rule)]
    # A demo can have `canary.example.com` as its only host. A host is a preview only beside an ordinary one.
    has_ordinary_host = any(route.ref.namespace == backends.namespace for route, _ in ordinary)
    return frozenset(
        name_rule(route.ref, rule.path)
        for route, rule in unselective
        if not (has_ordinary_host and _is_preview(route, rule))
    )


def _is_preview(route: Route, rule: Rule) -> bool:
    """Whether all hosts of a rule are preview hosts. A rule that names no host of its object serves all of them."""
    named = route.hostnames.intersection(re.findall(r"[\w.-]+", json.dumps(rule.match)))
    return all(map(_PREVIEW_HOST.match, named or route.hostnames or [""]))


def mark_weights(status: RouteStatus, names: Collection[str]) -> RouteStatus:
    """Returns ``status`` with the paths through the rules ``names`` marked as weights."""
    paths = (dataclasses.replace(path, weighted=name_rule(status.ref, path.path) in names) for path in status.paths)
    return dataclasses.replace(status, paths=tuple(paths))


def find_weights(route: Route, originals: Sequence[OriginalValue], names: Collection[str]) -> Iterator[OriginalValue]:
    """Yields the route's ``originals`` that were a weight of 100% in one of the rules ``names``.

    A rule with sessions also loses the canary's backend beside stable. That one returns with the weight 0.
    """
    finder = RuleFinder(route)
    by_rule = dict[int, list[OriginalValue]]()
    for original in originals:
        if original.field == BACKEND and (index := finder.find(original)) is not None:
            by_rule.setdefault(index, []).append(original)
    for index, replaced in by_rule.items():
        rule = route.rules[index]
        places = {original.index for original in replaced}
        if name_rule(route.ref, rule.path) in names and len(places) >= len(rule.backends):
            yield from replaced
