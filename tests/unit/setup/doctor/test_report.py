"""The report about the example manifests."""

import re
from pathlib import Path

from daemon.settings import Settings
from daemon.setup.doctor import documents, engine, examination

EXAMPLES = sorted((Path(__file__).parents[3] / "data/doctor").glob("*.yaml"))


def examine(edit):
    found = [one for path in EXAMPLES for one in documents.parse_yaml(path.name, edit(path.read_text()))]
    return engine.examine_documents(found, [], examination.build_context(Settings()))


def test_quoted_numbers_hide_no_finding():
    quoted = examine(lambda text: re.sub(r"(?m)(: |- )([0-9.]+)( +#.*)?$", r'\1"\2"', text))
    plain = set(examine(str).findings)
    assert plain <= set(quoted.findings)
    assert {one.id for one in set(quoted.findings) - plain} == {"files/quoted-number"}


def test_the_text_fits_120_columns():
    assert max(map(len, engine.format_report(examine(str), "table").splitlines())) <= 120
