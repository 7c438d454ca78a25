"""Runs the daemon (``serve``, ``demo``) and sets it up (``check-config``, ``hooks``, ``doctor``, ``drill``)."""

import argparse
import asyncio
import base64
import pathlib
import sys

from daemon import settings
from daemon.cli import arguments, cluster, parser
from daemon.cli.output import terminal
from daemon.cli.output.terminal import ProgressLine
from daemon.kubernetes.flagger.canary import build_webhooks
from daemon.model.resources import Resource
from daemon.server.authentication import WebhookAuthenticator, webhook_password
from daemon.settings import Settings
from daemon.util import errors
from daemon.util.parsing import yaml_writer
from daemon.util.parsing.lenient import mapping

# Each command needs only some of these.
lazy from daemon.app import runtime
lazy from daemon.cli import chart_values
lazy from daemon.setup.doctor import analysis, engine, examination
lazy from daemon.setup.drill import runner
lazy from daemon.setup.drill.progress import format_result


def run_serve(options: argparse.Namespace) -> int:
    return asyncio.run(runtime.run(arguments.load_settings(options)))


def run_check_config(options: argparse.Namespace) -> int:
    """Runs ``pullback check-config``. Raises ``ConfigurationError`` if ``serve`` would not start with this file."""
    path = options.file or options.config
    text = settings.read_file(path) if path else b""
    if (values := chart_values.read(text, str(path))) is not None:
        if repeated := chart_values.find_repeated_key(text, str(path)):
            terminal.print_warning(repeated)
        loaded = chart_values.check(values, str(path))
    else:
        loaded = settings.load(path)
        runtime.validate_settings(loaded)
    for finding in analysis.find_query_problems(examination.build_context(loaded)):
        terminal.print_warning(f"{finding.where}: {finding.observed}; {finding.fix}")
    terminal.print_text(f"{path or 'built-in defaults'}: ok, {len(loaded.policy.rules)} alert rules")
    return 0


def run_demo(options: argparse.Namespace) -> int:
    try:
        from daemon.sandbox.demo import command  # noqa: PLC0415 - the image does not contain the sandbox
    except ModuleNotFoundError as error:
        terminal.print_error(f"the demo is not installed ({error}); in a checkout: pipx install --force '.[demo]'")
        return 1
    if not 0 < options.errors <= 1:
        terminal.print_error("--errors: expected a fraction above 0 and at most 1")
        return 2
    code: int = command.run_demo(keep=options.keep, alerting=not options.no_alerting, error_share=options.errors)
    return code


# -- connecting Pullback, and testing the setup

_SECRETS = Resource("", "v1", "secrets", "Secret")
_KEY = "secret"
_HEADER = """\
# spec.analysis.webhooks of every Canary in namespace {namespace}.
# The credentials are valid for this namespace only. Everybody who can read the Canary can read them.
"""


def run_hooks(options: argparse.Namespace) -> int:
    settings = arguments.load_settings(options)
    password = _read_password_from_files(settings, options.namespace, options.secret_file)
    if password is None:
        password = webhook_password(asyncio.run(_read_secret(settings, options.secret)), options.namespace)
    webhooks = build_webhooks(options.url, options.namespace, password, with_counted=options.all)
    document = yaml_writer.dump(webhooks, sort_keys=False, width=1000)
    sys.stdout.write(_HEADER.format(namespace=options.namespace) + document)
    return 0


def _read_password_from_files(settings: Settings, namespace: str, secret_file: pathlib.Path | None) -> str | None:
    """Derives the webhook password of a namespace from a secret file. Raises ``ConfigurationError``.

    Returns None if the configuration names no files, or files that exist only in the pod of the daemon.
    """
    files = (secret_file,) if secret_file is not None else settings.web.flagger.secret_files[:1]
    if secret_file is None and not all(map(pathlib.Path.exists, files)):
        return None
    credentials = WebhookAuthenticator(secret_files=files, anonymous=False)
    credentials.validate()
    return credentials.password(namespace) if credentials.has_secrets else None


async def _read_secret(settings: Settings, secret: str) -> str:
    namespace, _, name = secret.partition("/")
    try:
        async with cluster.connect(settings) as client:
            found = await client.get(_SECRETS, namespace, name)
    except errors.ExternalError as error:
        raise errors.PullbackError(
            f"cannot read Secret {secret}: {error}; use --secret-file, or run this command in the pod: "
            f"kubectl -n {namespace} exec deployment/pullback -- pullback hooks -n NAMESPACE"
        ) from error
    try:
        value = base64.b64decode(mapping(found.get("data"))[_KEY]).decode().strip()
    except KeyError, ValueError:
        value = ""
    if not value:
        raise errors.PullbackError(f"Secret {secret}: expected a text under the key {_KEY!r}")
    return value


def run_doctor(options: argparse.Namespace) -> int:
    files = [*getattr(options, name, ()) for name in ("paths", *parser.DOCTOR_FILES)]
    return engine.run(
        arguments.load_settings(options) if files else cluster.load_daemon_settings(options, checks_access=False),
        files=files,
        budget=options.budget,
        daemon_url=options.daemon_url,
        namespace=options.namespace,
        output=options.output,
    )


def run_drill(options: argparse.Namespace) -> int:
    settings = cluster.load_daemon_settings(options)
    with ProgressLine("Starting the drill") as progress:
        drill_run = runner.run(
            settings,
            runner.DrillOptions(
                namespace=arguments.read_namespace(options, settings),
                canary=options.canary,
                alertmanager_urls=tuple(options.alertmanager_url),
                timeout=options.timeout,
                keep=options.keep,
                report=progress.update,
            ),
        )
    terminal.print_text(format_result(drill_run, options.output))
    return 0 if drill_run.has_passed else 1
