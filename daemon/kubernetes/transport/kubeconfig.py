"""Selects cluster, user and namespace by the rules of kubectl.

kubernetes_asyncio merges files in another order, and would select another cluster than kubectl.
"""

import dataclasses
import os
import pathlib
from collections.abc import Iterator, Mapping
from typing import Any

import yaml

from daemon.util import errors
from daemon.util.parsing.lenient import field_text

SERVICE_ACCOUNT = pathlib.Path("/var/run/secrets/kubernetes.io/serviceaccount")
_SECTIONS = ("cluster", "user", "context")
_FILE_FIELDS = ("certificate-authority", "client-certificate", "client-key", "tokenFile")


@dataclasses.dataclass(frozen=True, slots=True)
class Context:
    """The selected context. ``cluster`` and ``user`` are entries of a kubeconfig, with absolute paths."""

    cluster: Mapping[str, Any]
    user: Mapping[str, Any] = dataclasses.field(repr=False)
    namespace: str
    user_name: str = ""
    user_file: str = ""
    """The path of the kubeconfig that has the user."""


def select(kubeconfig: pathlib.Path | None, context: str | None) -> Context:
    """Selects a context from the given file, else from those in KUBECONFIG, else from ~/.kube/config.

    The first file that has an entry counts. The service account of a pod counts only if the files select no cluster.
    Raises ConfigurationError.
    """
    listed = [pathlib.Path(one) for one in os.environ.get("KUBECONFIG", "").split(os.pathsep) if one]
    paths = [kubeconfig.expanduser()] if kubeconfig else listed or [pathlib.Path("~/.kube/config")]
    entries: dict[tuple[str, str], dict[str, Any]] = {}
    files: dict[tuple[str, str], str] = {}
    for path in paths:
        # Path.expanduser raises an error for a uid without a home directory, as in a container.
        file = pathlib.Path(os.path.expanduser(path))  # noqa: PTH111
        document = _read(file, is_required=kubeconfig is not None)
        context = context or field_text(document, "current-context")
        entries = dict(_read_entries(document, file)) | entries
        files = dict.fromkeys(entries, str(file.absolute())) | files

    source = ", ".join(map(str, paths))
    if context and ("context", context) not in entries:
        raise configuration_error(f"no context {context!r} in {source}")
    selected = entries.get(("context", context or ""), {})
    namespace = str(selected.get("namespace") or _read_pod_namespace() or "default")
    if not selected.get("cluster") and _is_in_pod():
        return _service_account(namespace)

    cluster = entries.get(("cluster", str(selected.get("cluster"))), {})
    if not cluster.get("server"):
        problem = f"no server for context {context!r}" if context else "no current context"
        raise configuration_error(f"{problem} in {source}")
    user = ("user", str(selected.get("user")))
    return Context(
        cluster, user=entries.get(user, {}), namespace=namespace, user_name=user[1], user_file=files.get(user, "")
    )


def configuration_error(problem: str) -> errors.ConfigurationError:
    return errors.ConfigurationError(f"cannot configure access to a Kubernetes API: {problem}")


def _read(path: pathlib.Path, *, is_required: bool) -> dict[str, Any]:
    try:
        document = next(yaml.safe_load_all(path.read_bytes()), None) or {}
    except OSError as error:
        if isinstance(error, FileNotFoundError | NotADirectoryError) and not is_required:
            return {}
        raise configuration_error(f"{path}: {error.strerror}") from error
    except (yaml.YAMLError, ValueError) as error:
        # The message would quote the line, which can contain a token.
        mark = getattr(error, "problem_mark", None)
        raise configuration_error(f"{path}:{mark.line + 1 if mark else 1}: not YAML") from None
    if not isinstance(document, dict):
        raise configuration_error(f"{path}: not a kubeconfig")
    return document


def _read_entries(document: Mapping[str, Any], path: pathlib.Path) -> Iterator[tuple[tuple[str, str], dict[str, Any]]]:
    folder = path.absolute().parent
    for section in _SECTIONS:
        try:
            for named in document.get(f"{section}s") or ():
                entry = {key: value for key, value in (named.get(section) or {}).items() if value}
                entry |= {field: str(folder / entry[field]) for field in _FILE_FIELDS if field in entry}
                if os.sep in entry.get("exec", {}).get("command", ""):
                    entry["exec"]["command"] = str(folder / entry["exec"]["command"])
                yield (section, str(named.get("name"))), entry
        except AttributeError, TypeError:
            raise configuration_error(f"{path}: {section}s: expected a list of name and {section}") from None


def _is_in_pod() -> bool:
    return bool(os.environ.get("KUBERNETES_SERVICE_HOST")) and (SERVICE_ACCOUNT / "token").exists()


def _read_pod_namespace() -> str:
    if not _is_in_pod():
        return ""
    file = SERVICE_ACCOUNT / "namespace"
    return os.environ.get("POD_NAMESPACE") or (file.read_text("utf-8").strip() if file.exists() else "")


def _service_account(namespace: str) -> Context:
    host = os.environ["KUBERNETES_SERVICE_HOST"]
    port = os.environ.get("KUBERNETES_SERVICE_PORT") or "443"
    server = f"https://[{host}]:{port}" if ":" in host else f"https://{host}:{port}"
    cluster = {"server": server, "certificate-authority": str(SERVICE_ACCOUNT / "ca.crt")}
    return Context(cluster, {"tokenFile": str(SERVICE_ACCOUNT / "token")}, namespace)
