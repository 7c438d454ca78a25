"""What a version changes."""

import pytest

from daemon.oncall.status.policy.template_changes import describe_changes


def template(*sidecars, pod=None, **container):
    return {
        "spec": {"containers": [{"name": "app", "image": "r.example/app:1", **container}, *sidecars], **(pod or {})}
    }


def host(**value):
    return template(env=[{"name": "HOST", **value}])


def from_secret(name):
    return host(valueFrom={"secretKeyRef": {"name": name, "key": "host"}})


@pytest.mark.parametrize(
    ("old", "new", "expected"),
    [
        (template(), template(name="canary", resources={}), []),
        (from_secret("db-primary"), from_secret("db"), []),
        (host(value="db-primary"), host(value="db"), ["variable HOST: db-primary -> db"]),
        (template(), from_secret("db"), ["variable HOST: (not set) -> (secretKeyRef db/host)"]),
        (host(), template(), ['variable HOST: "" -> (not set)']),
        (template(), template(image="s.example/app:1"), ["image r.example/app:1 -> s.example/app:1"]),
        (template(args=["-v"]), template(args=["-v", "--pool", "1"]), ["argument (none) -> --pool 1"]),
        (template(), template(pod={"nodeSelector": {"a": "b"}}), ["pod settings: nodeSelector"]),
        (
            template(),
            template({"name": "proxy", "image": "proxy:2"}, resources={"limits": {"memory": "1Mi"}}),
            ["container proxy: added, with proxy:2", "app: settings: resources"],
        ),
    ],
)
def test_each_change_has_a_line(old, new, expected):
    assert describe_changes(old, new) == expected
