"""Checks the Dockerfile, the locked requirements and the CI workflows. These tests need no Docker."""

import os
import re
import subprocess
import tomllib
import venv
from pathlib import Path

import pytest
import yaml

ROOT = Path(__file__).parents[2]
DOCKERFILE = (ROOT / "Dockerfile").read_text("utf-8")
LOCKS = {name: (ROOT / name).read_text("utf-8") for name in ("requirements.lock", "requirements-build.lock")}
STEPS = re.sub(r"\\\\\n", " ", DOCKERFILE.replace("\\\n", " ")).splitlines()


def instructions(word: str) -> list[str]:
    return [line.partition(" ")[2].strip() for line in STEPS if line.startswith(word + " ")]


def test_every_download_has_a_digest_or_hash() -> None:
    stages = {one.split(" AS ")[1] for one in instructions("FROM") if " AS " in one}
    bases = {one.split()[0] for one in instructions("FROM")} - stages - {"scratch", "cosign-${TARGETARCH}"}
    assert len(bases) == 1
    assert all(re.fullmatch(r"[a-z]+:\d+\.\d+[a-z0-9.-]*@sha256:[0-9a-f]{64}", base) for base in bases), bases
    assert not DOCKERFILE.startswith("# syntax="), "another image, which would need a digest too"
    assert len(instructions("ADD")) == 2
    assert all(re.search(r"--checksum=sha256:[0-9a-f]{64} ", step) for step in instructions("ADD"))
    for step in instructions("RUN"):
        assert "curl" not in step
        assert "wget" not in step
        for command in re.findall(r"pip (?:install|wheel) [^&]*", step):
            assert "--require-hashes" in command or "--no-index" in command, command


def test_it_runs_without_root_and_has_a_health_check() -> None:
    assert instructions("USER") == ["65532:65532"]
    assert len(instructions("HEALTHCHECK")) == 1
    assert "/healthz" in instructions("HEALTHCHECK")[0]
    assert instructions("ENTRYPOINT") == ['["pullback"]']
    assert "org.opencontainers.image.licenses" in instructions("LABEL")[0]


def test_dockerignore_includes_the_copied_files_and_excludes_the_sandbox() -> None:
    ignored = (ROOT / ".dockerignore").read_text("utf-8").split()
    for step in instructions("COPY"):
        if not step.startswith("--from"):
            assert all(f"!{name}" in ignored for name in step.split()[:-1]), step
    assert "daemon/sandbox" in ignored


def names(requirements: list[str]) -> set[str]:
    return {re.split(r"[><=!~\[]", one)[0].strip().lower() for one in requirements}


def test_every_dependency_is_locked_by_hash() -> None:
    project = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))
    required = {
        "requirements.lock": names(project["project"]["dependencies"]),
        "requirements-build.lock": names(project["build-system"]["requires"]),
    }
    for name, lock in LOCKS.items():
        assert required[name] <= set(re.findall(r"^([a-z0-9-]+)==", lock, re.MULTILINE))
        entries = re.split(r"^(?=[a-z0-9-]+==)", lock, flags=re.MULTILINE)[1:]
        assert all("--hash=sha256:" in entry for entry in entries)
        assert "://" not in lock, "no registry is named"


@pytest.mark.parametrize("path", sorted((ROOT / ".github/workflows").glob("*.yaml")), ids=lambda path: str(path.name))
def test_workflows_have_a_timeout_and_only_read_permission(path: Path) -> None:
    workflow = yaml.safe_load(path.read_text("utf-8"))
    assert workflow["permissions"] == {"contents": "read"}
    for name, job in workflow["jobs"].items():
        if "uses" in job:
            assert (ROOT / job["uses"]).is_file(), name  # this test checks that workflow too
            continue
        assert job["timeout-minutes"] <= (120 if path.stem == "nightly" else 40), name  # no change waits for that one
        for step in job["steps"]:
            assert "uses" not in step or re.fullmatch(r"[\w-]+/[\w./-]+@[0-9a-f]{40}", step["uses"]), step


def test_nothing_is_published_before_the_tests_have_passed():
    jobs = yaml.safe_load((ROOT / ".github/workflows/release.yaml").read_text("utf-8"))["jobs"]
    assert [job.get("uses") for job in jobs.values() if "needs" not in job] == ["./.github/workflows/test.yaml"]


@pytest.mark.slow
def test_the_install_steps_install_pullback_without_the_sandbox(tmp_path: Path) -> None:
    source = tmp_path / "src"
    source.mkdir()
    files = subprocess.run(
        ["git", "ls-files", "pyproject.toml", "README.md", "LICENSE", *LOCKS, "daemon"],
        cwd=ROOT, check=True, capture_output=True, text=True,
    ).stdout.splitlines()  # fmt: skip
    for name in files:
        if not name.startswith("daemon/sandbox/"):
            (source / name).parent.mkdir(parents=True, exist_ok=True)
            (source / name).write_bytes((ROOT / name).read_bytes())
    venv.create(tmp_path / "opt", with_pip=True)
    python = tmp_path / "opt/bin/python"
    environment = {name: value for name, value in os.environ.items() if name != "SSL_CERT_FILE"}  # see conftest.py

    def pip(*arguments: str) -> None:
        subprocess.run(
            [python, "-m", "pip", "install", "--quiet", *arguments],
            cwd=source, env=environment, check=True, timeout=300,
        )  # fmt: skip

    for name in LOCKS:
        pip("--require-hashes", "-r", name)
    pip("--no-index", "--no-deps", "--no-build-isolation", ".")
    version = subprocess.run([tmp_path / "opt/bin/pullback", "--version"], check=True, capture_output=True, text=True)
    assert version.stdout.startswith("pullback ")
    demo = subprocess.run(
        [tmp_path / "opt/bin/pullback", "demo"], cwd=tmp_path, capture_output=True, text=True, check=False, timeout=60
    )
    assert demo.returncode == 1
    assert "the demo is not installed" in demo.stderr
