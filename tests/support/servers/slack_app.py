"""A fake Slack workspace with an app that has buttons: dialogs, ephemeral messages and Socket Mode."""

import asyncio
import itertools
import json
from collections.abc import Callable
from typing import Any

from aiohttp import WSMsgType, web

from tests.support.servers.notifier_servers import Json, RecordingSlack, Request, _slack_block

APP_TOKEN = "xapp-0000-an-app-token"
ACKNOWLEDGE_SECONDS = 3.0
"""Slack reports an error to the person after this time."""


class SlackApp(RecordingSlack):
    """Sends each click to one open connection, like Slack. ``views`` are the opened dialogs."""

    def __init__(self) -> None:
        super().__init__()
        self.views: list[Json] = []
        self.ephemeral: list[Json] = []
        self.sockets: list[web.WebSocketResponse] = []
        self.opened = 0
        """The number of connections so far."""
        self.refused: str = ""
        """The error of ``apps.connections.open``."""
        self._triggers: set[str] = set()
        self._tickets: set[str] = set()
        self._acknowledged: dict[str, asyncio.Event] = {}
        self._ids = itertools.count(1)

    # -- what people do

    async def click(self, message: Json, button: str, person: str, **changes: Any) -> None:
        """Clicks a button of a posted message. ``changes`` replaces fields of the payload."""
        (found,) = (
            one for block in message["blocks"] if block["type"] == "actions" for one in block["elements"]
            if one["text"]["text"] == button
        )  # fmt: skip
        trigger = f"trigger-{next(self._ids)}"
        self._triggers.add(trigger)
        payload = {
            "type": "block_actions",
            "user": {"id": person, "username": "somebody", "team_id": "T1"},
            "trigger_id": trigger,
            "container": {"type": "message", "message_ts": message["ts"], "channel_id": message["channel"]},
            "channel": {"id": message["channel"], "name": "deploys"},
            "message": message,
            "actions": [{"type": "button", "action_id": found["action_id"], "value": found["value"]}],
            **changes,
        }
        await self.send(payload)

    async def confirm(self, view: Json, person: str, reason: str = "") -> None:
        """Submits a dialog."""
        inputs = [block for block in view["blocks"] if block["type"] == "input"]
        values = {
            one["block_id"]: {one["element"]["action_id"]: {"type": "plain_text_input", "value": reason or None}}
            for one in inputs
        }
        payload = {
            "type": "view_submission",
            "user": {"id": person},
            "view": {key: view[key] for key in ("callback_id", "private_metadata")} | {"state": {"values": values}},
        }
        await self.send(payload)

    async def send(self, payload: Any, envelope_id: str = "", *, connection: int = -1) -> None:
        """Sends an envelope to one connection, by default the newest, and waits until it is acknowledged."""
        envelope_id = envelope_id or f"envelope-{next(self._ids)}"
        acknowledged = self._acknowledged[envelope_id] = asyncio.Event()
        envelope = {"envelope_id": envelope_id, "type": "interactive", "payload": payload}
        await self.sockets[connection].send_json(envelope)
        async with asyncio.timeout(ACKNOWLEDGE_SECONDS):
            await acknowledged.wait()

    # -- the server

    async def answer(self, request: Request) -> web.Response:
        called = request.path.removeprefix("/api/")
        methods: dict[str, Callable[[Json], Json]] = {
            "views.open": self._open_view, "chat.postEphemeral": self._post_ephemeral,
        }  # fmt: skip
        if called == "apps.connections.open":
            return web.json_response(self._open_connection(request))
        if called not in methods:
            return await super().answer(request)
        if request.headers.get("Authorization") != f"Bearer {self.token}":
            return web.json_response({"ok": False, "error": "invalid_auth"})
        return web.json_response(methods[called](request.json))

    def _open_connection(self, request: Request) -> Json:
        if request.headers.get("Authorization") != f"Bearer {APP_TOKEN}" or request.query or self.refused:
            return {"ok": False, "error": self.refused or "not_allowed_token_type"}
        ticket = f"ticket-{next(self._ids)}"
        self._tickets.add(ticket)
        return {"ok": True, "url": f"ws://127.0.0.1:{self._port}/link/?ticket={ticket}"}

    def _open_view(self, given: Json) -> Json:
        view = given["view"] if isinstance(given["view"], dict) else json.loads(given["view"])
        if given["trigger_id"] not in self._triggers:
            return {"ok": False, "error": "invalid_trigger_id"}
        self._triggers.remove(given["trigger_id"])
        titles = [view[name]["text"] for name in ("title", "submit", "close")]
        sections = [one for one in view["blocks"] if one["type"] != "input"]
        is_valid = len(view["private_metadata"]) <= 3000 and all(map(_slack_block, sections))
        if not is_valid or any(len(title) > 24 for title in titles):
            return {"ok": False, "error": "invalid_arguments"}
        self.views.append(view)
        return {"ok": True, "view": {"id": "V1"}}

    def _post_ephemeral(self, given: Json) -> Json:
        if given["channel"] not in self.channels or not all(map(_slack_block, given["blocks"])):
            return {"ok": False, "error": "invalid_blocks"}
        self.ephemeral.append(given)
        return {"ok": True, "message_ts": "1.0"}

    async def _serve(self, incoming: web.Request) -> web.StreamResponse:
        if not incoming.path.startswith("/link/"):
            return await super()._serve(incoming)
        ticket = incoming.query.get("ticket", "")
        if ticket not in self._tickets:
            return web.Response(status=403)
        self._tickets.remove(ticket)
        socket = web.WebSocketResponse()
        await socket.prepare(incoming)
        self.sockets.append(socket)
        self.opened += 1
        try:
            await socket.send_json({"type": "hello", "num_connections": len(self.sockets)})
            async for message in socket:
                if message.type is WSMsgType.TEXT:
                    self._acknowledged[json.loads(message.data)["envelope_id"]].set()
        finally:
            self.sockets.remove(socket)
        return socket
