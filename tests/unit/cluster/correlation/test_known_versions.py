"""The version of a canary: from a pod label, or from the image tag."""

import dataclasses

import pytest

from daemon.cluster.correlation import versions
from daemon.model.alert import LabelNames
from daemon.oncall.accounts.rollbacks import CanaryFacts
from daemon.oncall.notices.policy import rollback_summary
from daemon.release.gates.checks import templates
from daemon.util import errors
from tests.support.builders import samples
from tests.support.servers.check_setup import TARGET

DIGEST = f"sha256:{'0' * 64}"


@pytest.mark.parametrize(
    ("labels", "images", "version"),
    [
        ({"version": "v4.0.0-ga"}, ("shop/server:4.0.0",), "v4.0.0-ga"),
        ({"app.kubernetes.io/version": "4.0"}, ("shop/server:4.0.0",), "4.0"),
        ({"app": "shop"}, ("localhost:5000/shop/server:v4",), "v4"),
        ({}, (f"shop/server:v4@{DIGEST}",), "v4"),
        ({}, ("shop/server:latest", "shop/sidecar:v1"), "v1"),
        ({}, (f"shop/server@{DIGEST}", "shop/sidecar"), ""),
    ],
)
def test_the_version_is_label_or_image_tag(labels: dict[str, str], images: tuple[str, ...], version: str) -> None:
    assert versions.display_version(samples.workload(labels=labels, images=images), LabelNames()) == version


def test_checks_can_use_the_version() -> None:
    subject = dataclasses.replace(TARGET, version="v4.0.0-ga")
    assert templates.fill("https://shop/$version", subject) == "https://shop/v4.0.0-ga"
    assert templates.fill_query('up{version=~"$version"}', subject) == r'up{version=~"v4\\.0\\.0-ga"}'
    assert templates.fill_document({"version": "$version"}, subject) == {"version": "v4.0.0-ga"}


def test_an_unknown_version_is_an_error() -> None:
    """`version=""` selects the pods of every version without this label."""
    assert templates.fill("$name", TARGET) == "podinfo"
    with pytest.raises(errors.Rejected, match="is not known"):
        templates.fill_query('up{version="$version"}', TARGET)
    with pytest.raises(errors.Rejected, match="is not known"):
        templates.fill_document(["${version}"], TARGET)
    with pytest.raises(ValueError, match="is not known"):
        templates.fill_known(["$version"], templates.read_variables(TARGET))


def test_a_notice_contains_version_and_revision() -> None:
    def describe(version: str) -> tuple[str, str]:
        record = dataclasses.replace(samples.record(), version=version)
        summary = rollback_summary.build_summary(record, None, (), "", rollback_summary.SummaryOptions(), CanaryFacts())
        return summary.title, next(fact.value for fact in summary.facts if fact.name == "Release")

    title, release = describe("v4.0.0-ga")
    assert "v4.0.0-ga" in title
    assert release == "version v4.0.0-ga (revision rev2)"
    assert describe("")[1] == "revision rev2"
