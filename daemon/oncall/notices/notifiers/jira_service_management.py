"""Alerts in Jira Service Management, the successor of Opsgenie. Its API is the same, at another address."""

from daemon.oncall.notices.notifiers import NotifierDependencies, opsgenie
from daemon.settings.fields import HttpUrl

KIND = "jira-service-management"


class Options(opsgenie.Options):
    """``kind: jira-service-management``. The key is that of an API integration on the Operations page of a team."""

    url: HttpUrl = "https://api.atlassian.com/jsm/ops/integration"
    """The URL of the API."""


def build(options: Options, dependencies: NotifierDependencies) -> opsgenie.OpsgenieNotifier:
    return opsgenie.OpsgenieNotifier(options, dependencies, service="Jira Service Management")
