"""Prometheus and Alertmanager outside the mesh, with the shipped route to Pullback's webhook."""

import json
import os

from tests.cluster import manifests
from tests.cluster.installation import NAMESPACE
from tests.cluster.manifests import resource
from tests.cluster.scenarios import NEW
from tests.cluster.target import CHECKOUT

NAME, ALERT = "monitoring", "CanaryHighErrorRate"
RBAC = "rbac.authorization.k8s.io/v1"


def rule(app):
    """A team's own rule. Its alert has no label that names the canary."""
    series = f'app="{app}",version="{NEW}"'
    failed, total = (f"sum(rate(http_requests_total{{{series}{more}}}[30s]))" for more in (',status=~"5.."', ""))
    return {"alert": ALERT, "expr": f"{failed} / {total} > 0.05", "labels": {"severity": "critical", "team": app}}


def prometheus_config(namespace):
    pod = "__meta_kubernetes_pod"
    merged_metrics = [
        {"action": "keep", "source_labels": [f"{pod}_container_name"], "regex": "app"},
        {"target_label": "__address__", "source_labels": [f"{pod}_ip"], "replacement": "$1:15020"},
        {"action": "labelmap", "regex": f"{pod}_label_(.+)"},
    ]
    job = {
        "job_name": "pods",
        "metrics_path": "/stats/prometheus",
        "kubernetes_sd_configs": [{"role": "pod", "namespaces": {"names": [namespace]}}],
        "relabel_configs": merged_metrics,
    }
    return {
        "global": {"scrape_interval": "5s", "evaluation_interval": "5s"},
        "rule_files": ["rules.yaml"],
        "alerting": {"alertmanagers": [{"static_configs": [{"targets": ["127.0.0.1:9093"]}]}]},
        "scrape_configs": [job],
    }


def container(program, *arguments):
    return {
        "name": program,
        "image": f"{os.environ.get('CLUSTER_MONITORING_IMAGES', 'prom')}/{program}",
        "imagePullPolicy": "IfNotPresent",
        "args": [f"--config.file=/config/{program}.yaml", *arguments],
        "resources": {"requests": {"cpu": "20m"}},
        "volumeMounts": [
            {"name": "config", "mountPath": "/config"},
            {"name": "token", "mountPath": "/etc/alertmanager/secrets/pullback"},
        ],
    }


async def start(api, apps):
    files = {
        "prometheus.yaml": json.dumps(prometheus_config(api.namespace)),
        "rules.yaml": json.dumps({"groups": [{"name": "canary", "rules": list(map(rule, apps))}]}),
        "alertmanager.yaml": (CHECKOUT / "config/alertmanager/alertmanager.yaml").read_text("utf-8"),
    }
    template = {
        "metadata": {"labels": {"app": NAME, "app.kubernetes.io/name": "alertmanager", **manifests.NO_SIDECAR}},
        "spec": {
            "containers": [container("prometheus"), container("alertmanager", "--cluster.listen-address=")],
            "volumes": [
                {"name": "config", "configMap": {"name": NAME}},
                {"name": "token", "secret": {"secretName": "pullback-alertmanager"}},
            ],
        },
    }
    account = {"kind": "ServiceAccount", "name": "default", "namespace": NAMESPACE}
    await api.create(
        resource(RBAC, "RoleBinding", NAME, roleRef={"kind": "ClusterRole", "name": "view"}, subjects=[account])
    )
    await api.create(resource("v1", "ConfigMap", NAME, data=files), NAMESPACE)
    await api.create(manifests.deployment(NAME, template), NAMESPACE)
