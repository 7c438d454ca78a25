"""Decides whether an alert about a release means its canary or its stable version.

- Each label can be a clue for one of the two.
- The most exact clue decides, and a vaguer one cannot overrule it.
- If two clues are equally exact, stable wins, because Pullback does not guess (invariant 4).
- An alert without a clue is about the whole application.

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
    """How exactly a label tells the canary from stable. The vaguest comes first."""

    NONE = enum.auto()
    """A name that both versions can have, such as that of a stable Service with the name of the application."""
    WORD = enum.auto()
    """A word for a role in a label that can mean something else: ``channel="stable"``."""
    NAME = enum.auto()
    """The name of the canary. A rule can add it as a constant, whichever pods it measures."""
    ROLE = enum.auto()
    """A word for a role in a label for roles, which the pods do not confirm: ``track="stable"``."""
    PODS = enum.auto()
    """A value that the cluster shows to fit the pods of only one version: their name, Service, version or label."""


class Clue(NamedTuple):
    """One label that points to the canary or to stable."""

    role: Role
    exactness: Exactness
    label: str
    """The label with its value, as a message shows it."""


def decide(clues: Iterable[Clue]) -> Clue | None:
    """Returns the clue that decides, or ``None`` if the alert is about the whole application."""
    return max(clues, key=lambda clue: (clue.exactness, clue.role is Role.STABLE), default=None)


def read_names(identity: CanaryIdentity, sides: Mapping[Reference, Side | None]) -> Iterator[Clue]:
    """Yields the clues in labels that name an object. ``sides`` says what each name means in this release."""
    has_canary_backend = any(
        reference.kind is Kind.BACKEND and side is Side.CANARY for reference, side in sides.items()
    )
    for reference, side in sides.items():
        if clue := _read_name(identity, reference, side, has_canary_backend=has_canary_backend):
            yield clue


def _read_name(
    identity: CanaryIdentity, reference: Reference, side: Side | None, *, has_canary_backend: bool
) -> Clue | None:
    """Returns the clue in one label that names an object, or ``None`` if the label has none."""
    if has_pod_hash(identity, reference, side):
        return _read_pod_hash(identity, reference)

    if side is Side.CANARY:
        return Clue(Role.CANARY, _rate_name_of_canary(reference), str(reference))

    if side is Side.STABLE:
        # The evaluation of the alert compares these labels with the version of the canary.
        is_compared_later = reference.label in ALERT_VERSION_LABELS and identity.has_version
        # With its label `canary`, ingress-nginx reports the Service of the main Ingress in `service`.
        is_main_service = has_canary_backend and reference.kind is Kind.SERVICE
        return None if is_compared_later or is_main_service else Clue(Role.STABLE, Exactness.PODS, str(reference))

    if side is Side.STABLE_OR_BOTH and (reference.kind is Kind.BACKEND or reference.position):
        # The backend of a gateway is the Service itself, whatever else has its name.
        return Clue(Role.STABLE, Exactness.ROLE, str(reference))
    return None


def _read_pod_hash(identity: CanaryIdentity, reference: Reference) -> Clue | None:
    """Returns the clue in the hash of a ReplicaSet, or ``None`` if neither version has that hash.

    A truncated pod name has only the beginning of the hash, so ``7c9d`` means the pods with ``7c9d8f6b5``.
    """
    if identity.pod_hash.startswith(reference.pod_hash):
        return Clue(Role.CANARY, Exactness.PODS, str(reference))
    if identity.stable_pod_hash.startswith(reference.pod_hash):
        return Clue(Role.STABLE, Exactness.PODS, str(reference))
    return None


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
    """Yields the clues in labels of pods, and in words for a role. ``selected`` are the labels of the expression."""
    own_names = {identity.ref.name, *identity.versions, *identity.applications}
    for label, value in subject.own_labels.items():
        rating = _rate_value(
            identity, subject, reader, label, is_own_name=value in own_names, is_selected=label in selected
        )
        if rating is not None:
            role, exactness = rating
            yield Clue(role, exactness, f'{label}="{value}"')


def _rate_value(
    identity: CanaryIdentity, subject: Subject, reader: LabelReader, label: str, *, is_own_name: bool, is_selected: bool
) -> tuple[Role, Exactness] | None:
    """Returns the version to which the value of one label points, and how exactly. ``None`` if it points to neither.

    ``is_own_name`` says that the value is the name of the canary, of its application or of its version.

    For example, the canary pods have ``color=green``, and the stable pods have ``color=blue``:

        color="green"       CANARY   PODS
        color="blue"        STABLE   PODS
        track="stable"      STABLE   ROLE
        channel="stable"    STABLE   WORD
    """
    value = subject.own_labels[label]
    kind = reader.kind(label)
    is_on_canary = read_value(identity.pod_labels, label) == value

    # A label that differs between the pods of the two versions is the best clue, unless it names an object.
    # Under Flagger, `app` names both the canary pods and the application.
    is_name = is_own_name if kind is Kind.WORKLOAD else kind not in {None, Kind.OTHER}
    if not is_name:
        stable_value = read_value(identity.stable_labels, label)
        if value == stable_value:
            return Role.STABLE, Exactness.PODS
        if is_on_canary and stable_value:
            return Role.CANARY, Exactness.PODS

    role = reader.role(label, value)
    if is_on_canary and role is Role.CANARY:
        return Role.CANARY, Exactness.ROLE  # the stable pods can have a copy of this label
    if label == "canary" and value == "true":
        return Role.CANARY, Exactness.ROLE if is_on_canary or is_selected else Exactness.WORD
    if is_on_canary or is_own_name:
        return None

    # What is left can only be a word for a role that the pods do not confirm.
    if label == subject.stable_label:
        return Role.STABLE, Exactness.ROLE
    if role is None:
        return None
    exactness = _rate_word(label, value, kind, is_selected=is_selected)
    return None if exactness is Exactness.NONE else (role, exactness)


def _rate_word(label: str, word: str, kind: Kind | None, *, is_selected: bool) -> Exactness:
    """Returns how exactly a word for a role tells the versions apart.

    A word counts for more if the expression selects it, because it is then no constant of the rule:

                             In the alert   In the expression
        slot="primary"       ROLE           ROLE
        channel="stable"     WORD           ROLE
        channel="primary"    NONE           WORD
    """
    is_mesh_revision = label == "revision"
    if not is_mesh_revision and (kind not in {None, Kind.OTHER} or roles.is_label_for_roles(label)):
        return Exactness.ROLE
    if roles.is_clear(word):
        return Exactness.ROLE if is_selected else Exactness.WORD
    return Exactness.WORD if is_selected else Exactness.NONE
