"""Puts the name of the cluster before each title, so that people can tell staging from production."""

import dataclasses
import re
from collections.abc import Mapping

from daemon.model.notice import Notice
from daemon.oncall.notices.protocols import Notifier
from daemon.util.parsing.text import ELLIPSIS, to_single_line

_KEPT_START = 14
"""How many characters a long name keeps of its start."""
_KEPT_END = 16
"""How many characters a long name keeps of its end. Generated names differ at either end."""
_ENVIRONMENT = re.compile(r"(^|[_.])(env|environment|stage|region)($|[_.])")


def find_name(external_labels: Mapping[str, str]) -> str:
    """Builds the name of the cluster from the labels for the environment and the cluster.

    Without a label for the cluster, all labels are needed to identify it.
    """
    labels = {name.lower(): value for name, value in sorted(external_labels.items()) if value}
    # Where a cluster has a name and an ID, people know the name.
    cluster_labels = sorted((name for name in labels if "cluster" in name), key=lambda name: name.endswith("id"))
    cluster = labels[cluster_labels[0]] if cluster_labels else ""
    cluster = cluster.rpartition(":cluster/")[2]  # the ARN of an EKS cluster ends with its name
    environments = [value for name, value in labels.items() if _ENVIRONMENT.search(name) and value not in cluster]
    parts = [*environments, cluster] if cluster else [*environments, *labels.values()]
    whole = to_single_line(" ".join(dict.fromkeys(parts)))
    return min(whole, whole[:_KEPT_START] + ELLIPSIS + whole[-_KEPT_END:], key=len)


def add_to_channels(channels: Mapping[str, Notifier], external_labels: Mapping[str, str]) -> Mapping[str, Notifier]:
    cluster = find_name(external_labels)
    return {name: _NamingNotifier(channel, cluster) for name, channel in channels.items()} if cluster else channels


class _NamingNotifier:
    """Implements ``Notifier`` around another notifier, and puts the name of the cluster before each title."""

    def __init__(self, channel: Notifier, cluster: str) -> None:
        self._channel = channel
        self._cluster = cluster
        self.style = channel.style
        self.closes_incidents = channel.closes_incidents
        self.is_idempotent = getattr(channel, "is_idempotent", False)

    async def deliver(self, notice: Notice, reference: str, *, uncertain: bool) -> str:
        summary = dataclasses.replace(notice.summary, title=f"[{self._cluster}] {notice.summary.title}")
        return await self._channel.deliver(dataclasses.replace(notice, summary=summary), reference, uncertain=uncertain)
