"""Decides how a route object changes: canary to zero, a new weight, or back to the original values.

The planner sees rules with weighted backends and knows no route kind. Data planes agree on three facts: several
backends of a rule share its requests by weight, a single backend gets all of them, and a backend with weight 0 gets
none. So a weight is enough where a stable backend is in the same rule, and the backend is replaced where none is.
"""

import dataclasses
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence

from daemon.model.resources import CANARIES, ROLLOUTS
from daemon.model.route import (
    Backend,
    CanaryBackends,
    ClosedBy,
    OriginalValue,
    PathWeight,
    Role,
    Route,
    Rule,
    WeightChange,
    WeightedBackend,
    name_rule,
)
from daemon.model.weights import AllZero
from daemon.traffic.routing.backends import StableReplacements, role_of, role_of_entry
from daemon.traffic.routing.ports import find_stable_port
from daemon.traffic.routing.route_plan import (
    BACKEND,
    BACKENDS,
    CloseRule,
    Edit,
    Guard,
    RemoveMirror,
    ReplaceBackend,
    RestoreBackend,
    RestoreField,
    RoutePlan,
    SetWeight,
    build_plan,
)
from daemon.util.parsing.lenient import mapping

FULL_WEIGHT = 100
"""The sum of the weights that the planner writes if the object does not define another sum."""
UNREAD_PART = "the part that was not read"
"""The ``PathWeight.path`` of the rules above a size limit. They count as 100%."""
_ROUNDING_PERCENT = 1.0
"""The tolerance between rules that got the same percentage. They can differ, because weights are whole numbers."""


def plan_zero(route: Route, backends: CanaryBackends) -> tuple[tuple[PathWeight, ...], RoutePlan]:
    """Every path to the canary, and the plan that closes them. The plan has no edits if there is nothing to close."""
    return _ZeroPlanner(route, backends).plan()


def shared_paths(route: Route, backends: CanaryBackends) -> tuple[str, ...]:
    """The paths that send requests to a Service that selects the pods of both versions, without naming a subset."""
    mixed = backends.mixed_services
    if not mixed:
        return ()
    found: dict[str, None] = {}
    for rule in map(route.rules.__getitem__, route.find_rules(mixed)):
        is_undefined = _is_undefined(rule)
        for entry, weight in zip(rule.backends, rule.weights, strict=True):
            if backends.is_mixed(entry.backend) and (weight != 0 or is_undefined):
                found[rule.path] = None
        for mirror in rule.mirrors:
            if mirror.fraction > 0 and backends.is_mixed(mirror.backend):
                found[mirror.path] = None
    return tuple(found)


def session_paths(route: Route, backends: CanaryBackends) -> tuple[str, ...]:
    """The paths whose sessions stay with the canary at any weight."""
    rules = map(route.rules.__getitem__, route.find_rules(backends.services))
    return tuple(rule.path for rule in rules if rule.keeps_sessions and Role.CANARY in _roles(rule, backends))


def plan_weight(route: Route, backends: CanaryBackends, percent: float) -> RoutePlan:
    """Gives the canary ``percent`` of every rule in which canary and stable share requests by weight.

    It raises a canary only on request of a person or a stage, never of an alert.
    """
    splits = find_splits(route, backends)
    return plan_splits(route, [(split, split_weights(split.weights, split.roles, percent)) for split in splits])


def plan_next_weight(route: Route, backends: CanaryBackends, percent: float, kept: Collection[str]) -> RoutePlan:
    """Gives the canary ``percent``, but leaves a rule that its owner keeps below another of the object (invariant 20).

    If all rules are at 0%, ``kept`` names those that were lower before. 0% and 100% apply to every rule. At 100%,
    stable is about to take over the version for all requests.
    """
    splits = list(find_splits(route, backends))
    if 0 < percent < FULL_WEIGHT:
        highest = max((split.shared_percent for split in splits), default=0.0)
        skipped = () if highest else kept
        splits = [
            split
            for split in splits
            if not _is_kept_below(split.shared_percent, highest)
            and name_rule(route.ref, route.rules[split.index].path) not in skipped
        ]
    return plan_splits(route, [(split, _split_exactly(route.rules[split.index], split, percent)) for split in splits])


def _split_exactly(rule: Rule, split: Split, percent: float) -> list[int]:
    """The weights that come closest to ``percent``, with the rule's present sum or with the sum 100.

    With the sum 105, the canary would get 24.76% for 25%, and never reach that stage.
    """
    with_same_sum = split_weights(split.weights, split.roles, percent)
    if Role.OTHER in split.roles or not all(entry.writable for entry in rule.backends):
        return with_same_sum  # the sum is not Pullback's to change
    in_percent = split_weights(split.weights, split.roles, percent, total=FULL_WEIGHT)
    return min(with_same_sum, in_percent, key=lambda weights: abs(split.percent(weights) - percent))


def _is_kept_below(percent: float, highest: float) -> bool:
    return percent == 0 < highest or highest - percent >= _ROUNDING_PERCENT


@dataclasses.dataclass(frozen=True, slots=True)
class Split:
    """A rule in which canary and stable share requests by weight. ``index`` is its place in ``Route.rules``."""

    index: int
    roles: list[Role]
    weights: list[int]

    def percent(self, weights: Sequence[int]) -> float:
        """The canary's percentage of the rule's requests with these weights."""
        return round(100 * _canary_fraction(weights, self.roles), 4)

    @property
    def shared_percent(self) -> float:
        """The canary's present percentage of the requests that it shares with stable."""
        places = zip(self.weights, self.roles, strict=True)
        return self.percent([0 if role is Role.OTHER else weight for weight, role in places])


def find_splits(route: Route, backends: CanaryBackends) -> Iterator[Split]:
    for index in route.find_rules(backends.services):
        roles = _roles(route.rules[index], backends)
        weights = _readable_weights(route.rules[index])
        if Role.CANARY in roles and Role.STABLE in roles and weights is not None:
            yield Split(index, roles, weights)


def plan_splits(route: Route, targets: Iterable[tuple[Split, list[int]]]) -> RoutePlan:
    """Gives each rule its weights.

    The guards cover every backend and weight of the rule, so the write fails if the rule has changed since it was read.
    """
    guards: list[Guard] = []
    edits: list[Edit] = []
    changes: list[WeightChange] = []
    for split, wanted in targets:
        rule = route.rules[split.index]
        if wanted == split.weights or max(wanted) > rule.weight_semantics.largest:
            continue
        guards += [Guard(split.index, place, weight=True) for place in range(len(wanted))]
        edits += [
            SetWeight(split.index, place, weight)
            for place, (weight, role, entry) in enumerate(zip(wanted, split.roles, rule.backends, strict=True))
            if role is not Role.OTHER and entry.writable
        ]
        changes.append(WeightChange(route.ref, rule.path, split.percent(split.weights), split.percent(wanted)))
    return build_plan(route, guards, edits, changes)


def plan_restore(route: Route, backends: CanaryBackends | None, originals: Iterable[OriginalValue]) -> RoutePlan:
    """Restores what ``plan_zero`` replaced or removed, if the object still has the values that it wrote.

    A restore never raises the canary in a rule that it shares. Beside a stable backend, the canary returns with weight
    0. Beside backends of other owners only, the replacement stays. Without ``backends``, the plan restores everything.
    Such a plan shows the earlier state of the object and is never written.
    """
    guards: list[Guard] = []
    edits: list[Edit] = []
    replaced: dict[int, list[OriginalValue]] = {}
    rules = RuleFinder(route)
    for original in sorted(originals, key=lambda one: one.index):
        if original.route != route.ref or original.is_weights:
            continue
        rule = rules.find_anywhere(original) if backends is None else rules.find(original)
        if original.field != BACKEND:
            edits.append(RestoreField(rule, original))
        elif rule is not None and original.index < len(route.rules[rule].backends):
            replaced.setdefault(rule, []).append(original)

    for index, found in replaced.items():
        _restore_backends(
            index, rule=route.rules[index], originals=found, backends=backends, guards=guards, edits=edits
        )
    return build_plan(route, guards, edits)


def _restore_backends(
    index: int,
    rule: Rule,
    originals: Iterable[OriginalValue],
    backends: CanaryBackends | None,
    guards: list[Guard],
    edits: list[Edit],
) -> None:
    unchanged = (original for original in originals if _is_unchanged(rule.backends[original.index], original))
    places = {original.index: original for original in unchanged}
    if backends is None:
        edits += [RestoreBackend(index, place, original) for place, original in places.items()]
        return

    rest = [place for place in range(len(rule.backends)) if place not in places]
    stable = [place for place in rest if role_of_entry(rule.backends[place], backends) is Role.STABLE]
    weights = _readable_weights(rule)
    if rest:
        if not stable or weights is None or _is_undefined(rule):
            return
    elif any(_written_values(original).get(BACKENDS, 1) != len(places) for original in places.values()):
        return  # other backends of this rule were removed, so the canary would get all its requests

    edits += [RestoreBackend(index, place, original) for place, original in places.items()]
    guards += [Guard(index, place, weight=bool(rest)) for place in places]
    if rest and weights and (freed := sum(weights[place] for place in places)):
        largest = _largest(stable, weights)
        guards.append(Guard(index, largest, weight=True))
        edits += [SetWeight(index, place, 0) for place in places]
        edits.append(SetWeight(index, largest, min(weights[largest] + freed, rule.weight_semantics.largest)))


def split_weights(weights: Sequence[int], roles: Sequence[Role], percent: float, *, total: int = 0) -> list[int]:
    """The weights with which the canary gets ``percent`` of what it shares with stable.

    The first canary backend and the largest stable backend share it. The other backends of both roles get 0. A
    percentage above 0 never becomes 0, and one below 100 never becomes 100. ``total`` replaces their present sum.
    """
    canary = [index for index, role in enumerate(roles) if role is Role.CANARY]
    stable = [index for index, role in enumerate(roles) if role is Role.STABLE]
    total = total or sum(weights[index] for index in (*canary, *stable)) or FULL_WEIGHT
    if total < FULL_WEIGHT and round(total * percent / FULL_WEIGHT, 6) % 1:
        total = FULL_WEIGHT  # the present sum is too small for this percentage
    weight = round(total * percent / FULL_WEIGHT)
    if 0 < percent < FULL_WEIGHT:
        weight = min(max(weight, 1), total - 1)
    receivers = {canary[0]: weight, max(stable, key=lambda index: (weights[index], -index)): total - weight}
    moved = {*canary, *stable}
    return [receivers.get(index, 0) if index in moved else weight for index, weight in enumerate(weights)]


class _ZeroPlanner:
    """Collects the paths of one route object and the edits that close them."""

    def __init__(self, route: Route, backends: CanaryBackends) -> None:
        self._route = route
        self._backends = backends
        self._paths: dict[str, PathWeight] = {}
        self._guards: list[Guard] = []
        self._edits: list[Edit] = []
        self._changes: dict[str, WeightChange] = {}
        self._replacements: StableReplacements | None = None
        self._ordinary: int | None = None
        """In Flagger's object, the index of the last rule with the canary. Earlier ones select requests by a session's
        cookie."""

    def plan(self) -> tuple[tuple[PathWeight, ...], RoutePlan]:
        indexes = self._route.find_rules(self._backends.services)
        rules = [self._route.rules[index] for index in indexes]
        roles = [_roles(rule, self._backends) for rule in rules]
        fractions = [
            _rule_fraction(rule, found) if Role.CANARY in found else None
            for rule, found in zip(rules, roles, strict=True)
        ]

        if self._route.controller_owner == CANARIES.kind:
            named = (index for index, fraction in zip(indexes, fractions, strict=True) if fraction is not None)
            self._ordinary = max(named, default=None)
        opened = (rule for rule, fraction in zip(rules, fractions, strict=True) if fraction)
        open_groups = {rule.group for rule in opened if not self._is_restored(rule)} - {""}

        for index, rule, found, fraction in zip(indexes, rules, roles, fractions, strict=True):
            if fraction is not None:
                self._plan_rule(index, rule, found, fraction, must_close=fraction > 0 or rule.group in open_groups)
            self._plan_mirrors(index, rule)
        if self._route.problem:
            self._add_path(UNREAD_PART, 1.0, weighted=False)

        plan = build_plan(self._route, self._guards, self._edits, self._changes.values())
        return tuple(self._paths.values()), plan

    def _is_restored(self, rule: Rule) -> bool:
        """Whether Argo Rollouts would restore this rule at once if Pullback closed it.

        That applies to a rule of its own object. Argo Rollouts points the Service at stable instead.
        """
        return rule.closed_by is ClosedBy.KIND and self._route.controller_owner == ROLLOUTS.kind

    def _plan_rule(self, index: int, rule: Rule, roles: Sequence[Role], fraction: float, *, must_close: bool) -> None:
        if rule.closed_by is ClosedBy.KIND:
            if fraction > 0:
                self._add_path(rule.path, fraction, weighted=False)
            if self._is_restored(rule):
                return
            if fraction > 0:
                self._add_change(rule.path, fraction)
            if must_close:
                self._edits.append(CloseRule(index))
            return
        is_session = fraction == 1 and self._ordinary not in {None, index}
        self._add_path(rule.path, fraction, weighted=not is_session and any(role is not Role.CANARY for role in roles))
        weights = _readable_weights(rule)
        if weights is None:
            return  # no patch is safe where a weight is unreadable; the path stays at 100 %
        if (must_close or rule.pins_sessions) and self._close(index, rule, roles, weights) and fraction > 0:
            self._add_change(rule.path, fraction)

    def _close(self, index: int, rule: Rule, roles: Sequence[Role], weights: Sequence[int]) -> bool:
        """Plans the edits that close one rule. Returns ``False`` if no stable backend can take over the requests."""
        canary = [place for place, role in enumerate(roles) if role is Role.CANARY]
        stable = [place for place, role in enumerate(roles) if role is Role.STABLE]
        receivers = stable
        if rule.pins_sessions or not stable:
            beside = rule.backends[_largest(stable, weights)].backend if stable else None
            replaced = self._replace(index, rule, canary, beside)
            canary = [place for place in canary if place not in replaced]
            receivers = stable or list(replaced)
        if not receivers:
            return False
        if len(roles) > 1 and (canary or _is_undefined(rule)):
            self._set_weights(index, rule, roles=roles, weights=weights, canary=canary, receivers=receivers)
        return True

    def _replace(self, index: int, rule: Rule, canary: list[int], beside: Backend | None) -> dict[int, Backend]:
        """Replaces the canary backends that have a stable replacement. Returns the replacements by place."""
        if self._replacements is None:  # most objects do not need it
            self._replacements = StableReplacements(self._route, self._backends)
        found: dict[int, Backend] = {}
        for place in canary:
            backend = rule.backends[place].backend
            replacement = self._replacements.find(backend, beside) if backend is not None else None
            if replacement is not None:
                found[place] = replacement
        if rule.pins_sessions and found:
            # Weight 0 does not end pinned sessions, so every canary backend of the rule is replaced.
            first = next(iter(found.values()))
            found |= {place: first for place in canary if place not in found}
        self._guards += [Guard(index, place) for place in found]
        for place, stable in found.items():
            port = find_stable_port(rule.backends[place], stable.key, self._backends)
            self._edits.append(ReplaceBackend(index, place, stable, port))
        return found

    def _set_weights(
        self,
        index: int,
        rule: Rule,
        roles: Sequence[Role],
        weights: Sequence[int],
        canary: list[int],
        receivers: list[int],
    ) -> None:
        """Sets the canary to 0 and gives its weight to the largest stable backend.

        If the rule has only canary and stable backends, every weight is written, so the sum is correct even if another
        client has changed the weights after the read. Weights of other owners' backends are not written. Instead, the
        weights that are part of the sum are guarded. JSON Patch cannot guard the length of a list. So the next
        reconcile handles a backend that another client appends in the meantime.
        """
        largest = _largest(receivers, weights)
        has_no_others = Role.OTHER not in roles
        targets = {place: weights[place] for place in receivers if has_no_others}
        targets |= dict.fromkeys(canary, 0)
        freed = sum(weights[place] for place in canary)
        wanted = FULL_WEIGHT if _is_undefined(rule) else weights[largest] + freed
        targets[largest] = min(wanted, rule.weight_semantics.largest)

        replaced = set(receivers) if roles[receivers[0]] is Role.CANARY else set()  # their backends are guarded already
        for place, target in sorted(targets.items()):
            if place not in replaced or not has_no_others:
                self._guards.append(Guard(index, place, weight=not has_no_others))
            if (has_no_others or target != weights[place]) and rule.backends[place].writable:
                self._edits.append(SetWeight(index, place, target))

    def _plan_mirrors(self, index: int, rule: Rule) -> None:
        for place, mirror in enumerate(rule.mirrors):
            if role_of(mirror.backend, self._backends) is not Role.CANARY:
                continue
            self._add_path(mirror.path, mirror.fraction, weighted=False)
            if mirror.fraction > 0:
                self._edits.append(RemoveMirror(index, place))
                self._add_change(mirror.path, mirror.fraction)

    def _add_path(self, path: str, fraction: float, *, weighted: bool) -> None:
        """Adds a path once. Several Services of one canary can share it, for example in a canary Ingress."""
        self._paths.setdefault(path, PathWeight(path, fraction, weighted))

    def _add_change(self, path: str, fraction: float) -> None:
        self._changes.setdefault(path, WeightChange(self._route.ref, path, round(100 * fraction, 4), 0.0))


class RuleFinder:
    """Finds the rule that an original value belongs to, after people have edited the object."""

    def __init__(self, route: Route) -> None:
        self._rules = route.rules
        self._by_name: dict[tuple[str, str], list[int]] = {}
        self._by_place: dict[tuple[str, int], int] = {}
        for place, rule in enumerate(route.rules):
            self._by_name.setdefault((rule.section, rule.name), []).append(place)
            self._by_place.setdefault((rule.section, rule.index), place)

    def find(self, original: OriginalValue) -> int | None:
        """Finds the index of the original's rule by name, else by position.

        The match must be unchanged, because a position alone could be another rule.
        """
        at_place = self._by_place.get((original.section, original.rule))
        named = self._by_name.get((original.section, original.rule_name), []) if original.rule_name else []
        # Names need not be unique: among rules of one name the position decides.
        candidates = [at_place] if at_place in named or not named else named
        match = _written_values(original).get("match")
        return next((one for one in candidates if one is not None and self._rules[one].match == match), None)

    def find_anywhere(self, original: OriginalValue) -> int | None:
        """Finds the original's rule like ``find``, and also one without a name that another service's rules have moved.

        The result is too uncertain for a write.
        """
        match = _written_values(original).get("match")
        unnamed = self._by_name.get((original.section, ""), ())
        found = self.find(original)
        return next((one for one in unnamed if self._rules[one].match == match), None) if found is None else found


def _is_unchanged(entry: WeightedBackend, original: OriginalValue) -> bool:
    written = _written_values(original).get(BACKEND)
    return bool(written) and written == entry.native and bool(original.value)


def _written_values(original: OriginalValue) -> Mapping[str, object]:
    return mapping(original.replaced_with)


def _roles(rule: Rule, backends: CanaryBackends) -> list[Role]:
    return [role_of_entry(entry, backends) for entry in rule.backends]


def _rule_fraction(rule: Rule, roles: Sequence[Role]) -> float:
    """The canary's part of a rule. With an unreadable weight, it is 1."""
    weights = _readable_weights(rule)
    return 1.0 if weights is None or _is_undefined(rule) else _canary_fraction(weights, roles)


def _readable_weights(rule: Rule) -> list[int] | None:
    """The weights of a rule's backends. ``None`` if one of them is unreadable."""
    weights = [one for one in rule.weights if one is not None]
    return weights if len(weights) == len(rule.weights) else None


def _is_undefined(rule: Rule) -> bool:
    """Whether all weights are 0, and the data plane does not define what happens to the requests."""
    return rule.weight_semantics.all_zero is AllZero.UNDEFINED and not any(rule.weights)


def _canary_fraction(weights: Sequence[int], roles: Sequence[Role]) -> float:
    total = sum(weights)
    canary = sum(weight for weight, role in zip(weights, roles, strict=True) if role is Role.CANARY)
    return canary / total if total else 0.0


def _largest(places: Sequence[int], weights: Sequence[int]) -> int:
    return max(places, key=lambda place: weights[place])
