"""Runs the pipeline of docs/how-to/without-controller.md in a shell, with real Helm and the chart of the tests."""

import asyncio
import dataclasses
import os
import shlex
import sys

from tests.support.docs.documents import DOCS, ROOT, Document

CHART = ROOT / "tests/cluster/chart"
_PULLBACK = sys.executable, "-u", "-c", "import sys; from daemon.cli.main import main; sys.exit(main())"


@dataclasses.dataclass
class GuidePipeline:
    """``pause`` replaces the seconds of each step. ``options`` are added to each command of Pullback."""

    name: str
    namespace: str
    pause: float
    context: str = ""
    kubeconfig: object = None
    helm: str = "helm"
    options: tuple = ()

    async def run(self, version):
        """Returns the exit code and the output."""
        process = await asyncio.create_subprocess_exec(
            *("sh", "-c", self._define_programs() + self._read_script()),
            cwd=ROOT,
            env=os.environ | {"VERSION": version} | ({"KUBECONFIG": str(self.kubeconfig)} if self.kubeconfig else {}),
            stdin=asyncio.subprocess.DEVNULL,
            stdout=asyncio.subprocess.PIPE,
            stderr=asyncio.subprocess.STDOUT,
        )
        try:
            output, _ = await process.communicate()
        finally:
            if process.returncode is None:
                process.kill()
        return process.returncode, output.decode()

    def _read_script(self):
        script = Document(DOCS / "how-to/without-controller.md").scripts[0]
        names = {"payments": self.name, "shop": self.namespace, "./chart": shlex.quote(str(CHART))}
        for documented, own in (names | {"sleep 60": f"sleep {self.pause}"}).items():
            assert documented in script
            script = script.replace(documented, own)
        return script

    def _define_programs(self):
        helm = [self.helm, *([f"--kube-context={self.context}"] if self.context else [])]
        options = [*self.options, *([f"--context={self.context}"] if self.context else [])]
        return (
            f'helm() {{ command {shlex.join(helm)} "$@" >/dev/null; }}\n'
            f'pullback() {{ {shlex.join(_PULLBACK)} "$@" {shlex.join(options)}; }}\n'
        )
