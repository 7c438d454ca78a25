"""The examples for Argo CD and Flux, with the chart as `helm template` renders it."""

import pytest
import yaml

from daemon.setup.protect import webhooks
from tests.chart.rendering import CHART, MINIMAL, of, render, the
from tests.support.cluster.api import ROOT
from tests.support.cluster.git_examples import read_example


def secret_volume(manifests):
    volumes = the(manifests, "Deployment")["spec"]["template"]["spec"]["volumes"]
    return next(one for one in volumes if one["name"] == "secrets")["projected"]


@pytest.mark.parametrize("tool", ["argo-cd", "flux"])
def test_the_example_has_each_secret_of_the_pods_and_the_webhook_of_the_service(tool):
    documents, path, values = read_example(tool)
    assert ROOT / path == CHART
    assert values["image"]["tag"] == yaml.safe_load((CHART / "Chart.yaml").read_text())["appVersion"]
    manifests = render(values)
    mounted = (one["secret"] for one in secret_volume(manifests)["sources"])
    assert {one["name"]: [item["key"] for item in one["items"]] for one in mounted} == {
        one["metadata"]["name"]: list(one["data"]) for one in of(documents, "Secret")
    }
    canary = the(documents, "Canary")
    assert canary["metadata"]["namespace"] in values["rbac"]["namespaces"]
    url = f"http://{the(manifests, 'Service', 'pullback')['metadata']['name']}.pullback"
    expected = webhooks.add([], "pullback.pullback", url, "shop", "PASSWORD", gates=False, with_pre_rollout=False)
    assert canary["spec"]["analysis"]["webhooks"] == expected


def test_without_secrets_the_pod_has_no_empty_list_that_the_api_server_drops():
    secrets = {"alertmanager": {"bearerTokens": []}, "flagger": {"webhookSecrets": []}}
    anonymous = {"web": {name: {"allow_anonymous": True} for name in secrets}}
    assert "sources" not in secret_volume(render({**MINIMAL, "secrets": secrets, "config": anonymous}))
