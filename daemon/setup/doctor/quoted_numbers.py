"""Reads numbers that a template has put in quotes, so that the other examinations see them."""

import dataclasses
import re
from collections.abc import Mapping, Sequence
from typing import Any

from daemon.setup.doctor.documents import Document, Path
from daemon.setup.doctor.examination import Finding, warn

_NUMBER = re.compile(r"-?[0-9]{1,15}(\.[0-9]{1,15})?")
_NUMERIC_FIELD = re.compile(r"weight|\w+Weights?|threshold|iterations|min|max|replicas|number|\w+Seconds|max_alerts")
_TEXT_MAP = re.compile(r"metadata|annotations|labels|matchLabels|selector|data|templateVariables|headers|match(_re)?")


def unquote(found: Sequence[Document]) -> tuple[list[Document], list[Finding]]:
    findings = []

    def convert(document: Document, value: Any, path: Path, field: str) -> Any:
        if isinstance(value, Mapping) and not _TEXT_MAP.fullmatch(field):
            return {key: convert(document, one, (*path, key), str(key)) for key, one in value.items()}
        if isinstance(value, list):
            return [convert(document, one, (*path, index), field) for index, one in enumerate(value)]
        if not (isinstance(value, str) and _NUMERIC_FIELD.fullmatch(field) and _NUMBER.fullmatch(value)):
            return value

        observed = f'{field} is the text "{value}"'
        findings.append(
            warn(
                id="files/quoted-number",
                where=document.locate(*path),
                observed=observed,
                expected="a number",
                fix="remove the quotes",
            )
        )
        return float(value) if "." in value else int(value)

    return [dataclasses.replace(one, data=convert(one, one.data, (), "")) for one in found], findings
