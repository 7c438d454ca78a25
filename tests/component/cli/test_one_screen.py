"""The output for a person on call fits a terminal, also with long names and texts."""

import pytest

from tests.support.builders import objects as builders
from tests.support.cluster.canary_setup import DEPLOYMENTS
from tests.support.cluster.daemon_runner import running
from tests.support.cluster.rollback_steps import accept_failure

NAME = "payment-authorization-gateway-eu-west"
OLD, NEW = "2026.12.20-4f1c9aa7be01", "2026.12.27-9b07d3e1c5f2"


def deployment(namespace, name, version, password, timeout):
    document = builders.deployment(namespace, name, version=version)
    document["spec"]["template"]["spec"]["containers"][0] |= {
        "image": f"europe-west1-docker.pkg.dev/shop-production/services/gateway:{version}",
        "env": [{"name": "DB_PASSWORD", "value": password}],
        "args": ["--api-token", password, "--verbose", "--timeout", timeout],
    }
    return document


@pytest.mark.parametrize("columns", [80, 120])
async def test_a_rollback_fits_one_screen(cluster, setup, tmp_path, pullback, monkeypatch, columns):
    monkeypatch.setenv("COLUMNS", str(columns))
    namespace = setup.namespace
    await setup.add_canary(NAME, weight=20)
    await setup.merge(DEPLOYMENTS, NAME, deployment(namespace, NAME, NEW, "hunter-new", "1s"))
    await setup.create(DEPLOYMENTS, deployment(namespace, f"{NAME}-primary", OLD, "hunter-old", "30s"))
    reason = "Customers in three regions report that card payments time out. " * 12
    async with running(cluster, tmp_path, kubernetes={"namespaces": [namespace]}):
        await pullback("rollback", NAME, "-n", namespace, "--reason", reason)
        await accept_failure(setup, NAME)
        record = await setup.record("Completed")
    assert record["status"]["message"].endswith(
        "stopped the release, and the canary is at 0% in all watched namespaces"
    )

    commands = ("status", NAME), ("status",), ("status", "--all"), ("history",), ("status", NAME, "-o", "wide")
    summary, *tables, wide = [(await pullback(*one, "-n", namespace))[1] for one in commands]

    lines = "".join((summary, *tables)).splitlines()
    assert [one for one in lines if len(one) > columns and "pullback " not in one and "kubectl " not in one] == []
    assert len(summary.splitlines()) < 24
    for expected in (
        f"users 100% stable ({OLD})",
        "card payments time out",
        f"changed image gateway:{OLD} -> gateway:{NEW} variable DB_PASSWORD: [redacted]",
        "argument --timeout 30s -> --timeout 1s",
        "next Deploy a corrected version",
        "notifies nobody",
    ):
        assert expected in " ".join(summary.split())
    assert "hunter" not in summary + wide
    assert ("confirm-promotion" in summary, "confirm-promotion" in wide) == (False, True)
