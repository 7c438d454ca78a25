"""`pullback check-config` accepts the files of values that Helm accepts."""

import json

import pytest

from daemon.cli import chart_values
from daemon.cli.main import main
from tests.chart.rendering import CHART

ACCEPTED = {
    "only resources": "resources:\n  limits: {memory: 1Gi}\n",
    "only a monitor": "serviceMonitor:\n  enabled: true\n",
    "the last line is a separator": "---\nrbac:\n  namespaces: [shop]\n---\n",
    "two documents": "config: {lease: {duration: 1s}}\n---\nconfig: {lease: {duration: 20s}}\n",
    "a tab": "replicas:\t2\n",
    "an anchor twice": "podLabels: &a {a: b}\npodAnnotations: &a {a: c}\nnodeSelector: *a\n",
    "a tag and a date": "podLabels: {team: !team shop, since: 2024-13-45}\n",
    "null removes a default": "config: {lifecycle: {shutdown_delay: null}}\n",
    "only null": "config:\n",
    "the defaults": (CHART / "values.yaml").read_text("utf-8"),
}


def check(tmp_path, text, encoding="utf-8"):
    (tmp_path / "values.yaml").write_text(text, encoding)
    return main(["check-config", str(tmp_path / "values.yaml")])


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
@pytest.mark.parametrize("case", ACCEPTED)
def test_it_accepts(tmp_path, case, encoding):
    assert check(tmp_path, ACCEPTED[case], encoding) == 0


def test_a_repeated_key_gets_a_warning(tmp_path, capsys):
    assert check(tmp_path, "replicas: 1\nreplicas: 2\n") == 0
    assert "values.yaml:2: duplicate key 'replicas'" in capsys.readouterr().err


@pytest.mark.parametrize("text", ["replicas: 2\nreplica: 3\n", "replicas: 2\n---\nconfig: {lease: {duration: 1s}}"])
def test_it_refuses_what_helm_or_the_daemon_would_refuse(tmp_path, text):
    assert check(tmp_path, text) == 2


def test_it_knows_each_key_of_the_chart():
    assert json.loads((CHART / "values.schema.json").read_text("utf-8"))["properties"].keys() == chart_values.CHART_KEYS
