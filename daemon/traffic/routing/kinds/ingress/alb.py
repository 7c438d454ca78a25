"""``Ingress`` as the AWS Load Balancer Controller reads it: annotations divide the requests among target groups.

These are the rules of that controller, from its documentation and from ``pkg/ingress/enhanced_backend_builder.go``:

- A path to the Service NAME on the port ``use-annotation`` runs the annotation ``actions.NAME``. That Service need not
  exist. An action that no path names has no effect. Other paths lead to their Service, as in any Ingress.
- The annotation ``conditions.NAME`` restricts every path to NAME, for example to requests with a header.
- A flag can change the prefix ``alb.ingress.kubernetes.io``. So the prefix is the text before ``/actions.``.
- With stickiness, a client stays with its target group at any weight.

Beside stable, the canary keeps its target group with the weight 0, also with stickiness. Without it, the controller
deletes the group and cuts its connections, and Argo Rollouts would add it again at once.
"""

import dataclasses
import itertools
import json
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any, ClassVar, override

from daemon.model.annotations import json_pointer
from daemon.model.route import Backend, OriginalValue, Route, RoutePatch, Rule, WeightedBackend
from daemon.model.weights import AllZero, WeightSemantics
from daemon.traffic.routing import route_plan
from daemon.traffic.routing.kind import MAX_BACKENDS, TOO_LARGE, BackendPatcher, host_fields, read_metadata, rule_fields
from daemon.traffic.routing.kinds.ingress import alb_actions
from daemon.traffic.routing.kinds.ingress.alb_actions import Action
from daemon.traffic.routing.kinds.ingress.paths import INGRESSES, IngressPath, PathPatcher, list_hosts, list_paths
from daemon.traffic.routing.ports import with_port
from daemon.traffic.routing.route_plan import RoutePlan
from daemon.util.parsing.lenient import at, mapping, string_map, text

_DEFAULT_PREFIX = "alb.ingress.kubernetes.io"
_ACTION = "/actions."
_CONDITIONS = "/conditions."
_USE_ANNOTATION = "use-annotation"
_MANAGED_BY_ARGO = "rollouts.argoproj.io/managed-alb-annotations"
_WEIGHTS = WeightSemantics(largest=alb_actions.MAX_WEIGHT, all_zero=AllZero.UNDEFINED)
_UNKNOWN_REST = WeightedBackend(None, "unknown")
"""The entry that ends the rule of a rejected action. With its unreadable weight, the rule counts as 100% and gets no
patch."""


class AlbIngresses:
    """The dialect of the route kind ``Ingress`` for an Application Load Balancer."""

    display_name: ClassVar[str] = "AWS ALB"
    argo_routers: ClassVar[Mapping[str, str]] = {"alb": "alb"}

    def parse(self, document: Mapping[str, Any], cluster_domain: str) -> Route | None:
        """Parses an Ingress. Returns ``None`` unless a path runs an action that leads to a Service."""
        metadata = mapping(document.get("metadata"))
        if not any(_ACTION in key for key in mapping(metadata.get("annotations"))):
            return None

        annotations = string_map(metadata.get("annotations"))
        paths = list_paths(mapping(document.get("spec")), text(metadata.get("namespace")))
        used = _find_used_actions(annotations, paths)
        forwarding = [one for one in used if any(group.service for group in one.action.groups)]
        if not forwarding:
            return None

        # Items of a list from the API server have no apiVersion.
        common = read_metadata(
            INGRESSES.kind,
            {"apiVersion": INGRESSES.api_version, **document},
            managed_annotations=[one.key for one in forwarding],
        )
        plain = list(_plain_rules(paths))
        fields = rule_fields(itertools.chain(map(_UsedAction.to_rule, forwarding), plain))
        fields["size"] = max(fields["size"], len(paths))
        if len(paths) > MAX_BACKENDS:
            fields["problem"] = TOO_LARGE  # many paths to one action are one rule
        hosts = itertools.chain(list_hosts(common["spec"]), *(one.conditions.hosts for one in forwarding))

        return Route(
            **common,
            **fields,
            **host_fields(hosts),
            cluster_domain=cluster_domain,
            local_backends=True,
            # With plain paths and without weights, the object stays a main Ingress, as it is without actions.
            splits_by_actions=not plain or any(len(one.action.groups) > 1 for one in forwarding),
        )

    def has_parsed(self, route: Route) -> bool:
        return bool(route.rules) and is_action(route.rules[0].section)

    def patch(self, route: Route, plan: RoutePlan) -> RoutePatch | None:
        return _Patcher(route).patch(plan)

    def pending_reason(self, route: Route) -> str:
        """Names the first invalid action, which keeps the controller from applying the whole object.

        The status cannot tell more, because it has only addresses.
        """
        used = _find_used_actions(route.annotations, list_paths(route.spec, route.ref.namespace))
        problems = (f"{one.name} is invalid: {one.action.problem}" for one in used if one.action.problem)
        return next(problems, "")


def is_action(annotation: str) -> bool:
    """Whether the annotation of this name is an action."""
    return _ACTION in annotation


def is_written_by_argo(annotations: Mapping[str, str], key: str) -> bool:
    """Whether Argo Rollouts lists the action ``key`` among its own annotations."""
    return json.dumps(key) in annotations.get(_MANAGED_BY_ARGO, "")


# -- parsing


@dataclasses.dataclass(frozen=True, slots=True)
class _UsedAction:
    """An action with the paths that run it."""

    key: str
    action: Action
    paths: Sequence[IngressPath]
    conditions: alb_actions.Conditions

    @property
    def name(self) -> str:
        """The name of the action's annotation, without the prefix if that is the default one."""
        return self.key.removeprefix(f"{_DEFAULT_PREFIX}/")

    def to_rule(self) -> Rule:
        pointer = json_pointer(self.key)
        backends = [self._to_backend(group, pointer) for group in self.action.groups]
        hosts = {*self.conditions.hosts, *(text(path.match.get("host")) for path in self.paths)}
        return Rule(
            section=self.key,
            index=0,
            path=self.name,
            pointer=pointer,
            backends=(*backends, _UNKNOWN_REST) if self.action.problem else tuple(backends),
            weight_semantics=_WEIGHTS,
            name=self.name,
            match={"hosts": sorted(hosts - {""}), "selectsUsers": self.conditions.selects_users},
            keeps_sessions=self.action.is_sticky,
            is_for_all=not self.conditions.selects_users,
        )

    def _to_backend(self, group: alb_actions.TargetGroup, pointer: str) -> WeightedBackend:
        if not group.service:
            return WeightedBackend(None, group.weight, pointer)
        backend = Backend(self.paths[0].backend.namespace, group.service)
        return WeightedBackend(backend, group.weight, pointer, {"name": group.service, "port": group.port})


def _find_used_actions(annotations: Mapping[str, str], paths: Iterable[IngressPath]) -> Iterator[_UsedAction]:
    by_name = defaultdict[str, list[IngressPath]](list)
    for path in filter(_runs_action, paths):
        by_name[path.backend.service].append(path)
    for key in sorted(filter(is_action, annotations)):
        prefix, _, name = key.partition(_ACTION)
        if name in by_name:
            conditions = alb_actions.read_conditions(annotations.get(f"{prefix}{_CONDITIONS}{name}", "[]"))
            yield _UsedAction(key, alb_actions.read_action(annotations[key]), by_name[name], conditions)


def _plain_rules(paths: Sequence[IngressPath]) -> Iterator[Rule]:
    """Yields a rule for each path that names a Service.

    A path that precedes another with the same host and path selects users, or the later one would get no request. Its
    conditions cannot tell: they belong to the name of the Service, which a rollback replaces.
    """
    last = {_name_place(path): path for path in paths}
    for path in itertools.filterfalse(_runs_action, paths):
        yield dataclasses.replace(path.to_rule(), is_for_all=last[_name_place(path)] is path)


def _name_place(path: IngressPath) -> tuple[str, ...]:
    return path.section, *(text(path.match.get(name)) for name in ("host", "path", "pathType"))


def _runs_action(path: IngressPath) -> bool:
    return bool(at(path.native, "service", "port", "name") == _USE_ANNOTATION)


# -- patching


class _Patcher(BackendPatcher):
    """Converts a plan to a patch of one Ingress.

    A JSON Patch can write an annotation only as a whole. So it tests the whole text of each action that it changes.
    """

    def __init__(self, route: Route) -> None:
        super().__init__(route)
        self._paths = PathPatcher(route, self._builder)
        self._values = defaultdict[str, dict[tuple[int, str], int | str]](dict)
        """The new values of each annotation, for ``edit_action``."""

    @override
    def patch(self, plan: RoutePlan) -> RoutePatch | None:
        for rule in (self._route.rules[guard.rule] for guard in plan.guards):
            if not is_action(rule.section):
                self._paths.guard(rule)
        for edit in plan.edits:
            self._apply(edit)
        for key, values in self._values.items():
            self._write_action(key, values)
        return self._builder.build(plan)

    @override
    def _apply(self, edit: route_plan.Edit) -> None:
        rules = self._route.rules
        match edit:
            case route_plan.ReplaceBackend(index) if not is_action(rules[index].section):
                self._paths.replace(edit)
            case route_plan.RestoreBackend(index) if not is_action(rules[index].section):
                self._paths.restore(edit)
            case route_plan.SetWeight(index, place, weight):
                self._values[rules[index].section][place, alb_actions.WEIGHT] = weight
            case route_plan.ReplaceBackend(index, place, replacement, port):
                entry = rules[index].backends[place]
                native = with_port(self._refer_to(entry, replacement), port)
                self._set_reference(rules[index], place, native)
                self._builder.keep_original(
                    rules[index],
                    field=route_plan.BACKEND,
                    index=place,
                    value=entry.native,
                    replaced_with={route_plan.BACKEND: native},
                )
            case route_plan.RestoreBackend(index, place, original) if _UNKNOWN_REST not in rules[index].backends:
                self._set_reference(rules[index], place, mapping(original.value))
            case _:
                pass  # an action has no mirrors, and is not closed as a whole

    @override
    def _restore_mirror(self, rule: Rule, original: OriginalValue) -> None:
        """Does nothing, because an action has no mirrors."""

    def _set_reference(self, rule: Rule, place: int, native: Mapping[str, Any]) -> None:
        """Points a target group at the Service and port of ``native``.

        It ignores a value that is no reference, because a stored original could be forged.
        """
        if text(native.get("name")) and type(native.get("port")) in {int, str}:
            self._values[rule.section][place, alb_actions.SERVICE] = native["name"]
            self._values[rule.section][place, alb_actions.PORT] = native["port"]

    def _write_action(self, key: str, values: Mapping[tuple[int, str], int | str]) -> None:
        before = self._route.annotations[key]
        after = alb_actions.edit_action(before, values)
        if is_written_by_argo(self._route.annotations, key):
            # Argo Rollouts skips its other Ingresses once one has exactly the text that it would write.
            after = after.rstrip() + "\n"
        self._builder.test(json_pointer(key), before)
        self._builder.write("add", json_pointer(key), after)
