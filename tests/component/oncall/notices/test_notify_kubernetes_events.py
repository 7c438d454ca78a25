"""Kubernetes Events about canaries and rollbacks."""

from collections.abc import AsyncIterator
from typing import Any

import aiohttp
import pytest

from daemon.model.account import Account
from daemon.model.notice import NoticeAction, NoticeSummary, RollbackState
from daemon.oncall.notices import notifiers
from daemon.oncall.notices.protocols import Notifier
from daemon.util import errors
from tests.support.cluster.api import Cluster
from tests.support.servers import notifier_setup
from tests.support.servers.notifier_setup import build_notice


@pytest.fixture
async def channel(cluster: Cluster) -> AsyncIterator[Notifier]:
    async with notifier_setup.notifier_dependencies(cluster.kubeconfig) as dependencies:
        yield notifiers.build({"events": {"kind": "kubernetes-events"}}, dependencies)["events"]


def summary_in(namespace: str, **changes: Any) -> NoticeSummary:
    dedup_key = f"pullback/{namespace}/podinfo-abc/7f0e3a52-0000-4000-8000-000000000001"
    return notifier_setup.build_summary(**{"namespace": namespace, "dedup_key": dedup_key, **changes})


async def events(http: aiohttp.ClientSession, namespace: str) -> list[dict[str, Any]]:
    async with http.get(f"/api/v1/namespaces/{namespace}/events") as response:
        assert response.status == 200
        items: list[dict[str, Any]] = (await response.json())["items"]
    return sorted(items, key=lambda one: str(one["involvedObject"]["kind"]))


async def test_the_canary_and_the_rollback_get_one_event_each(
    channel: Notifier, http: aiohttp.ClientSession, namespace: str
) -> None:
    notice = build_notice(NoticeAction.EVENT, "drift-corrected", summary_in(namespace), text="raised again 2 times")
    reference = await channel.deliver(notice, "before", uncertain=False)

    canary, rollback = await events(http, namespace)
    assert canary["involvedObject"] == {
        "apiVersion": "flagger.app/v1beta1", "kind": "Canary", "namespace": namespace, "name": "podinfo",
        "uid": notifier_setup.SUMMARY.canary_uid,
    }  # fmt: skip
    assert rollback["involvedObject"] == {
        "apiVersion": "pullback.dev/v1alpha1", "kind": "Rollback", "namespace": namespace, "name": "podinfo-abc",
        "uid": notifier_setup.SUMMARY.record_uid,
    }  # fmt: skip
    assert rollback["metadata"]["name"] == reference
    for event in (canary, rollback):
        fields = (event["reason"], event["message"], event["type"])
        assert fields == ("DriftCorrected", "raised again 2 times", "Normal")
        assert event["firstTimestamp"] == event["lastTimestamp"] == "2026-05-01T12:00:01Z"
        assert (event["count"], event["source"], event["reportingComponent"]) == (
            1, {"component": "pullback"}, "pullback",
        )  # fmt: skip


@pytest.mark.parametrize(
    ("reference", "state", "expected"),
    [
        ("", RollbackState.IN_PROGRESS, "Warning"),
        ("x", RollbackState.ACTION_REQUIRED, "Warning"),
        ("x", RollbackState.AT_ZERO, "Normal"),
        ("x", RollbackState.COMPLETED, "Normal"),
    ],
)
async def test_the_first_event_and_required_actions_are_warnings(
    reference: str, state: RollbackState, expected: str,
    channel: Notifier, http: aiohttp.ClientSession, namespace: str,
) -> None:  # fmt: skip
    await channel.deliver(
        build_notice(NoticeAction.EVENT, summary=summary_in(namespace, state=state)), reference, uncertain=False
    )

    assert {one["type"] for one in await events(http, namespace)} == {expected}


async def test_a_repetition_creates_no_second_event(
    channel: Notifier, http: aiohttp.ClientSession, namespace: str
) -> None:
    for _ in range(2):
        await channel.deliver(build_notice(NoticeAction.EVENT, summary=summary_in(namespace)), "", uncertain=True)
    assert len(await events(http, namespace)) == 2

    other_rollback = summary_in(
        namespace, record="podinfo-def", record_uid="2", dedup_key=f"pullback/{namespace}/podinfo-def/2"
    )
    await channel.deliver(build_notice(NoticeAction.EVENT, summary=other_rollback), "", uncertain=False)
    assert len(await events(http, namespace)) == 4


async def test_a_deleted_canary_gets_no_event(channel: Notifier, http: aiohttp.ClientSession, namespace: str) -> None:
    await channel.deliver(
        build_notice(NoticeAction.EVENT, summary=summary_in(namespace, canary_uid="")), "", uncertain=False
    )

    assert [one["involvedObject"]["kind"] for one in await events(http, namespace)] == ["Rollback"]


async def test_a_notice_without_a_rollback_is_an_event_of_the_canary(
    channel: Notifier, http: aiohttp.ClientSession, namespace: str
) -> None:
    """An example is a notice about a closed gate, which belongs to a revision."""
    notice = build_notice(NoticeAction.EVENT, summary=summary_in(namespace, record_uid=""))
    reference = await channel.deliver(notice, "", uncertain=False)

    (event,) = await events(http, namespace)
    assert (event["involvedObject"]["kind"], event["metadata"]["name"]) == ("Canary", reference)


@pytest.mark.parametrize("name", ["a" * 253, "a" * 235 + "." + "b" * 17, "a" * 236])
async def test_the_longest_names_result_in_valid_events(
    name: str, channel: Notifier, http: aiohttp.ClientSession, namespace: str
) -> None:
    await channel.deliver(
        build_notice(NoticeAction.EVENT, summary=summary_in(namespace, record=name, canary=name)), "", uncertain=False
    )

    created = await events(http, namespace)
    assert len(created) == 2
    assert all(len(one["metadata"]["name"]) <= 253 for one in created)


async def test_a_message_has_at_most_1024_bytes(channel: Notifier, http: aiohttp.ClientSession, namespace: str) -> None:
    await channel.deliver(
        build_notice(NoticeAction.EVENT, summary=summary_in(namespace), text="ü😀" * 900), "", uncertain=False
    )

    assert {len(one["message"].encode()) for one in await events(http, namespace)} <= set(range(1018, 1025))


async def test_a_deleted_namespace_is_a_permanent_error(channel: Notifier) -> None:
    with pytest.raises(errors.Rejected):
        await channel.deliver(build_notice(NoticeAction.EVENT, summary=summary_in("nowhere")), "", uncertain=False)


@pytest.mark.parametrize(("has_caveat", "kind"), [(False, "Normal"), (True, "Warning")])
async def test_a_healthy_promotion_is_no_warning(channel, http, namespace, has_caveat, kind):
    account = Account("was promoted", "", "", is_warning=has_caveat)
    summary = summary_in(namespace, state=RollbackState.COMPLETED, record_uid="", account=account)
    await channel.deliver(build_notice(NoticeAction.EVENT, "promoted-1", summary), "", uncertain=False)
    assert [(event["type"], event["reason"]) for event in await events(http, namespace)] == [(kind, "Promoted")]
