"""``pullback protect``: shows the changes, asks, and makes them."""

import argparse
import asyncio
import sys
import textwrap
from collections.abc import Sequence
from typing import Any

from daemon.app import command_connection
from daemon.app.command_connection import CommandConnection
from daemon.app.dependencies import Dependencies
from daemon.cli import arguments, cluster, gitops, protections
from daemon.cli.output import protect_report, terminal
from daemon.cli.status_reader import Selection
from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.records.revision_lists import NO_CANARY
from daemon.model.canary import Canary, CanaryRef
from daemon.model.probe import MAX_PROBES
from daemon.model.resources import CONFIG_MAPS, FLAGGER_CANARY, SERVICES, Resource
from daemon.monitoring.access import Access
from daemon.settings import Settings
from daemon.setup.doctor import mutual_tls
from daemon.setup.protect import changes, first_release, monitoring, service_marks, verification
from daemon.setup.protect.additions import Additions
from daemon.setup.protect.changes import Change, MissingError
from daemon.setup.protect.fleet import Fleet
from daemon.setup.protect.installation import Installation
from daemon.setup.protect.monitoring import Endpoint
from daemon.setup.protect.pod_access import PodAccess
from daemon.util import errors
from daemon.util.parsing import yaml_writer
from daemon.util.parsing.lenient import at, sequence

_LINKERD_ROUTES = Resource("policy.linkerd.io", "v1beta3", "httproutes", "HTTPRoute")


def run_protect(options: argparse.Namespace) -> int:
    settings, selection = read_selection(options)
    if options.probe and options.all:
        raise errors.ConfigurationError("--probe names paths of one service, so it needs a name instead of --all")
    if len(options.probe) > MAX_PROBES:
        raise errors.ConfigurationError(f"expected --probe at most {MAX_PROBES} times")
    try:
        return asyncio.run(_protect(settings, selection, options))
    except (MissingError, errors.ExternalError) as error:
        state = "is not protected" if selection.name and isinstance(error, MissingError) else "could not be verified"
        subject = f"{selection.namespace}/{selection.name}" if selection.name else "The protection"
        terminal.print_text(f"{subject} {state}: {error}", sys.stderr if options.output else None)
        return 1


def read_selection(options: argparse.Namespace) -> tuple[Settings, Selection]:
    is_all = options.all
    if bool(options.name) == is_all:
        raise errors.ConfigurationError("expected either the name of a canary or --all")
    settings = arguments.select_cluster(Settings(), options)
    return settings, Selection(
        options.name, options.namespace if is_all else arguments.read_namespace(options, settings)
    )


async def _protect(settings: Settings, selection: Selection, options: argparse.Namespace) -> int:
    async with cluster.connect(settings) as client:
        installation = await find_installation(client, options)
        if installation is None:
            raise MissingError(
                f"there is no installation {name_daemon(options)}; install the chart, or set --installation"
            )
        async with command_connection.connect(
            installation.settings.model_copy(update={"kubernetes": settings.kubernetes})
        ) as connection:
            fleet = await _read_fleet(installation, connection, selection, options)
            unused = await _expect_canaries(fleet, selection)
            await _warn_of_unread_routes(client, selection)
            return await _protect_fleet(fleet, _select_canaries(fleet, selection, unused, options), options)


async def _warn_of_unread_routes(client: KubernetesClient, selection: Selection) -> None:
    """Warns of HTTPRoutes of Linkerd with several backends.

    Linkerd has a kind of the same name as the Gateway API. A canary in it would only be reported as missing.
    """
    try:
        routes, _ = await client.list(_LINKERD_ROUTES, selection.namespace)
    except errors.ExternalError:
        return  # most clusters do not have this kind
    for route in routes:
        ref = CanaryRef(route["metadata"]["namespace"], route["metadata"]["name"])
        backends = (sequence(at(rule, "backendRefs")) for rule in sequence(at(route, "spec", "rules")))
        if any(len(entries) > 1 for entries in backends):
            terminal.print_warning(
                f"Pullback does not read the HTTPRoute {ref}, because it has the API group {_LINKERD_ROUTES.group}; "
                "use gateway.networking.k8s.io"
            )


async def _expect_canaries(fleet: Fleet, selection: Selection) -> set[CanaryRef]:
    """Adds the canaries before their first release to the store. Returns the routes that ``--all`` leaves out, because
    nothing runs."""
    store = fleet.store
    if selection.name:
        await first_release.expect_canaries(store, [CanaryRef(selection.namespace or "", selection.name)])
        return set()
    known = {canary.ref for canary in store.canaries()}
    await first_release.expect_canaries(store, list(filter(selection.includes, first_release.list_prepared(store))))
    guessed = [canary for canary in store.canaries() if canary.ref not in known]
    unused = {canary.ref for canary in store.canaries() if canary.is_between_routes}
    for canary in guessed:
        if await first_release.lacks_stable_pods(fleet.installation, store, canary):
            terminal.print_warning(
                f"the route {canary.ref} is not protected, because its stable version has no ready pods; "
                "run this command again when it has some"
            )
            unused.add(canary.ref)
    return unused


async def _protect_fleet(fleet: Fleet, canaries: Sequence[Canary], options: argparse.Namespace) -> int:
    with terminal.ProgressLine("Reading the metrics of the canaries"):
        planned = await fleet.plan(canaries, gates=options.gates, url=options.url)
    if options.name and not fleet.possible:
        raise MissingError(fleet.plans[0].missing)

    for warning in protect_report.list_warnings(fleet.plans):
        terminal.print_warning(warning)
    installation = fleet.installation
    urls = [str(one) for one in (fleet.alertmanager, fleet.prometheus) if one]
    for one in await mutual_tls.examine(
        installation.settings, installation.client, store=fleet.store, canaries=canaries, urls=urls
    ):
        terminal.print_warning(f"{one.observed}; {one.fix}")
    await gitops.warn_about_setup(installation.settings, installation.client, fleet.store, canaries)

    if options.output == "rules":
        return _print_rules(fleet)
    if options.output:
        if fleet.unloaded_groups:
            sys.stdout.write("# Add the file that -o rules prints to the rule_files of Prometheus.\n")
        print_for_git(planned)
        return 0

    terminal.print_text(protect_report.describe_found(fleet))
    try:
        is_applied = await _apply(planned, "protect", options)
    except errors.Conflict:
        terminal.print_text("Another client has changed an object meanwhile.")
        is_applied = await _apply(await fleet.plan(canaries, gates=options.gates, url=options.url), "protect", options)
    if not is_applied:
        return 1

    await protections.remember(installation, (one.canary for one in fleet.possible))
    await fleet.mark()
    with terminal.ProgressLine("Verifying") as progress:
        await verification.verify(fleet, Dependencies().clock, options.timeout, progress.update)
    terminal.print_text(protect_report.describe_one(fleet) if options.name else protect_report.describe_all(fleet))
    return 1 if any(one.missing for one in fleet.plans) else 0


def name_daemon(options: argparse.Namespace) -> str:
    return str(options.installation or "pullback/pullback")


async def find_installation(client: KubernetesClient, options: argparse.Namespace) -> Installation | None:
    namespace, name = name_daemon(options).split("/")
    found = await changes.find(client, CONFIG_MAPS, namespace, name)
    return None if found is None else Installation(client, found, cluster.parse_installation(found))


async def _read_fleet(
    installation: Installation, connection: CommandConnection, selection: Selection, options: argparse.Namespace
) -> Fleet:
    watched = installation.settings.kubernetes.namespaces
    if watched and selection.namespace and selection.namespace not in watched:
        raise MissingError(
            f"Pullback does not watch the namespace {selection.namespace}; add it to rbac.namespaces of the chart"
        )

    # First, so that a canary that is created and protected meanwhile does not seem deleted.
    additions = await Additions.read(installation.client, str(installation))
    refused: list[Resource] = []
    settings = installation.settings
    client = installation.client
    view = await cluster.read_cluster(settings, client, about=NO_CANARY, on_refusal=refused.append)

    unreadable = {one.namespace for one in view.unreadable.all()}
    known = set() if selection.name or refused else installation.protected | additions.canaries
    deleted = {
        ref
        for ref in filter(selection.includes, known - service_marks.list_marked(view.store))
        if ref.namespace not in unreadable and not view.store.canary(ref)
    }
    return Fleet(
        installation,
        view.store,
        additions,
        *await _find_monitoring(connection, options),
        deleted=deleted,
        pods=PodAccess(connection.api, connection.session),
        probes=options.probe,
    )


def _select_canaries(
    fleet: Fleet, selection: Selection, unused: set[CanaryRef], options: argparse.Namespace
) -> list[Canary]:
    known = sorted(
        (one for one in fleet.store.canaries() if not (one.is_drill or one.deleting)), key=lambda one: one.ref
    )
    selected = [one for one in known if selection.finds(fleet.store, one.ref) and one.ref not in unused]

    if selection.name and not selected:
        others = ", ".join([one.ref.name for one in known if one.ref.namespace == selection.namespace][:10])
        ref = CanaryRef(selection.namespace or "", selection.name)
        if any(
            (route.ref.namespace, route.ref.name) == (ref.namespace, ref.name) for route in fleet.store.all_routes()
        ):
            raise MissingError(
                f"{cluster.no_canary(ref)}, because the names in that route do not say which backend is the canary; "
                "name both on the route with the annotations pullback.dev/canary and pullback.dev/stable"
            )
        raise MissingError(f"{cluster.no_canary(ref)}; it has {others or 'none'}")
    if not selected and not fleet.deleted:
        raise MissingError(
            f"there is no canary in {selection.namespace or 'the namespaces that Pullback watches'}; to protect a "
            "service before its first release, give the name of its route object instead of --all"
        )
    if options.gates and not any(one.object_kind.kind == FLAGGER_CANARY.kind for one in selected):
        raise MissingError("--gates adds webhooks of Flagger, which does not control this canary")
    return selected


async def _find_monitoring(
    connection: CommandConnection, options: argparse.Namespace
) -> tuple[Endpoint | None, Endpoint | None]:
    """Finds Prometheus and Alertmanager: in the arguments, else in the daemon's settings, else among the Services."""
    client, api, session, settings = connection
    services: list[dict[str, Any]] = []
    try:
        services, _ = await client.list(SERVICES)
    except errors.Rejected:
        terminal.print_warning("you may not list the Services of all namespaces")

    def find(program: str, configured: str, access: Access, namespace: str = "") -> Endpoint | None:
        def build(url: str) -> Endpoint:
            found = Endpoint(url, services, api=api, session=session, access=access)
            if found.namespace == monitoring.OPENSHIFT_NAMESPACE and not access.bearer_token_file:
                raise MissingError(f"{found} needs a token; see OpenShift in docs/how-to/monitoring.md")
            return found.reached_at(found.url)

        given = getattr(options, program)
        try:
            if configured and not given:
                return build(configured)
            return monitoring.find_endpoint(
                program, url=given or "", services=services, build=build, preferred_namespace=namespace
            )
        except MissingError as error:
            if given:
                raise
            terminal.print_warning(f"protect adds no alert rules: {error}")
            return None

    alertmanager = find(
        "alertmanager", next(iter(settings.alert_polling.alertmanager_urls), ""), settings.alert_polling.access
    )
    configured = settings.prometheus_url_for_checks
    namespace = alertmanager.namespace if alertmanager else ""
    return find("prometheus", configured, settings.prometheus.access, namespace), alertmanager


async def _apply(planned: Sequence[Change], command: str, options: argparse.Namespace) -> bool:
    """Asks for confirmation, and makes the changes. Returns False if the person declines."""
    if not confirm(planned, command, options):
        return False
    for change in planned:
        await change.apply()
    return True


def confirm(planned: Sequence[Change], command: str, options: argparse.Namespace) -> bool:
    if not planned:
        terminal.print_text("Nothing to change.")
        return True
    terminal.print_text(protect_report.describe_changes(planned))
    return bool(options.yes or (terminal.can_confirm(command) and terminal.confirm("Make these changes?")))


def _print_rules(fleet: Fleet) -> int:
    namespaces = sorted({one.canary.ref.namespace for one in fleet.possible})
    groups = [*fleet.render_rules(namespace) for namespace in namespaces]
    if not groups:
        terminal.print_text(
            "There are no rules: they need Prometheus, Alertmanager and metrics of requests.", sys.stderr
        )
        return 1
    sys.stdout.write(yaml_writer.dump_with_blocks({"groups": groups}))
    return 0


def print_for_git(planned: Sequence[Change]) -> None:
    """Prints the changes as manifests for Git. Values of the chart are a comment, so that kubectl accepts the
    output."""
    for change in planned:
        if change.comment:
            sys.stdout.write(f"# {change.comment}\n")
        if change.settings is not None:
            values = yaml_writer.dump({"config": change.settings})
            sys.stdout.write("# Add to the values of Pullback's chart:\n" + textwrap.indent(values, "#   "))
    manifests = [one.manifest for one in planned if one.manifest is not None]
    sys.stdout.write(yaml_writer.dump_all(manifests, explicit_start=True, sort_keys=False, width=1000))
