"""A real Prometheus with written series."""

import asyncio
import contextlib
import subprocess

from daemon.sandbox.programs.processes import free_ports
from daemon.util import errors
from tests.support.servers.promtool import run


@contextlib.contextmanager
def serve_history(binaries, folder, lines):
    """`lines` are OpenMetrics samples with times. Yields the URL."""
    (folder / "history").write_text("\n".join((*lines, "# EOF\n")))
    (folder / "config").write_text("{}")
    run(binaries.promtool, "tsdb", "create-blocks-from", "openmetrics", folder / "history", folder / "data")
    address = f"127.0.0.1:{free_ports(1)[0]}"
    flags = [f"--config.file={folder}/config", f"--storage.tsdb.path={folder}/data", f"--web.listen-address={address}"]
    with subprocess.Popen([binaries.prometheus, *flags], stderr=subprocess.DEVNULL) as process:
        try:
            yield f"http://{address}"
        finally:
            process.terminate()


async def when_ready(read):
    async with asyncio.timeout(60):
        while True:
            try:
                return await read()
            except errors.Unavailable:
                await asyncio.sleep(0.1)
