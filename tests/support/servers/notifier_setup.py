"""Notices, and notifiers of all kinds with fake servers."""

import contextlib
import dataclasses
import datetime
from collections.abc import AsyncIterator, Callable, Mapping, Sequence
from pathlib import Path
from typing import Any

import aiohttp

from daemon.app.dependencies import SystemClock
from daemon.kubernetes.client import KubernetesClient
from daemon.model.account import Account
from daemon.model.notice import Fact, Link, Notice, NoticeAction, NoticeSummary, RollbackState, Severity
from daemon.oncall.notices import notifiers
from daemon.oncall.notices.protocols import Notifier
from daemon.sandbox.kubernetes_api import KubernetesApi
from daemon.util import system
from tests.support.servers import notifier_servers

UTC = datetime.UTC
TIMEOUT = 1.0
"""Timeout of each request in seconds."""


@dataclasses.dataclass(frozen=True, slots=True)
class NotifierSample:
    """The test data of one kind of channel."""

    first_action: NoticeAction
    """The action of the first notice: ``POST`` for a chat, ``OPEN`` for an incident service, else ``EVENT``."""
    server: Callable[[], notifier_servers.Recorder]
    """Builds the fake server."""
    options: Callable[[str, Path], dict[str, Any]]
    """The options of the channel, for the URL of the server and the file with the secret."""
    credential: str
    """What the server requires, and what no error may contain."""
    secret: Callable[[str, str], str] = lambda _url, credential: credential
    """The content of the file, for the URL of the server and a credential. A secret URL contains both."""
    detects_repetitions: bool = True
    """False if the service shows a notice again after its response was lost. This is better than a missing notice."""


KINDS = {
    "slack": NotifierSample(
        NoticeAction.POST,
        notifier_servers.RecordingSlack,
        lambda url, secret: {"token_file": secret, "channel": "C0DEPLOYS", "api_url": f"{url}/"},
        notifier_servers.SLACK_TOKEN,
    ),
    "microsoft-teams": NotifierSample(
        NoticeAction.POST,
        notifier_servers.RecordingTeams,
        lambda _url, secret: {"url_file": secret},
        notifier_servers.TEAMS_SIGNATURE,
        secret=lambda url, signature: f"{url}{notifier_servers.TEAMS_PATH}{signature}",
        detects_repetitions=False,
    ),
    "pagerduty": NotifierSample(
        NoticeAction.OPEN,
        notifier_servers.RecordingPagerDuty,
        lambda url, secret: {"routing_key_file": secret, "url": url},
        notifier_servers.ROUTING_KEY,
    ),
    "opsgenie": NotifierSample(
        NoticeAction.OPEN,
        notifier_servers.RecordingOpsgenie,
        lambda url, secret: {"api_key_file": secret, "url": url},
        notifier_servers.GENIE_KEY,
    ),
    "jira-service-management": NotifierSample(
        NoticeAction.OPEN,
        lambda: notifier_servers.RecordingOpsgenie(prefix=notifier_servers.JIRA_SERVICE_MANAGEMENT),
        lambda url, secret: {"api_key_file": secret, "url": f"{url}{notifier_servers.JIRA_SERVICE_MANAGEMENT}"},
        notifier_servers.GENIE_KEY,
    ),
    "webhook": NotifierSample(
        NoticeAction.EVENT,
        notifier_servers.RecordingWebhook,
        lambda url, secret: {"url": url, "secret_file": secret},
        notifier_servers.WEBHOOK_SECRET,
    ),
}
"""All kinds except ``kubernetes-events``, which needs an API server instead of a fake server."""

SUMMARY = NoticeSummary(
    dedup_key="pullback/test/podinfo-abc/7f0e3a52-0000-4000-8000-000000000001",
    namespace="test",
    canary="podinfo",
    revision="podinfo:6.0.1",
    record="podinfo-abc",
    canary_uid="7f0e3a52-0000-4000-8000-00000000000c",
    record_uid="7f0e3a52-0000-4000-8000-000000000001",
    state=RollbackState.IN_PROGRESS,
    severity=Severity.P1,
    title="Rolling back test/podinfo",
    description="Revision podinfo:6.0.1: alert fires. Error rate above 1 %.",
    facts=(Fact("Alert", "PodinfoHighErrorRate"), Fact("Value", "0.12"), Fact("Traffic before", "10%")),
    links=(Link("Runbook", "https://runbooks.example/podinfo?a=1&b=2"),),
    commands=("kubectl describe rollback podinfo-abc -n test",),
    received_at=datetime.datetime(2026, 5, 1, 12, 0, tzinfo=UTC),
    account=Account("Rolling back test/podinfo", "", "Revision podinfo:6.0.1: alert fires. Error rate above 1 %."),
)


def build_summary(**changes: Any) -> NoticeSummary:
    return dataclasses.replace(SUMMARY, **changes)


def build_notice(
    action: NoticeAction,
    key: str = "decided",
    summary: NoticeSummary = SUMMARY,
    *,
    text: str = "rollback of revision podinfo:6.0.1",
) -> Notice:
    return Notice(key, action, summary, datetime.datetime(2026, 5, 1, 12, 0, 1, 500_000, tzinfo=UTC), text)


@contextlib.asynccontextmanager
async def notifier_dependencies(
    kubeconfig: Path | None = None, clock: system.Clock | None = None
) -> AsyncIterator[notifiers.NotifierDependencies]:
    """The dependencies of notifiers. Without a kubeconfig, they have no Kubernetes client."""
    async with contextlib.AsyncExitStack() as stack:
        session = await stack.enter_async_context(aiohttp.ClientSession())
        client: Any = None
        if kubeconfig is not None:
            client = await stack.enter_async_context(
                await KubernetesClient.connect(kubeconfig=kubeconfig, context=None, timeout=TIMEOUT)
            )
        yield notifiers.NotifierDependencies(session, client, clock or SystemClock())


def entry(kind: str, url: str, folder: Path, **options: Any) -> dict[str, Any]:
    """The configuration of a channel, with its secret in a file."""
    secret, data = folder / f"{kind}-secret", KINDS[kind]
    secret.write_text(f"  {data.secret(url, data.credential)}\n", encoding="utf-8")
    return {"kind": kind, "timeout": TIMEOUT, **data.options(url, secret), **options}


def to_text(document: object) -> str:
    """All fields of a JSON document. Their values are unchanged."""
    if isinstance(document, Mapping):
        return "\n".join(f"{key}: {to_text(value)}" for key, value in document.items())
    return "\n".join(map(to_text, document)) if isinstance(document, list) else str(document)


@dataclasses.dataclass(frozen=True, slots=True)
class ChannelSetup:
    """A notifier and its fake server."""

    kind: str
    channel: Notifier
    fail: Callable[[notifier_servers.Fault], None]
    shown: Callable[[], Sequence[str]]
    """What the service shows. Each message, incident or event is one text with all its fields."""
    write_secret: Callable[[str], object] = lambda _: None
    """Replaces the credential in the file with the secret."""

    async def deliver_summary(
        self, summary: NoticeSummary = SUMMARY, *, reference: str = "", uncertain: bool = False
    ) -> str:
        action = KINDS[self.kind].first_action if self.kind in KINDS else NoticeAction.EVENT
        notice = build_notice(action, "decided", summary, text=summary.title)
        return await self.channel.deliver(notice, reference, uncertain=uncertain)


@contextlib.asynccontextmanager
async def setup_channel(kind: str, folder: Path) -> AsyncIterator[ChannelSetup]:
    if kind == "kubernetes-events":
        async with setup_events(folder) as made:
            yield made
        return
    async with KINDS[kind].server() as server, notifier_dependencies() as dependencies:
        channel = notifiers.build({"it": entry(kind, server.url, folder)}, dependencies)["it"]

        def write_secret(credential: str) -> None:
            content = KINDS[kind].secret(server.url, credential) if credential else ""
            (folder / f"{kind}-secret").write_text(content, encoding="utf-8")

        yield ChannelSetup(kind, channel, server.fail, lambda: [to_text(one) for one in server.shown], write_secret)


@contextlib.asynccontextmanager
async def setup_events(folder: Path) -> AsyncIterator[ChannelSetup]:
    """Events with the embedded API server, and its faults."""
    from tests.support.cluster.api import CRDS, TEST_NAMESPACE  # noqa: PLC0415 - a plugin of pytest, imported by it first

    async with contextlib.AsyncExitStack() as stack:
        api = await stack.enter_async_context(KubernetesApi(CRDS, [TEST_NAMESPACE]))
        dependencies = await stack.enter_async_context(notifier_dependencies(api.kubeconfig(folder / "kubeconfig")))
        channel = notifiers.build({"it": {"kind": "kubernetes-events"}}, dependencies)["it"]
        yield ChannelSetup("kubernetes-events", channel, lambda fault: _fail(api, fault), lambda: _on_rollbacks(api))
        api.faults.clear()


def _fail(api: KubernetesApi, fault: notifier_servers.Fault) -> None:
    match fault.what:
        case "status":
            after = fault.headers.get("Retry-After")
            api.faults.fail(fault.status, fault.body, verb="create", retry_after=float(after) if after else None)
        case "hang":
            api.faults.hang(verb="create")
        case "reset":
            api.faults.reset(verb="create")
        case "lost":
            api.faults.lose_response(verb="create")


def _on_rollbacks(api: KubernetesApi) -> list[str]:
    events = api.list("events", "test")
    assert {one["involvedObject"]["kind"] for one in events} <= {"Canary", "Rollback"}
    return [to_text(one) for one in events if one["involvedObject"]["kind"] == "Rollback"]
