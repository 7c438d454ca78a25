"""Stores each set of shared rules in a PrometheusRule. Commands that run at the same time lose no member."""

import contextlib
import dataclasses
import functools
from collections.abc import Mapping, Sequence
from typing import Any

from daemon.kubernetes.client import KubernetesClient
from daemon.model.canary import CanaryRef
from daemon.monitoring.request_metrics import shared_rules
from daemon.monitoring.request_metrics.shared_rules import Membership, RuleSet
from daemon.setup.protect import changes
from daemon.setup.protect.changes import Change
from daemon.setup.protect.installation import ADDED_FOR
from daemon.setup.protect.prometheus_operator import PROMETHEUS_RULES
from daemon.traffic.ownership import USER
from daemon.util import errors
from daemon.util.concurrency import conflicts
from daemon.util.parsing.lenient import at, sequence, string_map, text

_NAMESPACE = "pullback.dev/canary-namespace"
"""A label of a PrometheusRule: the namespace of the canaries that share its rules."""
_MEMBERS = "pullback.dev/canaries"
"""An annotation of a PrometheusRule, with NAME=STEM for each canary that shares its rules."""
_ATTEMPTS = 100
_SHOWN_NAMES = 3

type Document = Mapping[str, Any]


def read_members(document: Document) -> set[CanaryRef]:
    return {CanaryRef(text(at(document, "metadata", "labels", _NAMESPACE)), name) for name in _read_stems(document)}


def _read_stems(document: Document) -> dict[str, str]:
    entries = (one.partition("=") for one in text(at(document, "metadata", "annotations", _MEMBERS)).split())
    return {name: stem for name, _, stem in entries}


def _read_set(document: Document) -> RuleSet:
    return RuleSet(Membership.build(list(sequence(at(document, "spec", "groups"))), "").template, _read_stems(document))


@dataclasses.dataclass(frozen=True, slots=True)
class RuleObjects:
    """The PrometheusRules in the namespace ``place`` for the canaries of ``namespace``. ``daemon`` is NAMESPACE/NAME of
    the installation."""

    client: KubernetesClient
    daemon: str
    namespace: str
    place: str
    labels: Mapping[str, str] = frozendict()
    owners: changes.Owners = ()

    async def plan(self, wanted: Mapping[str, Sequence[Membership]]) -> list[Change]:
        """Plans the changes that give each canary the rules in ``wanted``, which is by the name of the canary.

        Raises ``NotFound`` if the kind is not installed.
        """

        async def write() -> None:
            for change in await self._compare(wanted):
                try:
                    await change.apply()
                except errors.AlreadyExists as error:
                    raise errors.Conflict(str(error)) from error

        # The first change writes all objects as they must be then.
        apply = functools.partial(conflicts.retry, write, attempts=_ATTEMPTS)
        return [dataclasses.replace(one, apply=apply) for one in await self._compare(wanted)]

    @property
    def _marks(self) -> dict[str, str]:
        return {ADDED_FOR: self.daemon.partition("/")[0], _NAMESPACE: self.namespace}

    async def _compare(self, wanted: Mapping[str, Sequence[Membership]]) -> list[Change]:
        """Lists the changes from the present objects to the wanted ones. A canary enters its new set before it leaves
        the old one."""
        selector = ",".join(f"{name}={value}" for name, value in self._marks.items())
        documents, _ = await self.client.list(PROMETHEUS_RULES, self.place, labels=selector)
        present = {one["metadata"]["name"].rpartition(".")[2]: one for one in documents}
        before = {key: _read_set(one) for key, one in present.items()}
        after = shared_rules.arrange(before, wanted)
        planned = []
        for key in sorted(
            after, key=lambda key: key in before and after[key].members.keys() <= before[key].members.keys()
        ):
            has_labels = self.labels.items() <= string_map(at(present.get(key), "metadata", "labels")).items()
            if after[key] != before.get(key) or not has_labels:
                planned.append(self._plan_write(key, after[key], present.get(key)))
        return planned + [self._plan_deletion(one) for key, one in present.items() if key not in after]

    def _plan_write(self, key: str, rules: RuleSet, present: Document | None) -> Change:
        name = text(at(present, "metadata", "name")) or f"{self.daemon.partition('/')[2]}-rules.{self.namespace}.{key}"
        members = sorted(rules.members)
        groups = rules.render(f"{self.namespace}-{key}")
        metadata = {
            "namespace": self.place,
            "name": name,
            "labels": {**string_map(at(present, "metadata", "labels")), **self.labels, **self._marks},
            "annotations": {_MEMBERS: " ".join(f"{one}={rules.members[one]}" for one in members)},
        }
        kind = {"apiVersion": PROMETHEUS_RULES.api_version, "kind": PROMETHEUS_RULES.kind}
        manifest = {**kind, "metadata": metadata, "spec": {"groups": groups}}

        async def write() -> None:
            if present is None:
                await changes.create(self.client, PROMETHEUS_RULES, manifest, self.owners)
                return
            guarded = {**manifest, "metadata": {**metadata, "resourceVersion": present["metadata"]["resourceVersion"]}}
            await self.client.merge(
                actor=USER, resource=PROMETHEUS_RULES, namespace=self.place, name=name, body=guarded
            )

        subject = ", ".join(members) if len(members) <= _SHOWN_NAMES else f"{len(members)} canaries"
        purpose = f"alerts about {subject}, which also reach your receivers"
        return Change(f"{PROMETHEUS_RULES.kind} {self.place}/{name}: {purpose}", write, manifest)

    def _plan_deletion(self, document: Document) -> Change:
        name = document["metadata"]["name"]
        version = document["metadata"]["resourceVersion"]

        async def delete() -> None:
            with contextlib.suppress(errors.NotFound):
                await self.client.delete(USER, PROMETHEUS_RULES, self.place, name, resource_version=version)

        return dataclasses.replace(changes.deletion(self.client, PROMETHEUS_RULES, document), apply=delete)
