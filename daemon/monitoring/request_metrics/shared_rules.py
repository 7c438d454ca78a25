"""Lets the canaries of one namespace share alert rules.

The *stem* of a canary is the beginning that the names of its versions have in common. A *template* is the rules of a
canary with ``STEM`` in its place. Canaries with equal templates form a set, whose rules list all their stems there.
Namespaces share nothing, because the series of one could make a rule fail for all (invariant 11).
"""

import dataclasses
import hashlib
import itertools
import json
import re
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, NamedTuple

from daemon.monitoring.promql import query_limit
from daemon.monitoring.promql.syntax import has_allowed_size
from daemon.monitoring.request_metrics.description import match, match_exactly

STEM = "<stem>"
_STEMS = re.compile(r"\(\(\?:[a-z0-9|-]+\)\)")
_MEMBERS = re.compile(rf'canary=~"([a-z0-9-]*{_STEMS.pattern}[a-z0-9-]*)"')
_MAX_QUERY_BYTES = query_limit.MAX_BYTES - 2000
"""The longest query of shared rules. It is below the limit of the servers, because the operator can add a matcher to
each selector."""

type Groups = list[dict[str, Any]]


def find_stem(name: str, versions: Iterable[str]) -> str:
    """Returns the beginning that ``versions``, which are names or regular expressions, have in common. Empty if the
    ``name`` of the canary does not follow from them."""
    columns = zip(*(one.split("-") for one in versions), strict=False)
    words = [one[0] for one in itertools.takewhile(lambda one: len(set(one)) == 1 and one[0].isalnum(), columns)]
    beginnings = ("-".join(words[:count]) for count in range(len(words), 0, -1))
    return "" if "." in name else next((one for one in beginnings if one in name), "")


def generalise(text: str, stem: str) -> str:
    return text.replace(stem, STEM, 1) if stem else text


def select_canaries(name: str) -> str:
    return match("canary", name) if STEM in name else match_exactly("canary", name)


def label_alerts(namespace: str, name: str) -> dict[str, str]:
    return {"namespace": namespace, "canary": "{{ $labels.canary }}" if STEM in name else name}


def name_canary(name: str, label: str, pattern: str) -> tuple[str, str, str, str]:
    """The arguments of ``label_replace`` that derive the label ``canary`` from a label that matches ``pattern``."""
    stem = "".join(f"${{{number + 1}}}" for number in range(pattern.count(STEM)))  # only one alternative matches
    return "canary", name.replace(STEM, stem), label, re.sub(r"(?<!\\)\((?!\?)", "(?:", pattern)


def find_own_stem(query: str, name: str) -> str | None:
    """Returns the stem of the canary ``name`` in the query of an alert. Empty if the alert is not shared, and None if
    only other canaries share it."""
    if (members := _MEMBERS.search(query)) is None:
        return ""
    found = re.fullmatch(members[1], name)
    return found[1] if found else None


def narrow(text: str, stem: str) -> str:
    """Rewrites the text of shared rules as they apply to one stem."""
    return _STEMS.sub(stem, text)


class Membership(NamedTuple):
    """The rules that one canary needs. ``template`` is JSON."""

    template: str
    stem: str

    @classmethod
    def build(cls, groups: Groups, stem: str) -> Membership:
        parts = [{**one, "name": one["name"].rpartition("-")[2]} for one in groups]
        return cls(narrow(json.dumps(parts, sort_keys=True), STEM), stem)


@dataclasses.dataclass(frozen=True, slots=True)
class RuleSet:
    """The rules that the canaries with one template share. ``members`` has the stem of each canary, by its name."""

    template: str
    members: Mapping[str, str]

    def render(self, name: str) -> Groups:
        groups = json.loads(self.template.replace(STEM, f"((?:{'|'.join(sorted(self.members.values()))}))"))
        return [{**one, "name": f"pullback-canary-{name}-{one['name']}"} for one in groups]

    def fits(self) -> bool:
        """Whether each server accepts the queries of this set, and Pullback can still examine them."""
        queries = [rule["expr"] for group in self.render("") for rule in group["rules"]]
        return all(len(one) <= _MAX_QUERY_BYTES and has_allowed_size(one) for one in queries)


def arrange(present: Mapping[str, RuleSet], wanted: Mapping[str, Sequence[Membership]]) -> dict[str, RuleSet]:
    """The sets of a namespace by their keys, after the canaries of ``wanted`` have got exactly these rules.

    No other canary moves to another set, because it could be without rules between two writes.
    """

    def stays(name: str, membership: Membership) -> bool:
        return name not in wanted or membership in wanted[name]

    sets = {}
    for key, one in present.items():
        if kept := {name: stem for name, stem in one.members.items() if stays(name, Membership(one.template, stem))}:
            sets[key] = RuleSet(one.template, kept)
    for name in sorted(wanted):
        for membership in wanted[name]:
            if not any(one.template == membership.template and name in one.members for one in sets.values()):
                _add_member(sets, name, membership)
    return sets


def _add_member(sets: dict[str, RuleSet], name: str, membership: Membership) -> None:
    template, stem = membership
    for key in sorted(key for key, one in sets.items() if one.template == template):
        if (larger := RuleSet(template, {**sets[key].members, name: stem})).fits():
            sets[key] = larger
            return
    keys = (hashlib.sha256(f"{number}{template}".encode()).hexdigest()[:10] for number in itertools.count())
    sets[next(key for key in keys if key not in sets)] = RuleSet(template, {name: stem})
