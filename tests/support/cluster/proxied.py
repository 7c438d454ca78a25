"""Reaches the API server through a TCP proxy."""

import dataclasses
from pathlib import Path

from tests.support.cluster.api import Cluster
from tests.support.servers.tcp_proxy import Proxy


def through_proxy(cluster: Cluster, proxy: Proxy, folder: Path) -> Cluster:
    """Return the cluster with a kubeconfig that contains the address of the proxy."""
    folder.mkdir()
    kubeconfig = folder / "kubeconfig"
    kubeconfig.write_text(cluster.kubeconfig.read_text().replace(cluster.url, proxy.url))
    return dataclasses.replace(cluster, kubeconfig=kubeconfig)
