"""``pullback unprotect``: shows what it removes and gives back, asks, and says what is left.

- Without a name, the command leaves the canaries of other installations alone, unless theirs no longer exists.
- What canaries share is removed only if the user may read all watched namespaces.
- With ``-o``, the command only prints the changes for Git.
- The exit code is 1 if the person declines, or if something still depends on Pullback.
"""

import argparse
import asyncio
from collections.abc import Mapping

from daemon.app.cluster_view import ClusterView
from daemon.cli import cluster, protections
from daemon.cli.commands import protect, uninstall
from daemon.cli.output import terminal
from daemon.cli.status_reader import Selection
from daemon.cluster.store import Store
from daemon.kubernetes.client import KubernetesClient
from daemon.model.canary import CanaryRef
from daemon.model.resources import CONFIG_MAPS, Resource
from daemon.settings import Settings
from daemon.setup.protect import changes, removal, service_marks
from daemon.setup.protect.changes import Removal
from daemon.setup.protect.hand_back import HandBack
from daemon.setup.protect.installation import Installation
from daemon.util import errors


def run_unprotect(options: argparse.Namespace) -> int:
    """Runs the command, and returns its exit code."""
    settings, selection = protect.read_selection(options)
    if options.uninstall and (selection.name or selection.namespace or options.output):
        raise errors.ConfigurationError("--uninstall needs --all, without a namespace or -o")
    if options.uninstall:
        return asyncio.run(uninstall.run(settings, protect.name_daemon(options), options.job))
    return asyncio.run(_unprotect(settings, selection, options))


async def _read_widest(
    settings: Settings, client: KubernetesClient, namespace: str | None
) -> tuple[ClusterView, list[Resource], bool]:
    """Reads all watched namespaces if the user may read them, and else only ``namespace``.

    Returns the view, the kinds that it lacks, and whether it has everything.
    """
    if namespace and (watched := settings.kubernetes.namespaces):
        settings = cluster.with_namespaces(settings, sorted({*watched, namespace}))
    if not namespace:
        view, refused = await _read(settings, client)
        return view, refused, not refused

    try:
        view, refused = await _read(settings, client)
        if not refused:
            return view, refused, True
    except errors.Rejected:
        pass  # the user may still be allowed to read the one namespace

    view, refused = await _read(cluster.with_namespaces(settings, [namespace]), client)
    return view, refused, False


async def _read(settings: Settings, client: KubernetesClient) -> tuple[ClusterView, list[Resource]]:
    """Reads the namespaces of the settings. Returns the view, and the kinds that the user may not list."""
    refused: list[Resource] = []
    view = await cluster.read_cluster(settings, client, on_refusal=refused.append)
    return view, refused


async def _find_of_others(client: KubernetesClient, view: ClusterView, daemon: str) -> dict[CanaryRef, str]:
    """The canaries of other installations. Those of one that no longer exists are left to this command."""
    others = removal.find_of_others(view.store, daemon)
    removed = {installation for installation in set(others.values()) if not await _may_exist(client, installation)}
    return {ref: installation for ref, installation in others.items() if installation not in removed}


async def _may_exist(client: KubernetesClient, installation: str) -> bool:
    """Whether the ConfigMap of an installation exists, or the user may not read it."""
    namespace, _, name = installation.partition("/")
    try:
        return await changes.find(client, CONFIG_MAPS, namespace, name or "pullback") is not None
    except errors.Rejected:
        return True


def _select(
    store: Store, selection: Selection, installation: Installation | None, others: Mapping[CanaryRef, str]
) -> set[CanaryRef]:
    """The canaries to unprotect, under all names of their services. Raises an error if a given name matches none.

    A protected canary can be absent from the cluster, so the marks of the installation and of Services count too.
    """
    known = {canary.ref for canary in store.canaries()}
    if installation is not None:
        known |= installation.protected
    known |= service_marks.list_marked(store)

    named = (ref for ref in known - others.keys() if selection.includes(ref) or selection.finds(store, ref))
    selected = service_marks.add_other_names(store, named)
    if selection.name and not selected:
        raise cluster.no_canary(CanaryRef(selection.namespace or "", selection.name))
    return selected


async def _unprotect(settings: Settings, selection: Selection, options: argparse.Namespace) -> int:
    """Plans the removal, asks, and applies it. Returns the exit code."""
    daemon = protect.name_daemon(options)
    async with cluster.connect(settings) as client:
        installation = await protect.find_installation(client, options)
        has_daemon = installation is not None
        scope = settings if installation is None else installation.settings
        view, refused, is_complete = await _read_widest(scope, client, selection.namespace)

        others = {} if selection.name else await _find_of_others(client, view, daemon)
        selected = _select(view.store, selection, installation, others)

        def is_selected(ref: CanaryRef) -> bool:
            return (selection.includes(ref) or ref in selected) and ref not in others

        hand_back = HandBack(client, view, daemon, has_daemon=has_daemon)
        planned = await removal.plan(hand_back, installation, is_selected, settings=scope, is_complete=is_complete)
        planned.failures += removal.describe_unread(view, () if selection.name else refused, is_selected)
        planned.notes += [
            f"{ref} stays with the installation {other}" for ref, other in others.items() if selection.includes(ref)
        ]

        if options.output:
            return _print_for_git(planned)
        if not protect.confirm(planned.changes, "unprotect", options):
            return 1

        await protections.forget(client, selected)
        await planned.apply(lambda _: None)
        if installation is not None and not planned.failures:
            await installation.mark(selected, is_protected=False)

    subject = f"{selection.namespace}/{selection.name}" if selection.name else "Each canary"
    return _report(planned, f"{subject} of {daemon}" if others else subject, has_daemon=has_daemon)


def _print_for_git(planned: Removal) -> int:
    """Prints the changes without making them, and warns of each failure. Returns the exit code."""
    protect.print_for_git(planned.changes)
    for failure in planned.failures:
        terminal.print_warning(failure)
    return 1 if planned.failures else 0


def _report(result: Removal, subject: str, *, has_daemon: bool) -> int:
    """Says whether ``subject`` still needs Pullback. Returns the exit code."""
    for note in result.notes:
        terminal.print_text(note)

    if result.problems:
        lines = ["Pullback is still needed. Run this command again afterwards:", *result.problems]
        terminal.print_text("\n  ".join(lines))
        return 1

    if has_daemon:
        terminal.print_text("While Pullback watches a namespace, an alert that reaches it still sets a canary to 0%.")
    terminal.print_text(f"{subject} can be released without Pullback")
    return 0
