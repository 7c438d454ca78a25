"""Finds out whether the custom resource definitions are older than this program.

The API server silently drops fields that a definition does not have. Its OpenAPI document shows the definitions to
every user, so this needs no permission for the whole cluster.
"""

import asyncio
import contextlib
import re
from collections.abc import Callable

from daemon.kubernetes.client import KubernetesClient
from daemon.model.resources import CANARY_REVISIONS, FREEZES, ROLLBACKS
from daemon.util import errors
from daemon.util.parsing.fields import read_mapping, read_text

SCHEMA_VERSION = 15
"""The number that ends the description of both definitions. Raise it in a release that adds a field or a value."""
UPDATE_COMMAND = "kubectl apply -f helm/pullback/crds/"

_VERSION = re.compile(r"Schema version (\d{1,9})\.")
_RECHECK_SECONDS = 600.0


async def describe_outdated(client: KubernetesClient) -> str:
    """Describes which definitions are outdated or missing. Empty if they are current. Raises ExternalError."""
    document = await client.get_path(f"/openapi/v3/apis/{ROLLBACKS.api_version}")
    schemas = read_mapping(document.get("components"), "schemas")
    outdated = []
    for resource in (ROLLBACKS, CANARY_REVISIONS):
        schema = schemas.get(f"dev.pullback.{resource.version}.{resource.kind}")
        version = _VERSION.search(read_text(schema, "description"))
        if read_mapping(schema, "properties") and (version is None or int(version[1]) < SCHEMA_VERSION):
            outdated.append(resource.kind)
    names = {name.rpartition(".")[2] for name in schemas}
    if not outdated:
        lacks_freeze = ROLLBACKS.kind in names and FREEZES.kind not in names
        return "no custom resource definition of Freeze: no freeze can begin or end" if lacks_freeze else ""
    return f"outdated custom resource definition of {' and '.join(outdated)}: the API server drops parts of the records"


class DefinitionCheck:
    """Checks the custom resource definitions at intervals, and keeps ``warning`` up to date."""

    def __init__(self, client: KubernetesClient, *, retry_seconds: float, report: Callable[[str], None]) -> None:
        self._client = client
        self._retry_seconds = retry_seconds
        self._report = report
        self.warning = ""

    async def run(self) -> None:
        while True:
            seconds = self._retry_seconds
            with contextlib.suppress(errors.ExternalError):  # the informers report an API server that does not answer
                problem = await describe_outdated(self._client)
                before = self.warning
                self.warning = problem and f"{problem}; run `{UPDATE_COMMAND}`"
                if not problem:
                    seconds = _RECHECK_SECONDS
                elif self.warning != before:
                    self._report(self.warning)
            await asyncio.sleep(seconds)
