"""How the record of a revision states a suspicion of the detection. Gates and notices on all replicas read it."""

from daemon.model.canary import Canary
from daemon.model.gate import WebhookType
from daemon.model.measurements import HOLD_PREFIX

_NO_GATE = "no gate of Pullback holds the weight, so the controller can raise it: "
_LASTING = "a lasting difference that causes no rollback: "
_PREFIXES = (HOLD_PREFIX + _LASTING, _NO_GATE + _LASTING, HOLD_PREFIX, _NO_GATE)


def can_hold(canary: Canary) -> bool:
    """Whether a controller asks Pullback before it raises the weight, or there is no controller."""
    return not canary.has_controller or WebhookType.CONFIRM_TRAFFIC_INCREASE in canary.webhook_types


def prefix(canary: Canary, *, is_lasting: bool) -> str:
    """``is_lasting``: a person must decide."""
    return (HOLD_PREFIX if can_hold(canary) else _NO_GATE) + (_LASTING if is_lasting else "")


def kind(detail: str) -> str:
    """The prefix of a recorded result. Empty without a suspicion."""
    return next((one for one in _PREFIXES if detail.startswith(one)), "")


def closes_gates(detail: str) -> bool:
    """Also if Pullback knows no gate: a webhook can reach it by an address that it does not recognise."""
    return bool(kind(detail))


def as_held(detail: str) -> str:
    """For the answer of a gate, which does hold the weight."""
    return HOLD_PREFIX + detail.removeprefix(_NO_GATE).removeprefix(HOLD_PREFIX)


def is_lasting(detail: str) -> bool:
    return kind(detail).endswith(_LASTING)
