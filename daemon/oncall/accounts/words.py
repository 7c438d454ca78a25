"""Turns stored texts into sentences."""

from daemon.model.revision import CanaryRevision
from daemon.model.rollback import Rollback
from daemon.util.parsing.text import truncate_line

_MAX_VERSION_LENGTH = 24
"""The length at which a version is cut. The hash of a commit as an image tag would fill a third of a title."""


def sentence(words: str) -> str:
    words = end_sentence(words)
    return words[:1].upper() + words[1:]


def end_sentence(words: str) -> str:
    """Ends a text as a sentence, and keeps its first letter: it can begin with a name, whose spelling must stay."""
    words = words.strip()
    return words if not words or words.endswith((".", "!", "?", "…")) else f"{words}."


def split_evidence(evidence: str) -> str:
    """Makes one sentence of each of the statements that the detection has joined with semicolons."""
    return " ".join(map(sentence, evidence.split("; ")))


def shorten_version(version: str) -> str:
    return truncate_line(version, _MAX_VERSION_LENGTH)


def name_version(record: CanaryRevision | Rollback) -> str:
    name = shorten_version(record.version)
    return (record.add_suffix(name) if isinstance(record, CanaryRevision) else name) or "the new version"
