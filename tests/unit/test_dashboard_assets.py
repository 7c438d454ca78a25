"""The built files of the dashboard: they belong to the sources, and load nothing from elsewhere."""

import hashlib
import json
import re
from pathlib import Path

import pytest

DASHBOARD = Path(__file__).parents[2] / "daemon/server/dashboard"
UI = DASHBOARD / "ui"
STATIC = DASHBOARD / "static"


def source_hash() -> str:
    names = ["build.mjs", "icon.svg", "index.html", "package-lock.json", "package.json", "tsconfig.json"]
    names += [f"src/{path.name}" for path in (UI / "src").iterdir()]
    found = hashlib.sha256()
    for name in sorted(names):
        found.update(f"{name}\n".encode() + (UI / name).read_bytes())
    return found.hexdigest()


def test_the_built_files_belong_to_the_sources() -> None:
    assert (STATIC / "sources.sha256").read_text().strip() == source_hash(), "run `make ui` and commit the result"


def test_the_lock_file_names_no_registry() -> None:
    packages = json.loads((UI / "package-lock.json").read_text())["packages"]
    assert len(packages) > 4
    assert [name for name, one in packages.items() if "resolved" in one] == []
    assert [name for name, one in packages.items() if name and "integrity" not in one] == []


@pytest.mark.parametrize("name", ["index.html", "app.js", "app.css", "icon.svg"])
def test_nothing_is_loaded_from_elsewhere(name: str) -> None:
    text = (STATIC / name).read_text(encoding="utf-8")
    # The names of XML namespaces look like addresses. Browsers do not load them.
    addresses = set(re.findall(r"""(?:https?:)?//[a-z0-9.-]+\.[a-z]+[^\s"'`)]*""", text))
    assert {one for one in addresses if not one.startswith("http://www.w3.org/")} == set()


def test_the_page_has_no_inline_code() -> None:
    page = (STATIC / "index.html").read_text()
    assert re.findall(r"<script(?![^>]*\ssrc=)", page) == []
    assert "<style" not in page
    assert re.findall(r"\s(?:on\w+|style)=", page) == []
