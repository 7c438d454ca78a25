"""Finds the real programs that tests with the marker `real` need, or installs them from conda-forge into the cache.

As a program, it prints a directory with `etcd` and `kube-apiserver`, for KUBEBUILDER_ASSETS.
"""

import fcntl
import os
import shutil
import subprocess
import sys
from pathlib import Path

from daemon.sandbox.programs.packages import default_cache

PACKAGES = ("kubernetes-server=1.34", "kubernetes-client=1.34", "etcd", "kubernetes-helm=4", "traefik=3", "cosign=3")
INSTALLERS = ("micromamba", "mamba", "conda")
INSTALL_SECONDS = 900


class ProgramUnavailableError(RuntimeError):
    pass


def real_program(name: str) -> Path:
    """A program in KUBEBUILDER_ASSETS has priority. PATH is not used, because the tests depend on the versions."""
    assets = os.environ.get("KUBEBUILDER_ASSETS")
    if assets and (Path(assets) / name).exists():
        return Path(assets) / name
    cache = default_cache(os.environ, Path(__file__).parents[3], Path.home()).resolve()
    cache.mkdir(parents=True, exist_ok=True)
    prefix = cache / "conda-forge"
    with (cache / "conda-forge.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        installed = prefix / "installed"
        if not installed.exists() or tuple(installed.read_text().split()) != PACKAGES:
            _install(prefix, name)
            installed.write_text("\n".join(PACKAGES))
    return prefix / "bin" / name


def _install(prefix: Path, name: str) -> None:
    installer = next(filter(None, map(shutil.which, INSTALLERS)), None)
    if installer is None:
        raise ProgramUnavailableError(
            f"The tests need {name}. Install one of {', '.join(INSTALLERS)}, or set KUBEBUILDER_ASSETS to a directory "
            f"with the programs of these packages: {', '.join(PACKAGES)}."
        )
    shutil.rmtree(prefix, ignore_errors=True)
    command = [installer, "create", "-y", "-q", "-p", str(prefix), "--override-channels", "-c", "conda-forge"]
    result = subprocess.run([*command, *PACKAGES], capture_output=True, text=True, check=False, timeout=INSTALL_SECONDS)
    if result.returncode:
        raise ProgramUnavailableError(f"{installer} could not install {name}:\n{result.stdout}{result.stderr}")


if __name__ == "__main__":
    try:
        print(real_program("kube-apiserver").parent)
    except ProgramUnavailableError as error:
        sys.exit(str(error))
