"""Checks of kind alerts, with responses of Alertmanager's API v2."""

from collections.abc import Mapping
from typing import Any

import aiohttp
import pytest
from aiohttp import web

from daemon.model.canary import CanaryRef
from daemon.monitoring.alertmanager.alerts import AlertmanagerAlerts
from daemon.sandbox.programs.processes import free_port
from daemon.util import errors
from tests.support.servers.check_setup import CANARY, run, run_failing, run_passing, serving


def firing_alert(name: str, **labels: str) -> dict[str, Any]:
    return {
        "annotations": {}, "startsAt": "2026-05-01T12:00:00Z", "endsAt": "2026-05-01T13:00:00Z",
        "updatedAt": "2026-05-01T12:00:00Z", "fingerprint": f"{abs(hash((name, *labels.items()))):016x}"[:16],
        "generatorURL": "", "receivers": [{"name": "pullback"}],
        "status": {"state": "active", "silencedBy": [], "inhibitedBy": []}, "labels": {"alertname": name, **labels},
    }  # fmt: skip


def correlate(labels: Mapping[str, str]) -> CanaryRef | None:
    return CanaryRef(labels.get("namespace", ""), labels["canary"]) if "canary" in labels else None


async def evaluate(run_check: Any, entry: dict[str, Any], *alerts: Any) -> Any:
    async def respond(_: web.Request) -> web.Response:
        return web.json_response(list(alerts))

    async with serving(respond) as url:
        return await evaluate_at(run_check, entry, url)


async def evaluate_at(run_check: Any, entry: dict[str, Any], url: str) -> Any:
    async with aiohttp.ClientSession() as session:
        firing = AlertmanagerAlerts(
            session, urls=[url], receiver="", is_selected=lambda _: True,
            bearer_token_file=None, username="", password_file=None, timeout=5.0,ca_file=None, headers={},
        )  # fmt: skip
        return await run_check({"kind": "alerts", **entry}, firing=firing, correlate=correlate)


CANARY_LABELS = {"namespace": "shop", "canary": "podinfo"}


async def test_by_default_only_alerts_of_the_canary_count() -> None:
    others = firing_alert("Other", namespace="shop", canary="other"), firing_alert("Disk", instance="node-1")
    assert await evaluate(run_passing, {}, *others) == "no matching alert fires"
    assert await evaluate(run_failing, {}, *others, firing_alert("HighErrorRate", **CANARY_LABELS)) == (
        "expected no alert to fire, got HighErrorRate"
    )
    assert CANARY.ref == CanaryRef("shop", "podinfo")


async def test_with_matchers_only_matching_alerts_count() -> None:
    entry = {"match": ['namespace="$namespace"', 'severity=~"crit.*"']}
    await evaluate(
        run_passing,
        entry,
        firing_alert("A", **CANARY_LABELS, severity="warning"),
        firing_alert("B", namespace="x", severity="critical"),
    )
    assert "got Frozen" in await evaluate(
        run_failing, entry, firing_alert("Frozen", namespace="shop", severity="critical")
    )
    await evaluate(run_passing, {"match": ['alertname=~"a$$"']}, firing_alert("ab"))


async def test_the_detail_names_some_alerts() -> None:
    many = [firing_alert(name, **CANARY_LABELS, pod=str(pod)) for name in "EDCBA" for pod in range(2)]
    assert await evaluate(run_failing, {}, *many) == "expected no alert to fire, got A, B, C and 2 more"
    long_alert = firing_alert("x" * 500 + "\nline", **CANARY_LABELS)
    assert "\n" not in await evaluate(run_failing, {}, long_alert)


async def test_all_of_many_alerts_are_evaluated() -> None:
    others = [firing_alert("Other", n=str(number)) for number in range(5_003)]
    assert await evaluate(run_passing, {}, *others) == "no matching alert fires"
    assert "HighErrorRate" in await evaluate(run_failing, {}, *others, firing_alert("HighErrorRate", **CANARY_LABELS))


async def test_an_unavailable_alertmanager_is_no_result() -> None:
    with pytest.raises(errors.Unavailable):
        await evaluate_at(run, {}, f"http://127.0.0.1:{free_port()}")
