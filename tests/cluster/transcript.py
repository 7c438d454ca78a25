"""What a person types and reads during an incident."""

import asyncio
import shlex

from tests.cluster import channels
from tests.cluster.commands import run


class OnCall:
    def __init__(self, runner, controller, users):
        self.runner, self.controller, self.users = runner, controller, users
        self.api, self.name, self.transcript = runner.api, controller.name, []

    async def pullback(self, *arguments, **options):
        output = await run(self.runner.target, "pullback", *arguments, **options)
        self.transcript.append(f"$ pullback {shlex.join(arguments)}\n{output}")
        return output

    async def status(self):
        return await self.pullback("status", self.name, "-n", self.api.namespace, check=False)

    async def read_chat(self, words):
        for _ in range(150):
            if found := [message for message in await channels.messages(self.api, self.name) if words in message]:
                return found[0]
            await asyncio.sleep(2)
        raise AssertionError(f"no message says: {words}")

    async def keep_transcript(self):
        chat = [f"chat: {message}" for message in await channels.messages(self.api, self.name)]
        pager = [f"page: {page}" for page in await channels.pages(self.api, self.name)]
        self.runner.keep(self.name, {"transcript.txt": "\n".join([*self.transcript, *chat, *pager, ""])})
