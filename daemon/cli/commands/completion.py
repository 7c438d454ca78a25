"""Shell completion: the scripts that ``pullback completion`` prints, and the names of canaries."""

import argparse
import asyncio
import os
import pathlib
import re
import sys
import threading
from collections.abc import Sequence
from typing import Any

import shtab

from daemon.cli import arguments, parser
from daemon.kubernetes.client import KubernetesClient
from daemon.model.resources import CANARIES, CANARY_REVISIONS, ROLLBACKS, Resource
from daemon.model.rollback import FINISHED
from daemon.util import errors
from daemon.util.parsing.lenient import at, text

_CANARY = {
    "bash": "_pullback_canaries",
    "zsh": "_pullback_canaries",
    "preamble": {
        "bash": """\
_pullback_canaries() {
  pullback __complete "$1" "${COMP_WORDS[@]:1:COMP_CWORD-1}" 2>/dev/null
}""",
        "zsh": """\
_pullback_canaries() {
  compadd -- ${(f)"$(pullback __complete "$PREFIX" "${(@)words[1,CURRENT-1]}" 2>/dev/null)"}
}""",
    },
}
"""The shell functions that complete names of canaries, in the form that shtab expects."""
_CANARY_ARGUMENTS = frozenset({"name", "canary"})


def run_completion(options: argparse.Namespace) -> int:
    root = parser.build_parser()
    _prepare(root)
    sys.stdout.write(shtab.complete(root, shell=options.shell) + "\n")
    return 0


def _prepare(command: argparse.ArgumentParser) -> None:
    """Completes files and canaries, and replaces the long descriptions of commands by their help texts."""
    for action in command._actions:
        if action.type is pathlib.Path:
            action.complete = shtab.FILE  # type: ignore[attr-defined]
        elif action.dest in _CANARY_ARGUMENTS:
            action.complete = _CANARY  # type: ignore[attr-defined]
        if isinstance(action, argparse._SubParsersAction):
            for one in action._choices_actions:
                action.choices[one.dest].description = (one.help or "").replace("%%", "%")
            for subcommand in action.choices.values():
                _prepare(subcommand)


# -- names of canaries, within a time limit and without error messages
#
# The completion scripts call `pullback __complete WORD COMMAND ARGUMENT …`, where WORD is the beginning of the name.

_MAX_SECONDS = 1.0
_ALL_NAMESPACES = frozenset({"status", "history"})
"""Commands that show all namespaces by default."""
_NAME = re.compile(r"[a-z0-9]([-a-z0-9.]*[a-z0-9])?")
"""Matches the names of Kubernetes objects. Shells would expand other texts."""


def print_names(words: Sequence[str], seconds: float = _MAX_SECONDS) -> int:
    """Prints one name per line, and nothing if the cluster does not answer in time."""
    # A plugin for credentials or a name server can block the event loop, so a thread ends the process.
    timer = threading.Timer(seconds, os._exit, (0,))
    timer.daemon = True
    timer.start()
    try:
        names = asyncio.run(_read_names(words, seconds))
    except errors.PullbackError, argparse.ArgumentError:
        return 0
    finally:
        timer.cancel()
    sys.stdout.write("".join(f"{one}\n" for one in sorted(names) if one.startswith(words[0])))
    return 0


async def _read_names(words: Sequence[str], seconds: float) -> set[str]:
    _, command, *others = words
    options = _parse(others)
    namespace = options.namespace
    if namespace is None and command not in _ALL_NAMESPACES:
        namespace = arguments.read_context_namespace(options.kubeconfig, options.context)
    client = await KubernetesClient.connect(kubeconfig=options.kubeconfig, context=options.context, timeout=seconds)
    async with client:
        if command == "release":
            active = [one for one in await _list(client, ROLLBACKS, namespace) if _is_active(one)]
            return _names_in_spec(active)
        canaries, revisions = await asyncio.gather(
            _list(client, CANARIES, namespace), _list(client, CANARY_REVISIONS, namespace)
        )
    return {one["metadata"]["name"] for one in canaries} | _names_in_spec(revisions)


def _parse(words: Sequence[str]) -> argparse.Namespace:
    """Reads the options that select cluster and namespace. Bash passes ``--context=NAME`` as three words. Raises
    ``ArgumentError``."""
    parser = argparse.ArgumentParser(add_help=False, exit_on_error=False, allow_abbrev=False)
    parser.add_argument("-n", "--namespace")
    parser.add_argument("--kubeconfig", type=lambda path: pathlib.Path(path).expanduser())
    parser.add_argument("--context")
    return parser.parse_known_args([one for one in words if one != "="])[0]


async def _list(client: KubernetesClient, resource: Resource, namespace: str | None) -> list[dict[str, Any]]:
    """Lists the objects of a resource. Empty if the resource is not installed or not permitted."""
    try:
        return (await client.list(resource, namespace))[0]
    except errors.NotFound, errors.Rejected:
        return []


def _is_active(rollback: dict[str, Any]) -> bool:
    return at(rollback, "status", "phase") not in {phase.value for phase in FINISHED}


def _names_in_spec(records: Sequence[dict[str, Any]]) -> set[str]:
    """The names of the canaries in Rollback and CanaryRevision objects. Invalid names are left out, because only the
    CRD checks them."""
    names = {text(at(record, "spec", "canaryRef", "name")) for record in records}
    return {one for one in names if _NAME.fullmatch(one)}
