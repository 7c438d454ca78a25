"""Lists of objects whose size the users of one namespace decide."""

import json
from collections.abc import AsyncIterator
from typing import Any, cast

from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.transport.responses import Page, decode_page
from daemon.model.resources import PODS
from daemon.util.concurrency.ranks import Rank

PAGES = 100


class Client(KubernetesClient):
    """Lists pods with the largest template that the API server accepts."""

    def __init__(self) -> None:
        super().__init__(cast("Any", None), timeout=1, rank=Rank.INTENT)
        self.read = 0

    async def pages(self, *_: Any, **__: Any) -> AsyncIterator[Page]:
        variables = [{"name": f"V{number}", "value": "x"} for number in range(15_000)]
        pod = {"metadata": {"name": "web"}, "spec": {"containers": [{"name": "web", "env": variables}]}}
        page = json.dumps({"metadata": {"resourceVersion": "7"}, "items": [pod]}).encode()
        while self.read < PAGES:
            self.read += 1
            yield decode_page(page)


async def test_a_list_of_very_large_pods_ends_early() -> None:
    """The daemon lists the pods of every canary under analysis. A hundred such pods need half a gigabyte."""
    client = Client()
    pods, version = await client.list(PODS, "intruder", limit=500)
    assert (0 < len(pods) < 10, client.read < 10, version) == (True, True, "7")
