"""Runs the examinations on documents that a test gives as text."""

import textwrap
from pathlib import Path
from typing import Any

from daemon import settings
from daemon.setup.doctor import documents, engine, examination
from daemon.setup.doctor.documents import Document
from daemon.setup.doctor.examination import DoctorContext, Finding, FindingSeverity

CHECKOUT = Path(__file__).parents[3]
DATA = CHECKOUT / "tests" / "data" / "doctor"


def build_context(budget: float = 60.0, **groups: Any) -> DoctorContext:
    return examination.build_context(settings.Settings(**groups), budget)


def parse(*texts: str) -> list[Document]:
    return [one for text in texts for one in documents.parse_yaml("given.yaml", textwrap.dedent(text))]


def examine(*texts: str, **groups: Any) -> list[Finding]:
    return list(engine.examine_documents(parse(*texts), [], build_context(**groups)).findings)


def examine_files(*paths: Path) -> engine.Report:
    return engine.examine_files(list(paths), build_context())


def problem_ids(found: list[Finding] | tuple[Finding, ...]) -> list[str]:
    """The ids of all findings that fail or warn."""
    return [one.id for one in found if one.severity in {FindingSeverity.FAIL, FindingSeverity.WARN}]


def find_one(found: list[Finding] | tuple[Finding, ...], name: str) -> Finding:
    (one,) = [one for one in found if one.id == name]
    return one
