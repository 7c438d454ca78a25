"""Decides whether an alert about a release means its canary or its stable version.

Each label can be a clue. The most exact clue decides, and a vaguer one cannot overrule it. If two are equally exact,
stable wins, because Pullback does not guess (invariant 4).

For example, ``canary="cart"`` overrules ``channel="stable"``, and ``pod="cart-primary-…"`` overrules both.
"""

import enum
from collections.abc import Collection, Iterable, Iterator, Mapping
from typing import NamedTuple

from daemon.cluster.correlation import roles
from daemon.cluster.correlation.alert_labels import Kind, LabelReader, Reference, Subject
from daemon.cluster.correlation.canary_identity import CanaryIdentity, Side
from daemon.cluster.correlation.pod_labels import read_value
from daemon.cluster.correlation.roles import Role
from daemon.cluster.correlation.versions import ALERT_VERSION_LABELS
from daemon.traffic.routing.backends import base_name


class Exactness(enum.IntEnum):
    NONE = enum.auto()
    """A name that both versions can have, such as that of a stable Service with the name of the application."""
    WORD = enum.auto()
    """A word for a role in a label that can mean something else: ``channel="stable"``."""
    NAME = enum.auto()
    """The name of the canary. A rule can add it as a constant, whichever pods it measures."""
    ROLE = enum.auto()
    """A word for a role in a label for roles, which the pods do not confirm: ``track="stable"``."""
    PODS = enum.auto()
    """The cluster shows that it fits the pods of only one version: their name, Service, version or label."""


class Clue(NamedTuple):
    role: Role
    exactness: Exactness
    label: str
    """With its value, for people."""


def decide(clues: Iterable[Clue]) -> Clue | None:
    """``None`` if the alert is about the whole application."""
    return max(clues, key=lambda clue: (clue.exactness, clue.role is Role.STABLE), default=None)


def read_names(identity: CanaryIdentity, sides: Mapping[Reference, Side | None]) -> Iterator[Clue]:
    """The clues in labels that name an object. ``sides`` says what each name means in this release."""
    # With its label `canary`, ingress-nginx reports the Service of the main Ingress in `service`.
    has_backend = any(reference.kind is Kind.BACKEND and side is Side.CANARY for reference, side in sides.items())
    for reference, side in sides.items():
        # The evaluation of the alert compares these labels with the version of the canary.
        is_compared = reference.label in ALERT_VERSION_LABELS and identity.has_version
        if has_pod_hash(identity, reference, side):
            if identity.pod_hash.startswith(reference.pod_hash):
                yield Clue(Role.CANARY, Exactness.PODS, str(reference))
            elif identity.stable_pod_hash.startswith(reference.pod_hash):
                yield Clue(Role.STABLE, Exactness.PODS, str(reference))
        elif side is Side.CANARY:
            yield Clue(Role.CANARY, _rate_name_of_canary(reference), str(reference))
        elif side is Side.STABLE and not is_compared and not (has_backend and reference.kind is Kind.SERVICE):
            yield Clue(Role.STABLE, Exactness.PODS, str(reference))
        elif side is Side.STABLE_OR_BOTH and (reference.kind is Kind.BACKEND or reference.position):
            # The backend of a gateway is the Service itself, whatever else has its name.
            yield Clue(Role.STABLE, Exactness.ROLE, str(reference))


def has_pod_hash(identity: CanaryIdentity, reference: Reference, side: Side | None) -> bool:
    """Whether the label names one ReplicaSet of a workload that runs both versions."""
    is_of_release = side is not None or (reference.kind is Kind.VERSION and reference.excludes)
    return bool(reference.pod_hash and identity.pod_hash) and is_of_release


def _rate_name_of_canary(reference: Reference) -> Exactness:
    if reference.kind is Kind.CANARY:
        return Exactness.NAME
    # Flagger's canary Deployment has the name of the application, which rules also give to the series of stable.
    is_application = reference.kind is Kind.WORKLOAD and base_name(reference.name) == reference.name
    return Exactness.ROLE if is_application else Exactness.PODS


def read_values(
    identity: CanaryIdentity, subject: Subject, reader: LabelReader, selected: Collection[str] = ()
) -> Iterator[Clue]:
    """The clues in labels of pods, and in words for a role. ``selected`` are the labels of the expression."""
    own_names = {identity.ref.name, *identity.versions, *identity.applications}
    for label, value in subject.own_labels.items():
        text = f'{label}="{value}"'
        kind = reader.kind(label)
        role = reader.role(label, value)
        is_on_canary = read_value(identity.pod_labels, label) == value
        stable_value = read_value(identity.stable_labels, label)
        # Under Flagger, `app` names both the canary pods and the application.
        is_name = kind not in {None, Kind.OTHER} and (kind is not Kind.WORKLOAD or value in own_names)
        if value == stable_value and not is_name:
            yield Clue(Role.STABLE, Exactness.PODS, text)
        elif is_on_canary and stable_value and not is_name:
            yield Clue(Role.CANARY, Exactness.PODS, text)
        elif is_on_canary and role is Role.CANARY:
            yield Clue(Role.CANARY, Exactness.ROLE, text)  # the stable pods can have a copy of this label
        elif (label, value) == ("canary", "true"):
            yield Clue(Role.CANARY, Exactness.ROLE if is_on_canary or label in selected else Exactness.WORD, text)
        elif is_on_canary or value in own_names:
            continue
        elif label == subject.stable_label:
            yield Clue(Role.STABLE, Exactness.ROLE, text)
        elif role and (exactness := _rate_word(label, value, kind, is_selected=label in selected)) > Exactness.NONE:
            yield Clue(role, exactness, text)


def _rate_word(label: str, word: str, kind: Kind | None, *, is_selected: bool) -> Exactness:
    """A word counts for more if the expression selects it, because it is then no constant of the rule."""
    is_mesh_revision = label == "revision"
    if not is_mesh_revision and (kind not in {None, Kind.OTHER} or roles.is_label_for_roles(label)):
        return Exactness.ROLE
    if roles.is_clear(word):
        return Exactness.ROLE if is_selected else Exactness.WORD
    return Exactness.WORD if is_selected else Exactness.NONE
