"""Arguments that the kubeconfig completes, shell completion, the kubectl plugin, and the imports at start-up."""

import subprocess
import sys
from pathlib import Path

import pytest
import yaml

from daemon.cli import parser
from tests.support.cluster.api import ROOT, Cluster
from tests.support.cluster.canary_setup import CanarySetup
from tests.support.cluster.cli_runner import Pullback, exit_code

SLOW_MODULES = ("aiohttp", "asyncio", "kubernetes_asyncio", "pydantic", "yaml")


def run_python(code: str) -> str:
    command = [sys.executable, "-c", code]
    return subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=True, timeout=60).stdout


@pytest.mark.parametrize("flag", ["--version", "--help"])
def test_help_and_version_import_no_slow_module(flag: str) -> None:
    code = f"""
import sys
from daemon.cli.main import main
try:
    main([{flag!r}])
except SystemExit:
    print("imported:", *sorted(set(sys.modules) & set({SLOW_MODULES!r})))
"""
    assert run_python(code).splitlines()[-1] == "imported:"


def test_the_kubernetes_client_is_imported_without_its_model_classes() -> None:
    code = """
import asyncio, sys
from daemon.kubernetes.transport import library
async def connect():
    configuration = library.Configuration()
    cluster = {"name": "a", "cluster": {"server": "http://127.0.0.1:1"}}
    document = {"current-context": "a", "clusters": [cluster], "contexts": [{"name": "a", "context": {"cluster": "a"}}]}
    await library.load_kube_config_from_dict(document, client_configuration=configuration)
    await library.ApiClient(configuration).close()
asyncio.run(connect())
print([name for name in sys.modules if name.startswith("kubernetes_asyncio.client.models.")], sys.get_lazy_imports())
import kubernetes_asyncio
print(kubernetes_asyncio.client.V1Pod.__name__)
"""
    assert run_python(code) == "[] normal\nV1Pod\n"


def test_urllib3_is_loaded_for_basic_authentication_only() -> None:
    code = """
import sys
from daemon.kubernetes.transport import library
assert "urllib3.util" not in sys.modules
configuration = library.Configuration(username="ann", password="secret")
print(configuration.get_basic_auth_token())
import urllib3.exceptions
print(urllib3.PoolManager.__name__, urllib3.exceptions.HTTPError.__name__)
"""
    assert run_python(code) == "Basic YW5uOnNlY3JldA==\nPoolManager HTTPError\n"


async def test_the_default_namespace_is_that_of_the_context(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path, pullback: Pullback
) -> None:
    await setup.add_canary(weight=10)
    kubeconfig = yaml.safe_load(cluster.kubeconfig.read_text())
    current = next(one for one in kubeconfig["contexts"] if one["name"] == kubeconfig["current-context"])
    selected = {"name": "selected", "context": current["context"] | {"namespace": setup.namespace}}
    kubeconfig["contexts"].append(selected)
    path = tmp_path / "with-namespace"
    path.write_text(yaml.safe_dump(kubeconfig))
    words = ("plan", "podinfo", "--kubeconfig", str(path))
    code, out, _ = await pullback(*words, "--context", "selected", with_kubeconfig=False)
    assert (code, f"VirtualService {setup.namespace}/podinfo" in out) == (0, True)
    expected = "pullback: no canary podinfo in namespace default\n"
    assert await pullback(*words, with_kubeconfig=False) == (1, "", expected)


@pytest.mark.parametrize("shell", ["bash", "zsh"])
def test_completion_scripts_contain_commands_and_options(shell: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert exit_code("completion", shell) == 0
    script = capsys.readouterr().out
    assert all(word in script for word in ("rollback", "--kubeconfig", "--alertmanager-url"))


def test_bash_completes_a_command(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    exit_code("completion", "bash")
    script = tmp_path / "completion"
    request = 'COMP_WORDS=(pullback roll); COMP_CWORD=1; _shtab_pullback; echo "${COMPREPLY[@]}"\n'
    script.write_text(capsys.readouterr().out + request)
    completed = subprocess.run(["bash", str(script)], capture_output=True, text=True, check=True, timeout=60)
    assert completed.stdout.strip() == "rollback"


def test_the_kubectl_plugin_prints_its_own_name(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sys, "argv", ["/usr/local/bin/kubectl-pullback"])
    assert parser.build_parser().format_usage().startswith("usage: kubectl pullback ")


def test_status_imports_nothing_that_only_the_daemon_needs() -> None:
    modules = (
        "daemon.release.gates.checks",
        "daemon.rollback.reconciler",
        "daemon.server",
        "prometheus_client",
        "structlog",
    )
    code = f"""
import sys
from daemon.cli.commands import status
print(*sorted(set(sys.modules) & set({modules!r})))
"""
    assert run_python(code) == "\n"
