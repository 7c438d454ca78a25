"""Starts Alertmanager with the configuration from `config/alertmanager`.

Only the address of the webhook and the path of its token differ from the original file.
"""

import copy
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import aiohttp
import yaml

from daemon.sandbox.programs.packages import AlertingBinaries
from daemon.sandbox.programs.processes import ChildProcess, Children, free_port, wait_until_ready


@dataclass(frozen=True, slots=True)
class Alertmanager:
    """A running Alertmanager. `address` is HOST:PORT."""

    child: ChildProcess
    address: str

    @property
    def url(self) -> str:
        return f"http://{self.address}"


def with_receiver(shipped: Mapping[str, Any], webhook_url: str, credentials_file: Path) -> dict[str, Any]:
    """Return the configuration with this URL and credentials file in every webhook."""
    config: dict[str, Any] = copy.deepcopy(dict(shipped))
    for receiver in config["receivers"]:
        for webhook in receiver.get("webhook_configs", []):
            webhook["url"] = webhook_url
            webhook["http_config"]["authorization"]["credentials_file"] = str(credentials_file)
    return config


async def start_alertmanager(
    children: Children,
    session: aiohttp.ClientSession,
    binaries: AlertingBinaries,
    *,
    folder: Path,
    shipped_config: Path,
    webhook_url: str,
    credentials_file: Path,
) -> Alertmanager:
    """Start one Alertmanager on a free port, and wait until it is ready."""
    address = f"127.0.0.1:{free_port()}"
    path = _write_config(shipped_config, folder / "alertmanager.yaml", webhook_url, credentials_file)
    argv: list[str | Path] = [
        binaries.alertmanager,
        f"--config.file={path}",
        f"--storage.path={folder / 'alertmanager-data'}",
        f"--web.listen-address={address}",
        # The default value opens the cluster port on all addresses.
        "--cluster.listen-address=",
    ]

    # An unpacked Alertmanager finds its templates relative to the working directory.
    child = await children.start("alertmanager", argv, folder=binaries.alertmanager.parent)
    await wait_until_ready(child, f"http://{address}/-/ready", session)
    return Alertmanager(child, address)


def _write_config(shipped: Path, path: Path, webhook_url: str, credentials_file: Path) -> Path:
    config = with_receiver(yaml.safe_load(shipped.read_text("utf-8")), webhook_url, credentials_file)
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(yaml.safe_dump(config, sort_keys=False), "utf-8")
    return path
