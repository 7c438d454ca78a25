"""`make` installs exact versions. If one of these tests fails, run `make lock`."""

import tomllib
from pathlib import Path

import pytest
from packaging.requirements import Requirement
from packaging.utils import canonicalize_name

ROOT = Path(__file__).parents[2]


def read_versions(file_name):
    """The pinned version of each package that this Python installs."""
    lines = (ROOT / file_name).read_text("utf-8").splitlines()
    versions = {}
    # Other lines have a hash or a comment.
    for requirement in (Requirement(line.rstrip(" \\")) for line in lines if line[:1].isalnum()):
        (pin,) = requirement.specifier
        assert pin.operator == "==", requirement
        if requirement.marker is None or requirement.marker.evaluate():
            versions[canonicalize_name(requirement.name)] = pin.version
    assert versions
    return versions


def test_each_package_of_the_project_has_a_version_within_its_range():
    pyproject = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))
    declared = pyproject["build-system"]["requires"] + pyproject["project"]["dependencies"]
    for extra in pyproject["project"]["optional-dependencies"].values():
        declared += extra

    versions = read_versions("constraints.lock")

    for requirement in map(Requirement, declared):
        if requirement.name != "pullback":
            assert versions[canonicalize_name(requirement.name)] in requirement.specifier, requirement


@pytest.mark.parametrize(
    "file_name", ["requirements.lock", "requirements-build.lock", "tests/exporters/requirements.txt"]
)
def test_the_constraints_agree_with_the_image_and_the_exporters(file_name):
    assert read_versions(file_name).items() <= read_versions("constraints.lock").items()


def test_the_constraints_name_no_registry():
    assert "://" not in (ROOT / "constraints.lock").read_text("utf-8")
