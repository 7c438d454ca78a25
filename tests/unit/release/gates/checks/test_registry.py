"""Names of container images, and credentials for their registries."""

import json
from pathlib import Path

import pytest

from daemon.release.gates.checks.registry import find_login, parse_image, read_docker_config

DIGEST = "sha256:" + "ab" * 32


@pytest.mark.parametrize(
    ("image", "host", "repository", "tag", "digest"),
    [
        ("nginx", "registry-1.docker.io", "library/nginx", "latest", ""),
        ("nginx:1.27", "registry-1.docker.io", "library/nginx", "1.27", ""),
        ("acme/app", "registry-1.docker.io", "acme/app", "latest", ""),
        ("docker.io/nginx", "registry-1.docker.io", "library/nginx", "latest", ""),
        ("index.docker.io/acme/app:1", "registry-1.docker.io", "acme/app", "1", ""),
        ("ghcr.io/acme/app:v1.2_3", "ghcr.io", "acme/app", "v1.2_3", ""),
        ("localhost/app", "localhost", "app", "latest", ""),
        ("registry.local:5000/team/sub/app:1", "registry.local:5000", "team/sub/app", "1", ""),
        ("registry:5000/app", "registry:5000", "app", "latest", ""),
        (f"ghcr.io/acme/app@{DIGEST}", "ghcr.io", "acme/app", "", DIGEST),
        (f"ghcr.io/acme/app:1@{DIGEST}", "ghcr.io", "acme/app", "1", DIGEST),
        ("[::1]:5000/app:1", "[::1]:5000", "app", "1", ""),
    ],
)
def test_image_names_are_parsed_as_docker_parses_them(
    image: str, host: str, repository: str, tag: str, digest: str
) -> None:
    found = parse_image(image)
    assert (found.host, found.repository, found.tag, found.digest) == (host, repository, tag, digest)
    assert found.version == (digest or tag)


@pytest.mark.parametrize(
    "image",
    [
        "", "Nginx", "nginx:", "nginx:a b", "a//b", "/a", "a/", "nginx@sha256:abc", "nginx@", "nginx@md5:" + "a" * 32,
        "--help", "a.example/../b", "a.example/x:" + "t" * 129, "x" * 600, "a.example/a?b=c", "a.example/a#b", "a:1:2",
    ],
)  # fmt: skip
def test_an_invalid_image_name(image: str) -> None:
    with pytest.raises(ValueError, match="expected an image such as"):
        parse_image(image)


def test_an_image_of_docker_hub_with_its_digest() -> None:
    assert parse_image("nginx").with_digest(DIGEST) == f"docker.io/library/nginx@{DIGEST}"


def test_the_login_with_the_longest_matching_path_is_used(tmp_path: Path) -> None:
    path = tmp_path / "config.json"
    auths = {
        "https://index.docker.io/v1/": {"auth": "aHViOnB3"},
        "ghcr.io": {"username": "all", "password": "1"},
        "https://ghcr.io/acme": {"username": "acme", "password": "2"},
        "ghcr.io/acme/a": {"username": "a", "password": "3"},
        "other.example": {},
    }
    path.write_text(json.dumps({"auths": auths}), "utf-8")
    logins = read_docker_config(path)

    def user(image: str) -> str | None:
        login = find_login(logins, parse_image(image))
        return None if login is None else login[0]

    assert user("nginx") == "hub"
    assert user("ghcr.io/acme/app") == "acme"
    assert user("ghcr.io/acme/a") == "a"
    assert user("ghcr.io/acmelike/app") == "all"
    assert user("ghcr.io.evil.example/acme/app") is None
    assert user("other.example/app") is None
