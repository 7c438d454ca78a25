"""Values of earlier releases, and the validation of settings."""

import shutil

import pytest
import yaml

from daemon import settings
from daemon.util import errors
from tests.chart.rendering import CHART, MINIMAL, refusal, render, the
from tests.support.cluster import released
from tests.support.cluster.api import ROOT


def configuration(manifests):
    return settings.parse(the(manifests, "ConfigMap", "pullback")["data"]["pullback.yaml"], "chart", {})


def test_reused_values_render_without_the_new_defaults(tmp_path):
    chart = shutil.copytree(CHART, tmp_path / "pullback")
    shutil.copy(released.DATA / f"values-{released.PREVIOUS}.yaml", chart / "values.yaml")
    enabled = {
        name: {"enabled": True} for name in ("networkPolicy", "prometheusRule", "alertmanagerConfig", "serviceMonitor")
    }
    # The manual of that release ends the use of the shared password with an empty list.
    manifests = render(MINIMAL | enabled | {"secrets": {"flagger": {"passwords": []}}}, chart=chart)
    loaded = configuration(manifests)
    assert loaded.lifecycle.shutdown_delay == 5
    assert [path.name for path in loaded.web.flagger.secret_files] == ["secret"]
    assert [one["port"] for one in the(manifests, "Service")["spec"]["ports"]] == [8080, 80]
    assert "<no value>" not in str(manifests)


def variable(name, value):
    return {"extraEnv": [{"name": name, "value": value}]}


@pytest.mark.parametrize(
    ("values", "named"),
    [
        ({"service": {"hookPort": 0}}, "hookPort"),
        ({"people": {"captain": {"aggregateToAdmin": True}}}, "captain"),
        ({"secrets": {"console": {"passwords": []}}}, "console"),
        ({"networkPolicy": {"egress": {"notices": {}}}}, "notices"),
        ({"networkPolicy": {"egress": {"prometheus": {}}}}, "prometheus"),
        ({"secrets": {"flagger": {"passwords": [{"secretName": "a", "key": "b"}]}}}, "secrets.flagger.passwords"),
        ({"secrets": {"flagger": {"bearerTokens": [{"secretName": "a", "key": "b"}]}}}, "secrets.flagger.bearerTokens"),
        ({"config": {"web": {"flagger": {"password_files": ["/mnt/a"]}}}}, "config.web.flagger.password_files"),
        ({"config": {"lifecycle": {"linger": "1m"}}}, "config.lifecycle.linger"),
        ({"config": {"rollback": {"fallback": "divert"}}}, "config.rollback.fallback"),
        (variable("PULLBACK_PULL__EVERY", "7s"), "PULLBACK_PULL__EVERY"),
        (variable("PULLBACK_ROLLBACK__MAILBOX", "7"), "PULLBACK_ROLLBACK__MAILBOX"),
        (variable("PULLBACK_ROLLBACK__FALLBACK", "divert"), "PULLBACK_ROLLBACK__FALLBACK"),
        (variable("PULLBACK_RECORDS", '{"keep": 5}'), "PULLBACK_RECORDS"),
        (variable("PULLBACK_RETENTION", '{"keep": 5}'), "PULLBACK_RETENTION.keep"),
    ],
)
def test_helm_refuses_a_name_of_the_first_version(values, named):
    assert named in refusal(MINIMAL | values)


def test_helm_accepts_the_variables_that_the_daemon_accepts():
    variables = {
        "PULLBACK_LOG__LEVEL": "DEBUG", "PULLBACK_DETECTION__MODE": "off", "PULLBACK_RETENTION": '{"max_age": "7d"}',
        "PULLBACK_NOTICES__CHANNELS__TEAM__CHANNEL": "C1", "PULLBACK_LOG__FORMAT": "$(FORMAT)", "HTTPS_PROXY": "{",
        "PULLBACK_KUBERNETES__NAMESPACES": '["shop"]', "PULLBACK_PORT": "80",
    }  # fmt: skip
    given = [{"name": name, "value": value} for name, value in variables.items()]
    given.append({"name": "PULLBACK_ROLLBACK__FALLBACK", "valueFrom": {"configMapKeyRef": {"name": "a", "key": "b"}}})
    (container,) = the(render(MINIMAL | {"extraEnv": given}), "Deployment")["spec"]["template"]["spec"]["containers"]
    assert container["env"][1:] == given


@pytest.mark.parametrize(("config", "shares"), [({}, True), ({"kubernetes": {"share_settings": False}}, False)])
def test_the_chart_shares_the_settings_unless_told_otherwise(config, shares):
    assert configuration(render(MINIMAL | {"config": config})).kubernetes.share_settings is shares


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
    "path", [ROOT / "config/pullback.yaml", released.DATA / f"settings-{released.PREVIOUS}.yaml"], ids=["new", "old"]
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
