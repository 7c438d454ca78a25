"""A check before the first request fails, such as a migration, and no controller counts the failure."""

import datetime
import json

import pytest

from daemon.oncall.notices.policy import revision_notices
from tests.support.cluster.canary_setup import ROUTES
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.cluster.discovered_canary import NAME
from tests.support.cluster.stage_driver_setup import configured, create_staged_canary
from tests.support.cluster.staged_release_setup import check_servers


@pytest.mark.parametrize(
    ("gate", "stage_driver"), [("confirm_rollout", "true"), ("confirm_rollout", None), ("pre_rollout", "true")]
)
async def test_status_and_a_notice_name_the_failed_check(
    cluster, setup, tmp_path, pullback, monkeypatch, gate, stage_driver
):
    async def is_notified():
        async with setup.http.get(f"/api/v1/namespaces/{setup.namespace}/events") as response:
            return f"has waited at {gate.replace('_', '-')}" in await response.text()

    monkeypatch.setattr(revision_notices, "_FAILED_CHECK_DELAY", datetime.timedelta())
    await create_staged_canary(setup)
    await setup.merge(ROUTES, NAME, {"metadata": {"annotations": {"pullback.dev/stage-driver": stage_driver}}})
    async with check_servers() as stub:
        stub.smoke_status, groups = 500, configured(stub)
        groups["gates"]["profiles"]["default"] = {"pre_rollout": ["load"], gate: ["smoke"]}
        async with running(cluster, tmp_path, **groups):
            await eventually(is_notified)
    (tmp_path / "pullback.yaml").write_text(json.dumps(groups))

    _, out, _ = await pullback("status", NAME, "-n", setup.namespace, "--config", str(tmp_path / "pullback.yaml"))

    assert "Correct the cause" in out
    assert "500" in out
    assert ": running" not in out
