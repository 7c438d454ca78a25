"""Wildcards in a Docker configuration match as they do for a kubelet."""

import pytest

from daemon.release.gates.checks.registry import find_login, parse_image

KEYS = ("*.azurecr.io", "a.azurecr.io", "*.dkr.ecr.*.amazonaws.com", "*-docker.pkg.dev/shop", "*.example:5000")


@pytest.mark.parametrize(
    ("image", "key"),
    [
        ("shop.azurecr.io/app", KEYS[0]),
        ("a.azurecr.io/app", KEYS[1]),
        ("1.dkr.ecr.eu-west-1.amazonaws.com/app", KEYS[2]),
        ("europe-docker.pkg.dev/shop/app", KEYS[3]),
        ("r.example:5000/app", KEYS[4]),
        ("europe-docker.pkg.dev/shopping/app", None),
        ("a.b.azurecr.io/app", None),
        ("shop.azurecr.io.example/app", None),
        ("r.example/app", None),
    ],
)
def test_wildcards(image, key):
    assert find_login({one: (one, "") for one in KEYS}, parse_image(image)) == (key and (key, ""))
