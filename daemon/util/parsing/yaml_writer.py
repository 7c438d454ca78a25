"""Writes YAML in which text stays text for every reader.

PyYAML quotes only what it would itself read as another type. kubectl, Helm and YAML 1.2 also read ``y``, ``1234e56``,
``0812345`` and ``0o17`` as Booleans and numbers.
"""

import re
from collections.abc import Iterable
from typing import Any, override

import yaml


class Dumper(yaml.SafeDumper):
    """A YAML dumper that quotes each text which some reader would take for another type."""


_NUMBER = r"[-+]?(?:0[xXoObB][0-9a-fA-F_]+|[._]*[0-9][0-9_]*(?:\.[0-9_]*)?(?:[eE][-+]?[0-9_]+)?)\Z"
_DATE = r"\d{4}-\d\d?-\d\d?(?:[Tt ]+\d\d?:\d\d?:\d\d?\S*)?\Z"
for _type, _pattern, _first in (
    ("bool", r"[yYnN]\Z", "yYnN"),
    ("float", _NUMBER, "-+.0123456789"),
    ("timestamp", _DATE, "0123456789"),
):
    Dumper.add_implicit_resolver(f"tag:yaml.org,2002:{_type}", re.compile(_pattern), list(_first))
Dumper.add_representer(frozendict, Dumper.represent_dict)


class _BlockDumper(Dumper):
    @override
    def represent_scalar(self, tag: str, value: Any, style: str | None = None) -> yaml.ScalarNode:
        return super().represent_scalar(tag, value, "|" if "\n" in value else style)


def dump_with_blocks(document: object) -> str:
    """Writes YAML in which a text of several lines is a block, so that it keeps its lines."""
    return str(yaml.dump(document, Dumper=_BlockDumper, sort_keys=False, width=1000))


def dump(document: object, **options: Any) -> str:
    return dump_all([document], **options)


def dump_all(documents: Iterable[object], **options: Any) -> str:
    return str(yaml.dump_all(documents, Dumper=Dumper, **options))
