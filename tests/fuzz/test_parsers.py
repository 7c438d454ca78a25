"""For every document, a parser returns a value or raises a documented exception."""

import json
from pathlib import Path

import hypothesis
import pytest
from hypothesis import strategies as st

from tests.fuzz.mutations import mutated
from tests.fuzz.parsing import CORPUS, parsed
from tests.fuzz.targets import TARGETS

DOCUMENTS = {name: mutated(target.samples) for name, target in TARGETS.items()}


@pytest.mark.parametrize("name", TARGETS)
def test_the_parser_accepts_a_valid_document(name: str) -> None:
    assert all(parsed(TARGETS[name], sample) for sample in TARGETS[name].samples)


@pytest.mark.parametrize("name", TARGETS)
@hypothesis.settings(max_examples=60, derandomize=True, database=None)
@hypothesis.given(data=st.data())
def test_the_parser_accepts_or_rejects_a_random_document(name: str, data: st.DataObject) -> None:
    parsed(TARGETS[name], data.draw(DOCUMENTS[name]))


@pytest.mark.parametrize("path", sorted(CORPUS.glob("*/*.json")), ids=lambda path: f"{path.parent.name}/{path.stem}")
def test_documents_of_the_corpus(path: Path) -> None:
    parsed(TARGETS[path.parent.name], json.loads(path.read_text("utf-8")))
