"""The permission to impersonate the people who use buttons in Slack."""

from typing import Any

import pytest

from tests.chart.rendering import MINIMAL, Values, of, render, the

ROLE = "pullback-impersonation"


def values(*users: str, **people: Any) -> Values:
    buttons = {"app_token_file": "/app", "users": {f"U{number}": user for number, user in enumerate(users)}}
    slack = {"kind": "slack", "token_file": "/bot", "channel": "C1", "buttons": buttons}
    channels = {"team": slack, "other": slack, "events": {"kind": "kubernetes-events"}}
    return {**MINIMAL, "people": people, "config": {"notices": {"channels": channels}}}


def test_pullback_can_impersonate_only_the_configured_users() -> None:
    manifests = render(values("bob@example.com", "ada@example.com", allowImpersonation=True))
    assert the(manifests, "ClusterRole", ROLE)["rules"] == [
        {
            "apiGroups": [""],
            "resources": ["users"],
            "resourceNames": ["ada@example.com", "bob@example.com"],
            "verbs": ["impersonate"],
        }
    ]
    binding = the(manifests, "ClusterRoleBinding", ROLE)
    assert binding["roleRef"]["name"] == ROLE
    assert binding["subjects"] == [{"kind": "ServiceAccount", "name": "pullback", "namespace": "pullback"}]


@pytest.mark.parametrize(
    "given",
    [
        values("ada@example.com"),
        values(allowImpersonation=True),  # a rule without names would allow all users
        {**MINIMAL, "people": {"allowImpersonation": True}},
        {**values("ada@example.com", allowImpersonation=True), "rbac": {"namespaces": ["shop"], "create": False}},
    ],
)
def test_otherwise_pullback_impersonates_nobody(given: Values) -> None:
    manifests = render(given)
    assert "impersonate" not in str(manifests)
    assert not of(manifests, "ClusterRole", ROLE)
