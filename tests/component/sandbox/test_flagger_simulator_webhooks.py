"""The webhook calls of the Flagger simulator: their requests, and the interpretation of responses."""

import base64
import itertools
import json
from collections.abc import AsyncIterator
from datetime import UTC, datetime
from typing import Any

import pytest
from aiohttp import web

from daemon.sandbox.flagger import Timeline
from daemon.sandbox.flagger.canary import Canary, parse_duration, revision_hash
from daemon.sandbox.flagger.webhooks import WebhookClient, WebhookFailedError, encode_body, event_payload, payload
from tests.support.cluster.api import Cluster
from tests.support.cluster.flagger_recordings import RECORDINGS, Recording, canary_body
from tests.support.cluster.flagger_setup import Stub, hook_server, run_simulator

RECORDED = [line.split("\t") for line in (RECORDINGS / "payloads.tsv").read_text().splitlines()]
STAMP = datetime.fromtimestamp(1795414765.819, UTC)


@pytest.fixture
async def stub() -> AsyncIterator[Stub]:
    async with hook_server() as server:
        yield server


@pytest.fixture
async def hooks() -> AsyncIterator[WebhookClient]:
    calls = WebhookClient(Timeline(), second=1.0, now=lambda: STAMP, leave_open=False)
    yield calls
    await calls.close()


def build_canary(phase: str = "Progressing") -> Canary:
    status = {"phase": phase, "trackedConfigs": {}, "lastAppliedSpec": "7b8cb8dc5d"}
    return Canary({**canary_body("test", "http://hooks", {}), "status": status})


def build_webhook(url: str, **options: Any) -> dict[str, Any]:
    return {"name": "hook", "type": "rollback", "url": url, **options}


@pytest.mark.parametrize(("kind", "recorded"), RECORDED)
def test_a_payload_has_the_recorded_bytes(kind: str, recorded: str) -> None:
    fields = json.loads(recorded)
    canary = build_canary(fields["phase"])
    if kind == "event":
        metadata = fields["metadata"]
        body = event_payload(canary, {}, metadata["eventMessage"], metadata["eventType"], STAMP)
    else:
        body = payload(canary, fields["phase"], {"who": "lab"})
    assert encode_body(body).decode() == recorded.replace("CHECKSUM", canary.checksum)


def test_metadata_of_the_webhook_does_not_replace_the_metadata_of_an_event() -> None:
    body = event_payload(build_canary(), {"metadata": {"eventType": "mine", "who": "lab"}}, "text", "Normal", STAMP)
    assert list(body["metadata"]) == ["eventMessage", "eventType", "timestamp", "who"]
    assert body["metadata"]["eventType"] == "Normal"


def test_a_revision_hash_has_the_format_of_flagger() -> None:
    hashes = {revision_hash({"image": f"podinfo:{tag}"}) for tag in range(200)}
    assert len(hashes) == 200
    assert all(set(one) <= set("456789bcdf") and len(one) <= 10 for one in hashes)
    assert revision_hash({"a": 1, "b": 2}) == revision_hash({"b": 2, "a": 1})


@pytest.mark.parametrize(
    ("text", "expected"),
    [("10s", 10), ("1m30s", 90), ("1.5h", 5400), ("500ms", 0.5), ("10", None), ("", None)],
)
def test_durations_have_the_format_of_go(text: str, expected: float | None) -> None:
    assert parse_duration(text) == expected


@pytest.mark.parametrize(("interval", "expected"), [({}, 60), ("1s", 10), ("soon", 60), ("2m", 120)])
def test_the_analysis_interval_has_a_default_and_a_minimum(interval: Any, expected: float) -> None:
    analysis = {"interval": interval} if isinstance(interval, str) else interval
    assert Canary({"spec": {"analysis": analysis}}).analysis_interval == expected


async def test_a_request_has_the_headers_of_go(hooks: WebhookClient, stub: Stub) -> None:
    stub.answers["rollback"] = 200
    await hooks.call(build_canary(), build_webhook(f"{stub.url}/podinfo/rollback"), "Progressing")
    [(_, _, headers)] = stub.received
    assert headers.pop("Host") == stub.url.removeprefix("http://")
    assert int(headers.pop("Content-Length")) > 0
    assert headers == {
        "User-Agent": "Go-http-client/1.1",
        "Content-Type": "application/json",
        "Accept-Encoding": "gzip",
    }


async def test_user_information_in_the_url_becomes_basic_authentication(hooks: WebhookClient, stub: Stub) -> None:
    stub.answers["rollback"] = 200
    url = stub.url.replace("http://", "http://flagger:s3cret@")
    await hooks.call(build_canary(), build_webhook(f"{url}/rollback"), "Progressing")
    expected = base64.b64encode(b"flagger:s3cret").decode()
    assert stub.received[0][2]["Authorization"] == f"Basic {expected}"


@pytest.mark.parametrize("status", [200, 201, 202])
async def test_statuses_up_to_202_are_accepted(hooks: WebhookClient, stub: Stub, status: int) -> None:
    stub.answers["rollback"] = status
    await hooks.call(build_canary(), build_webhook(f"{stub.url}/rollback"), "Progressing")


@pytest.mark.parametrize("status", [203, 204, 206, 404, 429, 500, 501, 503])
async def test_other_statuses_are_errors(hooks: WebhookClient, stub: Stub, status: int) -> None:
    stub.answers["rollback"] = status
    with pytest.raises(WebhookFailedError):
        await hooks.call(build_canary(), build_webhook(f"{stub.url}/rollback"), "Progressing")
    assert len(stub.received) == 1


async def test_a_missing_response_is_an_error(hooks: WebhookClient, stub: Stub) -> None:
    stub.answers["rollback"], stub.seconds["rollback"] = 200, 0.2
    scaled = WebhookClient(Timeline(), second=0.01, now=lambda: STAMP, leave_open=False)
    with pytest.raises(WebhookFailedError, match=r"giving up after 1 attempt\(s\)"):
        await scaled.call(build_canary(), build_webhook(f"{stub.url}/rollback", timeout="5s"), "Progressing")
    with pytest.raises(WebhookFailedError, match=r"giving up after 1 attempt\(s\): Client"):
        await hooks.call(build_canary(), build_webhook("http://127.0.0.1:1/rollback"), "Progressing")


@pytest.mark.parametrize(("redirect", "method"), [(302, "GET"), (307, "POST")])
async def test_redirects_are_followed(hooks: WebhookClient, redirect: int, method: str) -> None:
    methods = []

    async def handle(request: web.BaseRequest) -> web.Response:
        methods.append(request.method)
        if request.path == "/login":
            return web.Response(text="please log in")
        return web.Response(status=redirect, headers={"Location": "/login"})

    runner = web.ServerRunner(web.Server(handle, access_log=None), shutdown_timeout=0.2)
    await runner.setup()
    try:
        await web.TCPSite(runner, "127.0.0.1", 0).start()
        url = f"http://127.0.0.1:{runner.addresses[0][1]}/rollback"
        await hooks.call(build_canary(), build_webhook(url), "Progressing")
    finally:
        await runner.cleanup()
    assert methods == ["POST", method]


async def test_the_delay_between_retries_increases(hooks: WebhookClient, stub: Stub) -> None:
    stub.answers["rollback"] = 500
    timeline = Timeline()
    calls = WebhookClient(timeline, second=0.01, now=lambda: STAMP, leave_open=False)
    with pytest.raises(WebhookFailedError, match=r"giving up after 4 attempt\(s\)"):
        await calls.call(build_canary(), build_webhook(f"{stub.url}/rollback", retries=3), "Progressing")
    times = [line.at for line in timeline.lines]
    gaps = [later - earlier for earlier, later in itertools.pairwise(times)]
    assert len(gaps) == 3
    assert all(gap >= expected for gap, expected in zip(gaps, (0.0099, 0.0199, 0.0399), strict=True))


async def test_the_simulator_can_leave_connections_open(cluster: Cluster, namespace: str) -> None:
    async with run_simulator(cluster, namespace, leave_connections_open=True) as simulator:
        for step in Recording.read("full-life").steps[:3]:
            await simulator.run_step(step)
        assert simulator.flagger.open_connections == len(simulator.stub.received) > 2


async def test_a_checksum_belongs_to_a_revision(cluster: Cluster, namespace: str) -> None:
    """At confirm-rollout, the checksum is the old one after Initialized, and the new one after Failed.

    It is constant during an analysis.
    """
    async with run_simulator(cluster, namespace, Recording.read("scaled-to-zero").settings) as simulator:
        await simulator.replay(Recording.read("scaled-to-zero"))
        bodies = [(kind, json.loads(body)) for kind, body, _ in simulator.stub.received]
    initialized = next(body["checksum"] for _, body in bodies if body["phase"] == "Initialized")
    failed = next(body["checksum"] for kind, body in bodies if kind == "post-rollout")
    confirms = [body for kind, body in bodies if kind == "confirm-rollout"]
    assert [body["phase"] for body in confirms] == ["Initialized", "Failed"]
    assert confirms[0]["checksum"] == initialized
    last = bodies[-1][1]["checksum"]
    assert confirms[1]["checksum"] == last
    assert len({initialized, failed, last}) == 3
    new = [body["checksum"] for _, body in bodies if "New revision" in json.dumps(body)]
    assert new == [initialized, last]
    during_analysis = {body["checksum"] for kind, body in bodies if kind in {"rollback", "rollout", "pre-rollout"}}
    assert during_analysis == {failed, last}
