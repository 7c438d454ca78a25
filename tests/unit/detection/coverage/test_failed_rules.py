"""A rule that Prometheus cannot evaluate protects nothing."""

import pytest

from daemon.detection.coverage.policy import rules
from daemon.monitoring.prometheus.rule_groups import read_groups
from daemon.settings import Settings


@pytest.mark.parametrize("state", [{}, {"health": "err"}, {"lastError": "many-to-many matching"}])
def test_only_an_evaluated_rule_has_a_query(state):
    rule = {"name": "CanaryErrors", "query": "errors > 1", "labels": {"severity": "critical"}, **state}

    loaded = rules.read_rules(read_groups({"data": {"groups": [{"rules": [rule]}]}}), Settings().rules)

    assert ([one.query for one in loaded.alerts], bool(loaded.errors)) == (
        [""] if state else ["errors > 1"],
        bool(state),
    )
