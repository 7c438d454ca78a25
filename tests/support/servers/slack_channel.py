"""A Slack notifier, and the server that records its requests."""

import contextlib
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

from daemon.oncall.notices import notifiers
from daemon.oncall.notices.protocols import Notifier
from tests.support.servers import notifier_servers, notifier_setup


@contextlib.asynccontextmanager
async def slack_channel(
    folder: Path, **options: Any
) -> AsyncIterator[tuple[notifier_servers.RecordingSlack, Notifier]]:
    async with notifier_servers.RecordingSlack() as server, notifier_setup.notifier_dependencies() as dependencies:
        entry = notifier_setup.entry("slack", server.url, folder, **options)
        yield server, notifiers.build({"chat": entry}, dependencies)["chat"]
