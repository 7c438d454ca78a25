"""``pullback serve``, ``check-config`` and ``demo``."""

import argparse
import asyncio

from daemon import settings
from daemon.cli import arguments, terminal


def run_serve(options: argparse.Namespace) -> int:
    from daemon.app import runtime  # noqa: PLC0415 - the demo does not need it

    return asyncio.run(runtime.run(arguments.load_settings(options)))


def run_check_config(options: argparse.Namespace) -> int:
    """Raises ConfigurationError if ``serve`` would not start with this file."""
    from daemon.app import runtime  # noqa: PLC0415
    from daemon.doctor import analysis, context  # noqa: PLC0415

    path = options.file or options.config
    loaded = settings.load(path)
    runtime.validate_settings(loaded)
    for finding in analysis.find_query_problems(context.build_context(loaded)):
        terminal.print_warning(f"{finding.where}: {finding.observed}; {finding.fix}")
    terminal.print_text(f"{path or 'built-in defaults'}: ok, {len(loaded.policy.rules)} alert rules")
    return 0


def run_demo(options: argparse.Namespace) -> int:
    try:
        from daemon.sandbox.demo import command  # noqa: PLC0415 - the image does not contain the sandbox
    except ModuleNotFoundError as error:
        terminal.print_error(f"the demo is not installed ({error}): pip install 'pullback[demo]'")
        return 1
    if not 0 < options.errors <= 1:
        terminal.print_error("--errors: expected a fraction above 0 and at most 1")
        return 2
    code: int = command.run_demo(keep=options.keep, alerting=not options.no_alerting, error_share=options.errors)
    return code
