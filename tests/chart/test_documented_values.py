"""The chart accepts the values in the guides, and the daemon accepts the resulting configuration."""

from typing import Any

import pytest
import yaml

from daemon.release.gates import checks
from daemon.settings import Settings
from tests.chart.rendering import MINIMAL, render
from tests.support.builders import release_process
from tests.support.docs.documents import documents

CHART_VALUES = {"config", "people", "prometheusRule", "rbac", "secrets"}
EXAMPLES = [
    (f"{page} {place}", found)
    for page in documents()
    for place, block in enumerate(page.blocks, 1) if block.language == "yaml"
    for found in yaml.safe_load_all(block.text)
    if isinstance(found, dict) and "kind" not in found and CHART_VALUES & found.keys()
]  # fmt: skip


def test_examples_are_found() -> None:
    assert len(EXAMPLES) > 10


@pytest.mark.parametrize("values", [values for _, values in EXAMPLES], ids=[name for name, _ in EXAMPLES])
def test_a_documented_example_is_accepted(values: dict[str, Any]) -> None:
    assert render({**MINIMAL, **values})
    settings = Settings(**values.get("config", {}))
    checks.validate(settings.gates.checks)


def test_the_chart_accepts_the_release_process() -> None:
    assert render({**MINIMAL, **release_process.VALUES})
