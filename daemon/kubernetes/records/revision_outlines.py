"""Reads just enough of a stored ``CanaryRevision`` to tell how much of it is needed. It skips all other bytes.

Only a record that has ended and has no work left has an outline. So has no record in an earlier or unexpected form:
``revision_client.read_revision`` reads those, and reports what is wrong with them.
"""

import datetime
from typing import Annotated, ClassVar

import msgspec

from daemon.model.canary import CanaryRef
from daemon.model.revision import (
    AFTER_ROLLBACK_GATE,
    CONFIGURATION_PREFIX,
    DETECTION_GATE,
    ENDED_PHASES,
    RevisionPhase,
)
from daemon.util.parsing import json_reader

_MAX_BYTES = 2 * json_reader.MAX_VALUES
"""The size limit of a record with an outline. A value has at least two bytes, so it cannot have too many values."""
_MAX_RULE_DEPTH = json_reader.MAX_DEPTH - 2
"""The depth limit for the copies of rules. The definition limits the depth of all other fields."""

_Time = Annotated[datetime.datetime, msgspec.Meta(tz=True)]
_Empty = Annotated[tuple[msgspec.Raw, ...], msgspec.Meta(max_length=0)]


class Outline(msgspec.Struct, frozen=True, kw_only=True, gc=False):
    """Implements ``summaries.Release`` and ``omissions.OldRelease``. The fields are those of ``CanaryRevision``."""

    name: str
    created_at: datetime.datetime
    began_at: datetime.datetime
    canary: CanaryRef
    route_annotations: tuple[tuple[str, str], ...]
    template_hash: str
    images: tuple[str, ...]
    revision: str
    stable_template: str
    config_digests: str
    phase: RevisionPhase
    attempt: int
    has_verdict: bool
    has_checks_after_rollback: bool
    is_summary: ClassVar[bool] = False


class _Section(msgspec.Struct, rename="camel", gc=False):
    pass


class _Metadata(_Section):
    namespace: str
    name: str
    creation_timestamp: _Time


class _CanaryName(_Section):
    name: str


class _Spec(_Section):
    canary_ref: _CanaryName
    template_hash: str
    images: tuple[str, ...] = ()


class _Check(_Section):
    gate: str
    at: _Time


class _Delivery(_Section):
    pending: _Empty
    in_flight: _Empty


class _Status(_Section):
    phase: RevisionPhase
    revision: Annotated[str, msgspec.Meta(min_length=1)]
    attempt: int
    started_at: _Time
    stable_template_hash: str = ""
    config_digests: str = ""
    route_annotations: dict[str, str] = {}
    checks: tuple[_Check, ...] = ()
    opt_in_rules: msgspec.Raw = msgspec.Raw()
    # With any of these, the record can have work left.
    notices: tuple[_Delivery, ...] = ()
    missed_alerts: _Empty = ()
    closed_rules: _Empty = ()
    finish: None = None


class _Record(_Section):
    metadata: _Metadata
    spec: _Spec
    status: _Status


_decoder = msgspec.json.Decoder(_Record)


def read_outline(raw: msgspec.Raw) -> Outline | None:
    """Reads the outline of a stored record. Returns None if the record must be read whole."""
    if len(raw) > _MAX_BYTES:
        return None
    try:
        record = _decoder.decode(raw)
        if record.status.opt_in_rules:
            json_reader.loads(record.status.opt_in_rules, depth=_MAX_RULE_DEPTH)
    except ValueError, RecursionError:
        return None

    metadata = record.metadata
    spec = record.spec
    status = record.status
    if status.phase not in ENDED_PHASES or spec.template_hash.startswith(CONFIGURATION_PREFIX):
        return None

    gates = [check.gate for check in status.checks]
    return Outline(
        name=metadata.name,
        created_at=metadata.creation_timestamp,
        began_at=status.started_at,
        canary=CanaryRef(metadata.namespace, spec.canary_ref.name),
        route_annotations=tuple(status.route_annotations.items()),
        template_hash=spec.template_hash,
        images=spec.images,
        revision=status.revision,
        stable_template=status.stable_template_hash,
        config_digests=status.config_digests,
        phase=status.phase,
        attempt=status.attempt,
        has_verdict=DETECTION_GATE in gates,
        has_checks_after_rollback=AFTER_ROLLBACK_GATE in gates,
    )
