"""Values of earlier releases, and the validation of settings."""

import shutil

import pytest
import yaml

from daemon import errors, settings
from tests.chart.rendering import CHART, MINIMAL, of, refusal, render, texts, the
from tests.support.cluster import released
from tests.support.cluster.api import ROOT


def configuration(manifests):
    return settings.parse(the(manifests, "ConfigMap", "pullback")["data"]["pullback.yaml"], "chart", {})


@pytest.mark.parametrize("commit", released.COMMITS)
def test_reused_values_render_without_the_new_defaults(commit, tmp_path):
    chart = shutil.copytree(CHART, tmp_path / "pullback")
    shutil.copy(released.DATA / f"values-{commit}.yaml", chart / "values.yaml")
    enabled = {
        name: {"enabled": True} for name in ("networkPolicy", "prometheusRule", "alertmanagerConfig", "serviceMonitor")
    }
    manifests = render(MINIMAL | enabled, chart=chart)
    loaded = configuration(manifests)
    assert loaded.lifecycle.shutdown_delay == 5
    files = (*loaded.web.flagger.password_files, *loaded.web.flagger.secret_files)
    assert [path.name for path in files] == ["password" if commit == "66a7de6" else "secret"]
    assert [one["port"] for one in the(manifests, "Service")["spec"]["ports"]] == [8080, 80]
    assert bool(of(manifests, "ClusterRole", "pullback-captain")) == (commit == "66a7de6")
    assert "<no value>" not in str(manifests)


def test_old_names_replace_the_defaults_of_the_new_ones():
    values = MINIMAL | {
        "service": {"hookPort": 0},
        "secrets": {"console": {"passwords": [{"secretName": "page", "key": "password"}]}},
        "config": {"lifecycle": {"linger": "1m10s"}, "rollback": {"second_brake": "divert"}, "pull": {"every": 7}},
    }
    manifests = render(values)
    loaded = configuration(manifests)
    assert (loaded.lifecycle.shutdown_delay, loaded.rollback.fallback, loaded.alert_polling.interval) == (
        70,
        "redirect",
        7,
    )
    assert loaded.web.dashboard.password_files
    assert len(the(manifests, "Service")["spec"]["ports"]) == 1
    assert "service.hookPort is deprecated; use service.webhookPort" in texts(values)["NOTES.txt"]


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("rollback: {dryrun: true}", "config.rollback.dryrun: no such setting"),
        ("rolback: {dry_run: true}", "config.rolback: no such setting"),
        ("rollback: {dry_run: maybe}", "expected true or false"),
        ("detection: {mode: enforce}", "expected one of report, act, off"),
        ("web: {response_timeout: 1m}", "expected at most 9"),
        ("web: {connections: 10.5}", "expected a whole number"),
        ("policy: {stages: [{weight: 5, soak: 10 minutes}]}", "config.policy.stages[0].soak: expected a duration"),
        ("alert_polling: {alertmanager_urls: 'http://a'}", "expected a list"),
    ],
)
def test_helm_refuses_what_the_daemon_refuses(text, message):
    with pytest.raises(errors.ConfigurationError):
        settings.parse(text, "test", {})
    assert message in refusal(MINIMAL | {"config": yaml.safe_load(text)})


def test_helm_refuses_an_unknown_option_of_a_channel():
    channels = {"team": {"kind": "slack", "chanel": "C1"}}
    assert "team.chanel: no such setting" in refusal(MINIMAL | {"config": {"notices": {"channels": channels}}})


@pytest.mark.parametrize(
    "path", [ROOT / "config/pullback.yaml", released.DATA / "settings-66a7de6.yaml"], ids=["new", "old"]
)
def test_helm_accepts_every_setting_and_an_empty_group(path):
    config = yaml.safe_load(path.read_text().replace("/etc/pullback/secrets", "/mnt")) | {"rollback": None}
    config["log"]["level"] = "INFO"
    assert configuration(render({"rbac": {"clusterWide": True}, "config": config})).log.level == "info"


def test_a_member_of_the_mesh_reaches_istiod_and_the_tunnel():
    manifests = render(MINIMAL | {"podLabels": {"sidecar.istio.io/inject": "true"}})
    spec = the(manifests, "NetworkPolicy", "pullback-istio")["spec"]
    assert {one["port"] for one in spec["egress"][0]["ports"]} == {15012, 15008}
    assert 15008 in {one["port"] for rule in spec["ingress"] for one in rule["ports"]}
