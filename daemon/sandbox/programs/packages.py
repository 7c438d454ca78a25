"""Finds Prometheus and Alertmanager, or downloads them without an installation.

Programs in PATH have priority. Otherwise, apt downloads the Debian packages with the sources and keys of this computer,
and dpkg unpacks them into a cache directory. This needs no root, runs no maintainer script and starts no service. If
the package lists are missing or outdated, apt uses its own state directory in the cache.
"""

import asyncio
import contextlib
import os
import re
import shutil
import tempfile
from collections.abc import AsyncIterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

import filelock

PACKAGES = ("prometheus", "prometheus-alertmanager")
# Possible names of each program. Debian renames `alertmanager` to `prometheus-alertmanager`.
PROGRAMS = {
    "prometheus": ("prometheus",),
    "alertmanager": ("prometheus-alertmanager", "alertmanager"),
    "promtool": ("promtool",),
    "amtool": ("amtool",),
}
# The Alertmanager of Debian needs its templates at this absolute path. In the unpacked program, a relative path of the
# same length replaces it. Therefore, its working directory must be the directory of the program.
INSTALLED_TEMPLATES = b"/usr/share/prometheus/alertmanager"
UNPACKED_TEMPLATES = b".././share/prometheus/alertmanager"
UPDATE_SECONDS = 180.0
DOWNLOAD_SECONDS = 300.0
UNPACK_SECONDS = 120.0
LOCK_SECONDS = 600.0


class AlertingUnavailableError(RuntimeError):
    """Prometheus or Alertmanager is not available. The message contains the reason and alternatives."""

    def __init__(self, reason: str) -> None:
        super().__init__(
            "Prometheus and Alertmanager are not in PATH, and the download of their Debian packages failed: "
            f"{reason}\nInstall prometheus and prometheus-alertmanager, or use --no-alerting."
        )


class PackagesUnavailableError(RuntimeError):
    """A package cannot be downloaded or unpacked. The message contains the command and the reason."""


@dataclass(frozen=True, slots=True)
class AlertingBinaries:
    """The paths of the four programs. `source` describes where they are from."""

    prometheus: Path
    alertmanager: Path
    promtool: Path
    amtool: Path
    source: str


def default_cache(environment: Mapping[str, str], checkout: Path | None, home: Path) -> Path:
    """Return `$PULLBACK_CACHE`, or `.cache/pullback` in a writable checkout, or the user's cache directory."""
    if configured := environment.get("PULLBACK_CACHE"):
        return Path(configured)
    if checkout is not None:
        in_checkout = checkout / ".cache" / "pullback"
        with contextlib.suppress(OSError):
            in_checkout.mkdir(parents=True, exist_ok=True)
            if os.access(in_checkout, os.W_OK | os.X_OK):
                return in_checkout
    return Path(environment.get("XDG_CACHE_HOME") or home / ".cache") / "pullback"


def find_binaries(path: str, source: str) -> AlertingBinaries | None:
    """Find all four programs in a PATH. Return None if one is missing."""
    found: dict[str, Path] = {}
    for program, names in PROGRAMS.items():
        places = (shutil.which(name, path=path) for name in names)
        if (place := next(filter(None, places), None)) is None:
            return None
        found[program] = Path(place)
    return AlertingBinaries(**found, source=source)


async def find_alerting(cache: Path, *, path: str | None = None) -> AlertingBinaries:
    """Find the programs in PATH or in the cache, or download them. Raises `AlertingUnavailableError`."""
    if present := find_binaries(os.environ.get("PATH", "") if path is None else path, "PATH"):
        return present
    unpacked = cache / "alerting"
    if present := _find_unpacked(unpacked):
        return present
    missing = [tool for tool in ("apt-get", "dpkg") if shutil.which(tool) is None]
    if missing:
        raise AlertingUnavailableError(f"{' and '.join(missing)} not found. The download needs Debian or a derivative.")
    try:
        async with _lock(_create_folder(cache) / "alerting.lock"):
            # Another process can have downloaded them during the wait for the lock.
            return _find_unpacked(unpacked) or await _download_alerting(cache, unpacked)
    except PackagesUnavailableError as error:
        raise AlertingUnavailableError(str(error)) from error
    except OSError as error:
        raise AlertingUnavailableError(f"the cache folder {cache} cannot be used ({error}).") from error


async def find_program(cache: Path, package: str, program: str, *, dependencies: bool = False) -> Path:
    """Find a program in PATH, or in its Debian package in the cache. Raises `PackagesUnavailableError`.

    With `dependencies`, the packages that it needs and that are not installed are unpacked beside it.
    """
    if present := shutil.which(program):
        return Path(present)

    target = cache / package
    found = target / "usr" / "bin" / program
    try:
        async with _lock(_create_folder(cache) / f"{package}.lock"):
            if not found.exists():
                packages = await _find_missing_packages(cache, package) if dependencies else [package]
                async with _unpack(cache, packages) as root:
                    shutil.rmtree(target, ignore_errors=True)
                    root.rename(target)
    except OSError as error:
        raise PackagesUnavailableError(f"{package} cannot be unpacked into {cache} ({error}).") from error

    if not found.exists():
        raise PackagesUnavailableError(f"the package {package} does not contain {program}.")
    return found


def _find_unpacked(folder: Path) -> AlertingBinaries | None:
    return find_binaries(str(folder / "usr" / "bin"), str(folder))


@contextlib.asynccontextmanager
async def _lock(path: Path) -> AsyncIterator[None]:
    """Hold a lock between processes. The kernel releases it if the process dies."""
    try:
        async with filelock.AsyncFileLock(path, timeout=LOCK_SECONDS):
            yield
    except filelock.Timeout:
        raise PackagesUnavailableError(f"another process has locked {path} for {LOCK_SECONDS:g} s.") from None


async def _download_alerting(cache: Path, target: Path) -> AlertingBinaries:
    """Download and unpack the programs. The rename at the end ensures that the target is always complete."""
    async with _unpack(cache, PACKAGES) as root:
        if (found := _find_unpacked(root)) is None:
            raise PackagesUnavailableError(f"the packages {', '.join(PACKAGES)} do not contain all four programs.")
        _patch_template_path(found.alertmanager)
        shutil.rmtree(target, ignore_errors=True)  # an incomplete directory of an older version
        root.rename(target)
    if (moved := _find_unpacked(target)) is None:
        raise PackagesUnavailableError(f"the programs are missing in {target}.")
    return moved


@contextlib.asynccontextmanager
async def _unpack(cache: Path, packages: Sequence[str]) -> AsyncIterator[Path]:
    """Unpack these packages into a temporary directory. The caller can move the directory."""
    work = Path(tempfile.mkdtemp(prefix="unpacking-", dir=cache))
    try:
        await _download(work, cache, packages)
        root = work / "root"
        for package in _find_packages(work):
            await _run(["dpkg", "-x", str(package), str(root)], work, UNPACK_SECONDS)
        yield root
    finally:
        shutil.rmtree(work, ignore_errors=True)


async def _find_missing_packages(cache: Path, package: str) -> list[str]:
    """Return the package and its dependencies, without those that are installed."""
    simulate = ["apt-get", "-q", "--simulate", "--no-install-recommends", "install", package]
    try:
        plan = await _run(simulate, cache, DOWNLOAD_SECONDS)
    except PackagesUnavailableError:  # the package lists are missing or outdated
        options = _state_options(cache / "apt")
        await _run(["apt-get", "-q", *options, "update"], cache, UPDATE_SECONDS)
        plan = await _run([*simulate, *options], cache, DOWNLOAD_SECONDS)
    return re.findall(r"^Inst (\S+)", plan, re.MULTILINE)


def _patch_template_path(alertmanager: Path) -> None:
    alertmanager.write_bytes(alertmanager.read_bytes().replace(INSTALLED_TEMPLATES, UNPACKED_TEMPLATES))


def _create_folder(folder: Path) -> Path:
    folder.mkdir(parents=True, exist_ok=True)
    return folder


def _find_packages(folder: Path) -> list[Path]:
    return sorted(folder.glob("*.deb"))


async def _download(work: Path, cache: Path, packages: Sequence[str]) -> None:
    """Download packages with the package lists of this computer, or else with new lists in the cache."""
    # By default, apt of root changes to a user who cannot write into the checkout.
    apt = ["apt-get", "-q", *(["-o", "APT::Sandbox::User=root"] if os.geteuid() == 0 else [])]
    with contextlib.suppress(PackagesUnavailableError):
        await _run([*apt, "download", *packages], work, DOWNLOAD_SECONDS)
        return
    apt += _state_options(cache / "apt")
    updated = await _run([*apt, "update"], work, UPDATE_SECONDS)
    try:
        await _run([*apt, "download", *packages], work, DOWNLOAD_SECONDS)
    except PackagesUnavailableError as error:
        # Without a network, `apt-get update` prints only warnings and ends with status 0.
        raise PackagesUnavailableError(f"{error}\nOutput of `apt-get update`:\n{_last_lines(updated)}") from error


def _state_options(folder: Path) -> list[str]:
    """Return apt options for a state directory in `folder`. Sources and keys are those of this computer."""
    for needed in ("state/lists/partial", "cache/archives/partial"):
        _create_folder(folder / needed)
    settings = {
        "Dir::State": folder / "state",
        "Dir::State::lists": folder / "state" / "lists",
        "Dir::State::status": "/var/lib/dpkg/status",
        "Dir::Cache": folder / "cache",
    }
    return [part for name, value in settings.items() for part in ("-o", f"{name}={value}")]


async def _run(argv: Sequence[str], folder: Path, timeout: float) -> str:
    command = re.sub(r" -o \S+", "", " ".join(argv))
    process = await asyncio.create_subprocess_exec(
        *argv,
        cwd=folder,
        stdin=asyncio.subprocess.DEVNULL,
        stdout=asyncio.subprocess.PIPE,
        stderr=asyncio.subprocess.STDOUT,
        env={**os.environ, "LC_ALL": "C", "DEBIAN_FRONTEND": "noninteractive"},
    )

    try:
        output, _ = await asyncio.wait_for(process.communicate(), timeout)
    except TimeoutError:
        raise PackagesUnavailableError(f"`{command}` did not end within {timeout:g} s.") from None
    finally:
        if process.returncode is None:
            process.kill()
            await process.wait()

    text = output.decode("utf-8", "replace")
    if process.returncode:
        raise PackagesUnavailableError(f"`{command}` ended with {process.returncode}:\n{_last_lines(text)}")
    return text


def _last_lines(text: str, count: int = 6) -> str:
    return "\n".join(f"  {line}" for line in text.strip().splitlines()[-count:])
