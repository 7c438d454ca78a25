"""Words such as ``canary`` and ``stable``. Teams put them into any label, where they name a version and no object."""

import enum
import re


class Role(enum.Enum):
    CANARY = "canary"
    STABLE = "stable"


_CLEAR_WORDS = {"canary": Role.CANARY, "stable": Role.STABLE}
WORDS = _CLEAR_WORDS | {"preview": Role.CANARY, "primary": Role.STABLE, "baseline": Role.STABLE}

_NOT_ABOUT_PODS = re.compile(
    r"__name__|alertname|severity|istio_io_rev|(?:source|src|client|prometheus)(?:_.*)?"
    r"|(?:.*_)?(?:cluster|namespace|ns|region|zone|site|datacenter|dc)(?:_name|_id)?"
)
"""Matches the labels that describe the rule, a caller or a place, and never the pods."""
_AMBIENT = re.compile(r"(?:.*_)?(?:env|environment|stage|team|squad|owner|oncall|pager|priority|tenant)(?:_name)?")
"""Matches the labels that rules and Prometheus add, whether or not the pods have them."""
_OWNER = re.compile(r"(?:.*_)?(?:team|squad|owner)")
_DEPENDENCY = re.compile(r"(?:.*_)?(?:db|database|datasource|pool|shard|replica|cache|queue|provider|node)(?:_.*)?")
_FOR_ROLES = re.compile(
    r"(?:.*_)?(?:track|role|subset|variant|slot|lane|side|colou?r|version|release|env|environment|stage)"
    r"|(?:.*_)?(?:canary|rollouts?|deploy|deployment)(?:_.*)?"
)


def read(label: str, value: str) -> Role | None:
    """The role that a label names, or ``None``. ``slot="primary"`` is a role. ``cluster="stable"`` and
    ``database="primary"`` are not."""
    word = value.lower()
    if word not in WORDS or not can_describe_pods(label) or _DEPENDENCY.fullmatch(label):
        return None
    return _CLEAR_WORDS.get(word) if is_ambient(label) else WORDS[word]


def can_describe_pods(label: str) -> bool:
    return not _NOT_ABOUT_PODS.fullmatch(label)


def is_ambient(label: str) -> bool:
    return bool(_AMBIENT.fullmatch(label))


def is_owner(label: str) -> bool:
    return bool(_OWNER.fullmatch(label))


def is_label_for_roles(label: str) -> bool:
    """Whether teams use this label to tell the versions of a release apart."""
    return bool(_FOR_ROLES.fullmatch(label))


def is_clear(word: str) -> bool:
    """Whether the word is ``canary`` or ``stable``. The other words are less clear: a rotation or a connection can be
    ``primary`` too."""
    return word.lower() in _CLEAR_WORDS
