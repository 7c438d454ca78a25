"""A pytest plugin that adds the notifier of docs/how-to/extend.md to the contract tests."""

import os
from collections.abc import Sequence

from aiohttp import web

from daemon.model.notice import NoticeAction
from daemon.oncall.notices import notifiers
from tests.support.servers.notifier_servers import Recorder, Request
from tests.support.servers.notifier_setup import KINDS, NotifierSample

CREDENTIAL = "example-chat-credential"


class RecordingExampleChat(Recorder):
    """A chat that shows plain text. The path of its URL is the credential."""

    def __init__(self) -> None:
        super().__init__()
        self._messages: list[str] = []

    @property
    def shown(self) -> Sequence[object]:
        return self._messages

    async def answer(self, request: Request) -> web.Response:
        if request.path != f"/{CREDENTIAL}":
            return web.Response(status=401)
        if len(request.json["text"]) > 10_000:
            return web.Response(status=400, text="the text is too long")
        self._messages.append(request.json["text"])
        return web.Response(status=204)


def pytest_configure() -> None:
    notifiers.__path__.append(os.environ["EXAMPLE_CHAT_DIRECTORY"])
    KINDS["example-chat"] = NotifierSample(
        NoticeAction.POST,
        RecordingExampleChat,
        lambda _url, secret: {"url_file": secret},
        CREDENTIAL,
        secret=lambda url, credential: f"{url}/{credential}",
        detects_repetitions=False,
    )
