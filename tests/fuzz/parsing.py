"""Runs a parser on one input, and finds the corpus."""

from pathlib import Path

from tests.fuzz.targets import Target

CORPUS = Path(__file__).parent / "corpus"


def parsed(target: Target, document: object) -> bool:
    """Return whether the parser accepts the document. Other exceptions fail the test."""
    try:
        target.read(document)
    except target.raises:
        return False
    return True
