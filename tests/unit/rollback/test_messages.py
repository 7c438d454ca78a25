"""Printed commands work in a shell and contain the missing patch."""

import json
import shlex

from hypothesis import given
from hypothesis import strategies as st

from daemon.model.canary import CanaryRef
from daemon.model.route import PatchOperation, RoutePatch, RouteRef
from daemon.rollback.policy import messages
from tests.support.builders import samples


def patch(ref: RouteRef, *operations: PatchOperation) -> RoutePatch:
    return RoutePatch(ref, operations, (), ())


def test_each_route_above_zero_has_one_command() -> None:
    other = RouteRef("VirtualService", "shop", "gateway")
    commands = messages.zero_commands(
        samples.snapshot(routes=(samples.route(10), samples.route(0), samples.route(5, ref=other)))
    )
    assert [shlex.split(command)[:6] for command in commands] == [
        ["kubectl", "patch", "virtualservices.networking.istio.io", "podinfo", "-n", "shop"],
        ["kubectl", "patch", "virtualservices.networking.istio.io", "gateway", "-n", "shop"],
    ]


def test_for_routes_at_zero_the_commands_show_the_routes() -> None:
    (command,) = messages.zero_commands(samples.snapshot(routes=(samples.route(0),)))
    assert shlex.split(command) == [
        "kubectl", "get", "virtualservices.networking.istio.io", "podinfo", "-n", "shop", "-o", "jsonpath={.spec}",
    ]  # fmt: skip


def test_without_routes_there_is_no_command() -> None:
    assert messages.zero_commands(samples.snapshot(routes=())) == []
    assert messages.zero_commands(samples.snapshot(canary=None, routes=())) == []


texts = st.text(st.characters(exclude_categories=["Cs"], exclude_characters="\0"), max_size=20)


@given(texts, texts, texts)
def test_a_shell_reads_one_command_for_any_values(name: str, namespace: str, value: str) -> None:
    operations = (PatchOperation("test", "/spec", {"host": value}), PatchOperation("remove", "/spec/http/0/mirror"))
    arguments = shlex.split(messages.patch_command(patch(RouteRef("VirtualService", namespace, name), *operations)))
    assert arguments[:7] == [
        "kubectl",
        "patch",
        "virtualservices.networking.istio.io",
        name,
        "-n",
        namespace,
        "--type=json",
    ]
    assert arguments.pop(7) == "--field-manager=pullback"
    assert (arguments[7], len(arguments)) == ("-p", 9)
    assert json.loads(arguments[8]) == [operation.as_json() for operation in operations]


@given(st.text(min_size=1), st.text(min_size=1))
def test_pullback_commands_quote_any_name(name: str, namespace: str) -> None:
    arguments = shlex.split(messages.pullback_command("revert", CanaryRef(namespace, name)))
    assert arguments == ["pullback", "revert", name, "-n", namespace]
