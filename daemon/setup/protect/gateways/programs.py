"""Tells from the spec of a pod which proxy it runs, and where that serves its metrics. Labels can be anything."""

import dataclasses
import enum
import posixpath
import re
import tomllib
from collections.abc import Iterator, Mapping

from daemon.settings.analysis import GatewaySettings
from daemon.util import errors
from daemon.util.parsing import strict_yaml
from daemon.util.parsing.json_types import Json
from daemon.util.parsing.lenient import at, mapping, sequence, string_map, text

_TRAEFIK_FILES = ("traefik.toml", "traefik.yaml", "traefik.yml")
_FLAG = re.compile(r"(?<!\S)--([\w.-]+)(?:(?:=|\s+(?!-))(\S+))?")
_NGINX_WITHOUT_METRICS = (1, 12)
"""The version of ingress-nginx from which metrics are off by default."""


class Program(enum.StrEnum):
    TRAEFIK = "Traefik"
    NGINX = "ingress-nginx"
    ISTIO = "Istio"
    ENVOY_GATEWAY = "Envoy Gateway"


class MetricsOffError(errors.PullbackError):
    """A proxy serves no usable metrics. The message says how to switch them on."""


@dataclasses.dataclass(frozen=True, slots=True)
class ProxyPod:
    """A pod that runs a known proxy. ``options`` are those of the program, with names as its flags have them, in lower
    case."""

    program: Program
    document: Json
    container: Json
    options: Mapping[str, str]

    @property
    def namespace(self) -> str:
        return text(at(self.document, "metadata", "namespace"))

    @property
    def labels(self) -> dict[str, str]:
        return string_map(at(self.document, "metadata", "labels"))

    def has_labels(self, selector: Mapping[str, str]) -> bool:
        return bool(selector) and selector.items() <= self.labels.items()

    def is_on(self, option: str) -> bool:
        """Whether an option is switched on. In Traefik, each option of a section switches the section on."""
        if option in self.options:
            return self.options[option].lower() != "false"
        return any(name.startswith(f"{option}.") for name in self.options)

    def watches(self, option: str, namespace: str) -> bool:
        """Whether the program watches this namespace. ``option`` is the one that limits it to some namespaces."""
        listed = self.options.get(option, "").replace("$(POD_NAMESPACE)", self.namespace)
        return not listed or namespace in listed.split(",")


def recognise(pod: Json) -> ProxyPod | None:
    """Recognizes the proxy that a pod runs. Returns None for a pod that is no gateway, also if it has a sidecar."""
    for container in map(mapping, sequence(at(pod, "spec", "containers"))):
        line = " ".join(map(str, (*sequence(container.get("command")), *sequence(container.get("args")))))
        flags = {name.lower(): value.strip("\"'") or "true" for name, value in _FLAG.findall(line)}
        repository = re.sub(r"(:[^/]*)?(@.*)?$", "", text(container.get("image")))
        names = {posixpath.basename(one) for one in (repository, *line.split()[:1])}
        if "traefik" in names or any(name.startswith("providers.kubernetes") for name in flags):
            return ProxyPod(Program.TRAEFIK, pod, container, flags or _read_traefik_variables(container))
        if "nginx-ingress-controller" in f"{repository} {line}" or "ingress-nginx/controller" in repository:
            return ProxyPod(Program.NGINX, pod, container, flags)
        is_istio = container.get("name") == "istio-proxy" or "proxyv2" in names
        if "proxy router" in line or (is_istio and not line):
            return ProxyPod(Program.ISTIO, pod, container, flags)
        if "envoy" in {container.get("name"), *names}:
            return ProxyPod(Program.ENVOY_GATEWAY, pod, container, flags)
    return None


def _read_traefik_variables(container: Json) -> dict[str, str]:
    variables = {text(at(one, "name")): text(at(one, "value")) for one in sequence(container.get("env"))}
    return {
        name.removeprefix("TRAEFIK_").lower().replace("_", "."): value
        for name, value in variables.items()
        if name.startswith("TRAEFIK_")
    }


def with_traefik_file(pod: ProxyPod, files: Mapping[str, str]) -> ProxyPod:
    """Returns the pod with the options of its configuration file, if it has one. Traefik then ignores its flags.

    ``files`` are those of the pod's ConfigMaps.
    """
    names = (posixpath.basename(pod.options.get("configfile", "")), *_TRAEFIK_FILES)
    name = next((one for one in names if one in files), None)
    if name is None:
        return pod
    try:
        document = tomllib.loads(files[name]) if name.endswith(".toml") else strict_yaml.load(files[name], name)
        return dataclasses.replace(pod, options=dict(_flatten(mapping(document), "")))
    except tomllib.TOMLDecodeError, errors.ConfigurationError, RecursionError:
        return pod


def _flatten(section: Json, prefix: str) -> Iterator[tuple[str, str]]:
    for key, value in section.items():
        name = f"{prefix}{key}".lower()
        if isinstance(value, Mapping) and value:
            yield from _flatten(value, f"{name}.")
        else:
            yield name, ",".join(map(str, value)) if isinstance(value, list) else str(value)


def find_metrics(pod: ProxyPod) -> tuple[int, str]:
    """The port and path at which the proxy serves its metrics. Raises ``MetricsOffError``."""
    match pod.program:
        case Program.TRAEFIK:
            return _find_traefik_port(pod), "/metrics"
        case Program.NGINX:
            return _find_nginx_port(pod), "/metrics"
        case Program.ISTIO:
            return GatewaySettings.model_fields["port"].default, GatewaySettings.model_fields["path"].default
        case Program.ENVOY_GATEWAY:
            if port := _find_declared_port(pod):
                return port, "/stats/prometheus?filter=upstream_rq"
            raise MetricsOffError("remove telemetry.metrics.prometheus.disable from its EnvoyProxy")


def _find_traefik_port(pod: ProxyPod) -> int:
    is_configuration_known = pod.is_on("providers")
    if not pod.is_on("metrics.prometheus"):
        if not is_configuration_known and (port := _find_declared_port(pod)):
            return port
        raise MetricsOffError("start it with --metrics.prometheus=true")
    if pod.options.get("metrics.prometheus.addserviceslabels", "").lower() == "false":
        raise MetricsOffError("start it with --metrics.prometheus.addServicesLabels=true")
    entry_point = pod.options.get("metrics.prometheus.entrypoint", "traefik").lower()
    address = pod.options.get(f"entrypoints.{entry_point}.address", ":8080")
    host, _, number = address.removesuffix("/tcp").rpartition(":")
    port = _read_port(number) or _find_declared_port(pod)
    if not port or host in {"127.0.0.1", "localhost", "[::1]"}:
        raise MetricsOffError(f"give its entry point {entry_point} an address that other pods reach, such as :9100")
    return port


def _find_nginx_port(pod: ProxyPod) -> int:
    version = re.search(r":v?(\d{1,4})\.(\d{1,4})", text(pod.container.get("image")))
    is_default = version is None or (int(version[1]), int(version[2])) < _NGINX_WITHOUT_METRICS
    if not (pod.is_on("enable-metrics") if "enable-metrics" in pod.options else is_default):
        raise MetricsOffError("start it with --enable-metrics=true (controller.metrics.enabled in its chart)")
    return _read_port(pod.options.get("healthz-port")) or 10254


def _find_declared_port(pod: ProxyPod) -> int:
    named = (at(one, "containerPort") for one in sequence(pod.container.get("ports")) if at(one, "name") == "metrics")
    return _read_port(next(named, at(pod.document, "metadata", "annotations", "prometheus.io/port")))


def _read_port(value: object) -> int:
    """Reads a port number. Returns 0 if the value is no port."""
    number = int(str(value)) if re.fullmatch("[0-9]{1,5}", str(value)) else 0
    return number if number < 2**16 else 0
