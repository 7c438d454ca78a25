"""Gives each rule of a route the lower of its owner's weight and a limit (invariant 20).

The owner is the other client that writes the route: a person, Helm or a pipeline. Before Pullback lowers a rule, it
stores a *copy* with the owner's weights, and with the percentages that the rule has because of Pullback. A rule with
any other percentage has got new weights from its owner, and these replace the copy. So do the percentages of
Pullback if the owner applies them: a person who applies 0% during a strike wants the canary to stay there.

With ``/checkout`` at 0% and the rest at 50%, a limit of 20% lowers only the rest. Its end gives the rest 50% again.
"""

import dataclasses
import datetime
from collections.abc import Iterable, Mapping

from daemon.model.route import OWNER_WEIGHTS, CanaryBackends, OriginalValue, Role, Route, RoutePatch, Rule, name_rule
from daemon.model.weights import FULL_PERCENT, exceeds, is_same_weight
from daemon.traffic.routing import planner
from daemon.traffic.routing.kind import MANIFEST, hash_manifest
from daemon.traffic.routing.owner_writes import has_new_manifest, is_applied_on_server
from daemon.traffic.routing.planner import RuleFinder, Split
from daemon.traffic.routing.routes import build_patch
from daemon.util.parsing import formats
from daemon.util.parsing.lenient import mapping, sequence


@dataclasses.dataclass(frozen=True, slots=True)
class LimitedWeights:
    """The writes that limit a route's weights. ``copies`` must be stored before ``patch`` is written.

    They replace all earlier copies of the route's weights.
    """

    copies: tuple[OriginalValue, ...]
    patch: RoutePatch | None


def limit_weights(
    route: Route,
    backends: CanaryBackends,
    stored: Iterable[OriginalValue],
    limit: float,
    now: datetime.datetime,
    *,
    may_rise: bool,
    by_rule: Mapping[str, float] | None = None,
) -> LimitedWeights:
    """Plans the writes that give each rule the lower of its owner's weight and ``limit``.

    ``stored`` are the earlier copies. Without ``may_rise``, no rule gets more than it has. ``by_rule`` is
    ``TrafficLimit.rules``.
    """
    finder = RuleFinder(route)
    earlier = {finder.find(copy): copy for copy in stored if copy.is_weights and copy.route == route.ref}
    manifest = hash_manifest(route)

    copies = []
    targets = []
    for split in planner.find_splits(route, backends):
        rule = route.rules[split.index]
        present = split.percent(split.weights)
        copy = earlier.get(split.index)
        if copy is not None and not _is_unchanged(copy, rule, split):
            copy = None
        if copy is not None and _is_applied_since(copy, route, split):
            copy = None

        owned = split.weights if copy is None else list(copy.value["weights"])
        highest = limit if by_rule is None else min(limit, by_rule.get(name_rule(route.ref, rule.path), 0.0))
        wanted = _apply_limit(split, owned, highest if may_rise else min(highest, present))
        targets.append((split, wanted))
        if wanted != owned or split.weights != owned:
            # The write can fail, so the copy stays valid with the present percentage too.
            percents = {split.percent(weights) for weights in (split.weights, wanted) if weights != owned}
            copies.append(_with_state(copy or _new_copy(route, rule, split, now), percents, manifest))

    patch = build_patch(route, planner.plan_splits(route, targets))
    return LimitedWeights(tuple(copies), patch)


def read_percent(copy: OriginalValue) -> float:
    """The percentage that the owner has given the canary in the rule of this copy."""
    percent = mapping(copy.value).get("percent")
    return float(percent) if isinstance(percent, int | float) else 0.0


def read_time(copy: OriginalValue) -> datetime.datetime | None:
    """When Pullback has found the weights of this copy in the rule."""
    return formats.parse_time(mapping(copy.value).get("at"))


def _apply_limit(split: Split, owned: list[int], limit: float) -> list[int]:
    if not exceeds(split.percent(owned), limit):
        return owned
    if is_same_weight(split.percent(split.weights), limit):
        return split.weights
    # The backends of other owners keep their part, so canary and stable divide only the rest.
    shared = sum(weight for weight, role in zip(owned, split.roles, strict=True) if role is not Role.OTHER)
    lowered = planner.split_weights(owned, split.roles, min(FULL_PERCENT, limit * sum(owned) / shared))
    return min(lowered, owned, key=split.percent)  # whole numbers can round a weight up


def _is_unchanged(copy: OriginalValue, rule: Rule, split: Split) -> bool:
    """Whether the owner has left the rule as Pullback has written it. An unreadable copy counts as outdated."""
    value = mapping(copy.value)
    owned = sequence(value.get("weights"))
    percents = sequence(mapping(copy.replaced_with).get("percents"))
    is_readable = len(owned) == len(split.weights) and all(type(weight) is int and weight >= 0 for weight in owned)
    if not is_readable or value.get("backends") != _name_backends(rule):
        return False
    others = (place for place, role in enumerate(split.roles) if role is Role.OTHER)
    is_own_write = split.percent(split.weights) in percents and all(
        owned[place] == split.weights[place] for place in others
    )
    return is_own_write or split.weights == owned


def _is_applied_since(copy: OriginalValue, route: Route, split: Split) -> bool:
    """Whether the owner has applied the lowered weights."""
    if split.weights == list(copy.value["weights"]):
        return False
    return has_new_manifest(route, copy) or is_applied_on_server(route, route.rules[split.index])


def _new_copy(route: Route, rule: Rule, split: Split, now: datetime.datetime) -> OriginalValue:
    value = {
        "backends": _name_backends(rule),
        "weights": split.weights,
        "percent": split.percent(split.weights),
        "at": formats.format_time(now),
    }
    identity = {} if rule.match is None else {"match": rule.match}
    return OriginalValue(
        route=route.ref,
        section=rule.section,
        rule=rule.index,
        rule_name=rule.name,
        field=OWNER_WEIGHTS,
        index=0,
        value=value,
        replaced_with=identity,
    )


def _with_state(copy: OriginalValue, percents: Iterable[float], manifest: str) -> OriginalValue:
    state = {"percents": sorted(percents), MANIFEST: manifest}
    return dataclasses.replace(copy, replaced_with={**copy.replaced_with, **state})


def _name_backends(rule: Rule) -> list[str]:
    return [str(entry.backend or "") for entry in rule.backends]
