"""Arguments that several commands share, the types of their values, and the settings that they select."""

import argparse
import datetime
import math
import os
import pathlib
import urllib.parse

from daemon.model.canary import CanaryRef
from daemon.util.parsing import formats

# ``--help`` needs no settings and no YAML.
lazy from daemon import settings
lazy from daemon.kubernetes.transport.kubeconfig import select
lazy from daemon.settings import Settings

type Commands = argparse._SubParsersAction[argparse.ArgumentParser]  # argparse has no public name for it


def add_config(parser: argparse._ActionsContainer, otherwise: str = "the built-in defaults") -> None:
    parser.add_argument(
        "--config",
        type=pathlib.Path,
        metavar="FILE",
        default=os.environ.get("PULLBACK_CONFIG") or None,
        help=f"configuration file of the daemon; default: $PULLBACK_CONFIG, else {otherwise}",
    )


def add_connection(parser: argparse._ActionsContainer) -> None:
    """Adds the arguments that select settings and cluster, for commands that call ``cluster.load_daemon_settings``."""
    add_config(parser, "the ConfigMap of --installation")
    add_installation(parser)
    add_kubeconfig(parser)


def add_installation(parser: argparse._ActionsContainer) -> None:
    parser.add_argument(
        "--installation",
        type=parse_object_name,
        metavar="NAMESPACE/NAME",
        default=os.environ.get("PULLBACK_INSTALLATION") or None,
        help="Deployment of the daemon; default: $PULLBACK_INSTALLATION, else pullback/pullback",
    )


def add_kubeconfig(parser: argparse._ActionsContainer) -> None:
    parser.add_argument("--kubeconfig", type=pathlib.Path, metavar="FILE", help="default: the same file as kubectl")
    parser.add_argument("--context", metavar="NAME", help="context of the kubeconfig; default: the current context")


def add_cluster(parser: argparse.ArgumentParser, more_formats: tuple[str, ...] = ()) -> None:
    """Adds the connection to a cluster and the output format."""
    group = parser.add_argument_group("cluster and output")
    add_connection(group)
    group.add_argument(
        "-o", "--output", choices=("table", "json", "yaml", *more_formats), default="table", help="default: table"
    )


def add_canary(parser: argparse.ArgumentParser) -> None:
    """Adds name and namespace of one canary, and the cluster."""
    parser.add_argument("name", metavar="NAME", help="name of the canary, or NAMESPACE/NAME")
    add_namespace(parser, "namespace of the canary")
    add_cluster(parser)


def add_namespace(parser: argparse.ArgumentParser, description: str) -> None:
    parser.add_argument("-n", "--namespace", help=f"{description}; default: the namespace of the kubeconfig context")


def add_all_namespaces(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "-A", "--all-namespaces", action="store_true", help="all namespaces; the default if you may read them"
    )


def load_settings(options: argparse.Namespace) -> Settings:
    """Loads the configuration file, with the cluster that the arguments select. Raises ``ConfigurationError``."""
    return select_cluster(settings.load(options.config), options)


def select_cluster(loaded: Settings, options: argparse.Namespace) -> Settings:
    """The settings, with the kubeconfig and the context of the arguments."""
    selected = {name: getattr(options, name, None) for name in ("kubeconfig", "context")}
    changes = {name: value for name, value in selected.items() if value is not None}
    if not changes:
        return loaded
    return loaded.model_copy(update={"kubernetes": loaded.kubernetes.model_copy(update=changes)})


def read_canary_ref(options: argparse.Namespace, settings: Settings) -> CanaryRef:
    return CanaryRef(read_namespace(options, settings), options.name)


def read_namespace(options: argparse.Namespace, settings: Settings) -> str:
    """The namespace of a command: ``--namespace``, else the one that kubectl would use. Raises
    ``ConfigurationError``."""
    if options.namespace:
        return str(options.namespace)
    return read_context_namespace(settings.kubernetes.kubeconfig, settings.kubernetes.context)


def read_context_namespace(kubeconfig: pathlib.Path | None, context: str | None) -> str:
    """The namespace that kubectl would use. Raises ConfigurationError."""
    return select(kubeconfig, context).namespace


# -- types of values


def parse_duration(text: str) -> float:
    """Parses a duration of 0 or more, and returns its seconds."""
    try:
        seconds = formats.parse_duration(text)
        datetime.timedelta(seconds=seconds)  # raises OverflowError if the duration is too long
    except ValueError, OverflowError:
        raise argparse.ArgumentTypeError(f"expected a duration such as 90s, 30m or 4h, got {text!r}") from None
    return seconds


def parse_positive_duration(text: str) -> float:
    """Parses a duration above 0, and returns its seconds."""
    seconds = parse_duration(text)
    if seconds <= 0:
        raise argparse.ArgumentTypeError(f"expected a duration above 0, got {text!r}")
    return seconds


def parse_age(text: str) -> datetime.timedelta:
    return datetime.timedelta(seconds=parse_duration(text))


def parse_count(text: str) -> int:
    if not (formats.is_digits(text) and int(text) > 0):
        raise argparse.ArgumentTypeError(f"expected a number from 1, got {text!r}")
    return int(text)


def parse_percent(text: str) -> float:
    try:
        number = float(text.strip().removesuffix("%"))
    except ValueError:
        number = math.nan
    if not 0 <= number <= 100:
        raise argparse.ArgumentTypeError(f"expected a percentage from 0 to 100, got {text!r}")
    return number


def parse_text(text: str) -> str:
    """Accepts any text that is not blank."""
    if not text.strip():
        raise argparse.ArgumentTypeError("expected a text, got an empty one")
    return text


def parse_url(text: str) -> str:
    """Parses the URL of a Service, and returns it without a trailing slash."""
    parts = urllib.parse.urlsplit(text)
    if parts.scheme not in {"http", "https"} or not parts.hostname or parts.username or parts.query or parts.fragment:
        raise argparse.ArgumentTypeError(f"expected http://HOST or https://HOST, without credentials, got {text!r}")
    return text.rstrip("/")


def parse_object_name(text: str) -> str:
    if text.count("/") != 1 or not all(text.split("/")):
        raise argparse.ArgumentTypeError(f"expected NAMESPACE/NAME, got {text!r}")
    return text
