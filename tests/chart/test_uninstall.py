"""The Job that Helm runs before it deletes Pullback."""

from daemon.cli.parser import build_parser
from tests.chart.rendering import MINIMAL, render, the


def read_container(manifests):
    (container,) = the(manifests, "Job")["spec"]["template"]["spec"]["containers"]
    return container


def test_the_job_leaves_the_namespaces_of_the_daemon():
    manifests = render(MINIMAL | {"config": {"lease": {"name": "leader", "namespace": "locks"}}})
    container = read_container(manifests)
    assert build_parser().parse_args(container["args"]).uninstall
    assert [variable["value"] for variable in container["env"]] == ['["shop","checkout"]', "leader", "locks"]
    assert the(manifests, "Job")["metadata"]["annotations"]["helm.sh/hook"] == "pre-delete"


def test_the_service_of_the_daemon_does_not_select_the_job():
    manifests = render(MINIMAL)
    labels = the(manifests, "Job")["spec"]["template"]["metadata"]["labels"]
    assert not the(manifests, "Service")["spec"]["selector"].items() <= labels.items()


def test_the_job_does_nothing_if_kubectl_applies_the_output_of_helm_template():
    assert read_container(render(MINIMAL))["command"] == ["true"]
