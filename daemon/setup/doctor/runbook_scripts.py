"""Examines shell scripts that people use for rollbacks."""

import re
from collections.abc import Iterator

from daemon.setup.doctor.documents import Script
from daemon.setup.doctor.examination import Finding, fail, warn

_HELM_UPGRADE = re.compile(r"\bhelm\s+upgrade\b")
_WAIT_OPTION = re.compile(r"(^|\s)--(wait|atomic)\b")
_SETS_WEIGHT = re.compile(r"weight=")
_SETS_ZERO = re.compile(r"weight=0\b")
_DELETES_PODS = re.compile(r"\bkubectl\s+(?:-\S+\s+\S+\s+)*delete\s+(pods?|po)\b")
_REMOVES_STABLE = re.compile(r"\bkubectl\s+scale\b.*(stable|primary)\b.*--replicas[= ]0\b")
_CALLS_SLACK = re.compile(r"\bcurl\b.*slack\.com/api/")
_CONTENT_TYPE = re.compile(r"content-type", re.IGNORECASE)


def examine(script: Script) -> list[Finding]:
    return [*_examine_command(f"{script.source}:{line}", command) for line, command in split_commands(script)]


def find_weight_command(script: Script) -> str:
    """The ``helm upgrade`` command that sets the canary's weight to 0, with its position. Empty if there is none."""
    for line, command in split_commands(script):
        if _HELM_UPGRADE.search(command) and _SETS_ZERO.search(command):
            return f"`helm upgrade` at {script.source}:{line}"
    return ""


def split_commands(script: Script) -> Iterator[tuple[int, str]]:
    """Yields each command of the script with its first line. Continued lines are joined, and comments are left out."""
    first_line = 0
    command = ""
    for number, line in enumerate(script.text.splitlines(), script.line):
        if not command:
            first_line = number
            if line.lstrip().startswith("#"):
                continue
        command += line.strip().removeprefix("$ ").removesuffix("\\") + " "
        if not line.rstrip().endswith("\\"):
            if command.strip():
                yield first_line, command.strip()
            command = ""
    if command.strip():
        yield first_line, command.strip()


def _examine_command(where: str, command: str) -> Iterator[Finding]:
    if _HELM_UPGRADE.search(command) and _WAIT_OPTION.search(command) and _SETS_WEIGHT.search(command):
        is_rollback = bool(_SETS_ZERO.search(command))
        report = fail if is_rollback else warn
        yield report(
            id="runbook/helm-wait",
            where=where,
            observed="`helm upgrade --wait` changes the weight: it waits up to 5 minutes for "
            "pods, and fails while the canary's pods crash. With `set -e`, the script then stops",
            expected="a single write to the route, without waiting",
            fix="pullback rollback NAME -n NAMESPACE --reason …" if is_rollback else "let Flagger change the weights",
        )

    if found := _DELETES_PODS.search(command):
        yield fail(
            id="runbook/delete-pods",
            where=where,
            observed=f"`kubectl delete {found[1]}` does not stop the canary: its Deployment creates new pods",
            expected="a weight of 0, and a workload that is scaled down after Flagger reports Failed",
            fix="Pullback does this. Without it, after Failed: kubectl scale deployment NAME -n NAMESPACE --replicas=0",
        )

    if _REMOVES_STABLE.search(command):
        yield warn(
            id="runbook/stable-scaled-down",
            where=where,
            observed="the stable version is scaled to 0, so a rollback is not possible",
            expected="stable pods until the new version is promoted",
            fix="let Flagger promote the canary, and keep the primary",
        )

    if _CALLS_SLACK.search(command) and not _CONTENT_TYPE.search(command):
        yield warn(
            id="runbook/slack-json",
            where=where,
            observed="the request to Slack has no Content-Type, and a quote in a variable makes its JSON invalid",
            expected="a client that encodes JSON",
            fix="use notices.channels with kind: slack",
        )
