"""Settings of connections: the HTTP server and its credentials, the API server, the leader election, monitoring."""

import pathlib
import re
from typing import Annotated

import pydantic

from daemon.monitoring.access import Access, Headers, Username
from daemon.monitoring.alertmanager.alert_delivery import PollSelection
from daemon.settings.fields import Group, Regex, Seconds
from daemon.util.parsing.matchers import parse_matchers
from daemon.util.parsing.patterns import Pattern


class TokenAuthenticationSettings(Group):
    """Credentials for a group of paths."""

    bearer_token_files: tuple[pathlib.Path, ...] = ()
    """Files with one token each. All are valid at the same time, so that you can rotate them. Pullback reads a changed
    file again."""
    username: Username = "pullback"
    """The user name for basic authentication."""
    password_files: tuple[pathlib.Path, ...] = ()
    """Files with one password each for basic authentication. All are valid at the same time."""
    allow_anonymous: bool = False
    """Accept requests without credentials. For a service mesh that authenticates callers itself."""


class WebhookAuthenticationSettings(Group):
    """Credentials of Flagger's webhooks."""

    secret_files: tuple[pathlib.Path, ...] = ()
    """Files with one secret each. Pullback derives the password of each namespace from it, and ``pullback hooks``
    prints it. All secrets are valid at the same time. The first one is for new webhooks."""
    allow_anonymous: bool = False
    """Accept webhooks without credentials, for every namespace. For a service mesh that authenticates callers
    itself."""


class TlsSettings(Group):
    """TLS on the port. Without a certificate, Pullback serves plain HTTP."""

    certificate_file: pathlib.Path | None = None
    """The certificate in PEM format."""
    key_file: pathlib.Path | None = None
    """The private key of the certificate."""
    client_ca_file: pathlib.Path | None = None
    """If set, callers need a client certificate of this authority (mTLS), in addition to credentials."""


class WebSettings(Group):
    """The HTTP server. It does not start without credentials for Alertmanager and for Flagger, unless
    ``allow_anonymous`` is true."""

    host: str = "0.0.0.0"
    """The address on which Pullback listens."""
    port: int = pydantic.Field(default=8080, ge=0, le=65535)
    """The port on which Pullback listens. 0 uses a free port and logs it."""
    body_limit: int = pydantic.Field(default=1024 * 1024, ge=1024)
    """Largest Alertmanager webhook in bytes. 1 MiB holds about 1280 alerts. The limit for a webhook of Flagger is
    64 KiB."""
    body_timeout: Seconds = 10.0
    """How long a caller may take to send the body."""
    keep_alive: Annotated[Seconds, pydantic.Field(le=15)] = 15.0
    """How long an idle connection stays open, 15 seconds at most. Flagger opens a connection for each webhook and does
    not close it."""
    connections: int = pydantic.Field(default=1000, ge=10)
    """Maximum number of open connections of authenticated callers. Callers without valid credentials have half as many
    in addition. Above the maximum, Pullback closes the oldest connection of the address with most connections."""
    connections_per_address: int = pydantic.Field(default=100, ge=1)
    """Maximum number of open connections without valid credentials from one address. Above the maximum, Pullback closes
    the oldest one."""
    response_timeout: Annotated[Seconds, pydantic.Field(gt=0, le=9)] = 8.0
    """After this time, Alertmanager gets 503 and sends the webhook again. Alertmanager itself waits for 10 seconds."""
    alertmanager: TokenAuthenticationSettings = TokenAuthenticationSettings()
    flagger: WebhookAuthenticationSettings = WebhookAuthenticationSettings()
    dashboard: TokenAuthenticationSettings = TokenAuthenticationSettings()
    """Credentials for the dashboard at ``/`` and for ``/api``. Without any, no user has access."""
    chart_window: Annotated[Seconds, pydantic.Field(gt=0)] = 60.0
    """The dashboard's charts show rates over this time. Use at least four scrape intervals of Prometheus."""
    tls: TlsSettings = TlsSettings()


class KubernetesSettings(Group):
    """The connection to the API server."""

    kubeconfig: pathlib.Path | None = None
    """Default: the service account of the pod, else KUBECONFIG or ~/.kube/config."""
    context: str | None = None
    """A context of the kubeconfig. Default: its current context."""
    namespaces: tuple[str, ...] = ()
    """Namespaces to watch. Empty: the whole cluster."""
    timeout: Annotated[Seconds, pydantic.Field(gt=0)] = 2.0
    """Time limit of one request. It is short, so that a rollback can be retried several times before its deadline."""
    watch_timeout: Annotated[Seconds, pydantic.Field(ge=1)] = 20.0
    """The API server ends each watch after this time, and Pullback starts it again. This also detects a broken
    connection."""
    stale_after: Annotated[Seconds, pydantic.Field(gt=0)] = 45.0
    """After this time without an answer to a watch, the replica is not ready, and its gates stay closed."""
    discovery_interval: Annotated[Seconds, pydantic.Field(gt=0)] = 15.0
    """How often Pullback checks whether a missing custom resource definition, such as Flagger's, has been installed."""
    cluster_domain: str = "cluster.local"
    """The DNS domain of the cluster."""
    istio_root_namespace: str = "istio-system"
    """The root namespace of the mesh. DestinationRules there apply to Services of every namespace."""
    trusted_route_namespaces: tuple[str, ...] = ()
    """Namespaces whose route objects may declare canaries of other namespaces, for example the namespace of a shared
    gateway. Everybody who can edit route objects there can raise and approve those canaries."""
    share_settings: bool = False
    """Whether the leader writes the ConfigMap ``pullback-settings`` into each namespace with canaries. It has no URLs
    and no credentials. Commands read it if you may not read the configuration. The chart's default is true."""

    @property
    def scopes(self) -> tuple[str | None, ...]:
        """What to list or watch: each of the namespaces, or None for the whole cluster."""
        return self.namespaces or (None,)

    @pydantic.field_validator("namespaces", "trusted_route_namespaces")
    @classmethod
    def _check_namespaces(cls, namespaces: tuple[str, ...]) -> tuple[str, ...]:
        for name in namespaces:
            if not re.fullmatch(r"[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?", name):
                parts = name.replace(",", " ").split()
                hint = f"; write one entry for each: [{', '.join(parts)}]" if len(parts) > 1 else ""
                raise ValueError(f"{name!r} is not the name of a namespace{hint}")
        return namespaces


class LeaseSettings(Group):
    """Leader election by a ``Lease`` object."""

    namespace: str = ""
    """The namespace of the ``Lease``. Default: the namespace of the pod, else ``default``."""
    name: str = pydantic.Field(default="pullback", min_length=1)
    """The name of the ``Lease``."""
    duration: Annotated[Seconds, pydantic.Field(ge=1)] = 15.0
    """How long other replicas wait before they replace a leader that no longer renews the ``Lease``."""
    renew_deadline: Annotated[Seconds, pydantic.Field(gt=0)] = 10.0
    """How long the leader works after its last renewal. Must be less than ``duration``."""
    retry_period: Annotated[Seconds, pydantic.Field(gt=0)] = 2.0
    """Time between two attempts to acquire or renew the ``Lease``. Must be less than ``renew_deadline``."""

    @pydantic.model_validator(mode="after")
    def _check_order(self) -> LeaseSettings:
        if not self.duration > self.renew_deadline > self.retry_period:
            raise ValueError("expected duration > renew_deadline > retry_period")
        return self


class AlertPollingSettings(Group):
    """Pullback asks Alertmanager which alerts fire, in case a webhook is lost."""

    alertmanager_urls: tuple[str, ...] = ()
    """URLs of all replicas of Alertmanager. Empty: Pullback does not poll."""
    interval: Annotated[Seconds, pydantic.Field(ge=1)] = 30.0
    """Time between two requests."""
    receiver: Regex = ""
    """Use only alerts that are routed to a receiver whose name matches. Empty: the receiver of Pullback in
    Alertmanager's configuration, and the receivers from which a webhook has arrived."""
    bearer_token_file: pathlib.Path | None = None
    """A file with a bearer token."""
    username: Username = "pullback"
    """The user name for basic authentication."""
    password_file: pathlib.Path | None = None
    """A file with the password for basic authentication."""
    timeout: Annotated[Seconds, pydantic.Field(gt=0)] = 5.0
    """Time limit of one request."""
    match: tuple[str, ...] = ()
    """Matchers as in Alertmanager. Alerts that match all of them count for protected canaries, even if they are not
    routed to Pullback."""
    ca_file: pathlib.Path | None = None
    """The certificate authority in PEM format. Default: the authorities of the system."""
    headers: Headers = pydantic.Field(default={})
    """Further headers, such as ``X-Scope-OrgID`` for Mimir."""

    @property
    def access(self) -> Access:
        return Access(
            self.bearer_token_file,
            self.username,
            password_file=self.password_file,
            ca_file=self.ca_file,
            headers=self.headers,
        )

    @property
    def selection(self) -> PollSelection:
        matchers = tuple(*parse_matchers(text) for text in self.match)
        return PollSelection(Pattern(self.receiver) if self.receiver else None, matchers)

    @pydantic.field_validator("match")
    @classmethod
    def _check_match(cls, match: tuple[str, ...]) -> tuple[str, ...]:
        return tuple(text for text in match if parse_matchers(text))

    @pydantic.field_validator("alertmanager_urls")
    @classmethod
    def _check_urls(cls, urls: tuple[str, ...]) -> tuple[str, ...]:
        for url in urls:
            if not re.match(r"https?://[^/\s]+", url):
                raise ValueError("expected http://HOST:PORT or https://HOST:PORT, with a path prefix if any")
        return urls


class PrometheusSettings(Group):
    """How Pullback connects to ``proof.prometheus_url`` and ``gates.prometheus_url``: for the proof, checks, charts and
    ``pullback doctor``."""

    bearer_token_file: pathlib.Path | None = None
    """A file with a bearer token."""
    username: Username = "pullback"
    """The user name for basic authentication."""
    password_file: pathlib.Path | None = None
    """A file with the password for basic authentication."""
    ca_file: pathlib.Path | None = None
    """The certificate authority in PEM format. Default: the authorities of the system."""
    headers: Headers = pydantic.Field(default={})
    """Further headers, such as ``X-Scope-OrgID`` for Mimir."""

    @pydantic.model_validator(mode="after")
    def _check_credentials(self) -> PrometheusSettings:
        if self.bearer_token_file and self.password_file:
            raise ValueError("expected either bearer_token_file or password_file")
        return self

    @property
    def access(self) -> Access:
        return Access(
            self.bearer_token_file,
            self.username,
            password_file=self.password_file,
            ca_file=self.ca_file,
            headers=self.headers,
        )
