"""Prometheus and Alertmanager outside the mesh, with the shipped route to Pullback's webhook."""

import json
import os

from tests.cluster import manifests
from tests.cluster.commands import run
from tests.cluster.installation import IN_NAMESPACE, NAMESPACE, spare_namespaces
from tests.cluster.manifests import resource
from tests.cluster.target import CHECKOUT

NAME, ALERT = "monitoring", "CanaryHighErrorRate"
PORTS = {"prometheus": 9090, "alertmanager": 9093}
PROMETHEUS = f"http://prometheus.{NAMESPACE}.svc:{PORTS['prometheus']}"
RBAC = "rbac.authorization.k8s.io/v1"


def rule(version, number):
    """A team's own rule, which names its version only in the expression, and fires minutes after a quick rollback.

    Without the label `copy`, Alertmanager would take the alerts of all versions for one.
    """
    failed, total = (
        f'sum(rate(http_requests_total{{version="{version}"{more}}}[5m]))' for more in (',status=~"5.."', "")
    )
    return {
        "alert": ALERT,
        "expr": f"{failed} / {total} > 0.005",
        "for": "2m",
        "labels": {"severity": "critical", "copy": str(number)},
        "annotations": {
            "summary": "Canary error rate > 0.5%",
            "description": "Version {{ $labels.version }} error rate: {{ $value }}%",
        },
    }


def prometheus_config(namespaces):
    pod = "__meta_kubernetes_pod"
    merged_metrics = [
        {"action": "keep", "source_labels": [f"{pod}_container_name"], "regex": "server|app"},
        {"target_label": "__address__", "source_labels": [f"{pod}_ip"], "replacement": "$1:15020"},
        {"action": "labelmap", "regex": f"{pod}_label_(.+)"},
        {"target_label": "namespace", "source_labels": ["__meta_kubernetes_namespace"]},
        {"target_label": "pod", "source_labels": [f"{pod}_name"]},
    ]
    job = {
        "job_name": "pods",
        "metrics_path": "/stats/prometheus",
        "kubernetes_sd_configs": [{"role": "pod", "namespaces": {"names": namespaces}}],
        "relabel_configs": merged_metrics,
    }
    return {
        "global": {"scrape_interval": "5s"},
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


async def start(api, rules):
    namespaces = sorted({api.namespace, *spare_namespaces(api.target)})
    files = {
        "prometheus.yaml": json.dumps(prometheus_config(namespaces)),
        "rules.yaml": json.dumps({"groups": [{"name": "canary", "interval": "30s", "rules": rules}]}),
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
    binding = resource(RBAC, "RoleBinding", NAME, roleRef={"kind": "ClusterRole", "name": "view"}, subjects=[account])
    for namespace in namespaces:
        await api.create(binding, namespace)
    await api.create(resource("v1", "ConfigMap", NAME, data=files), NAMESPACE)
    await api.create(manifests.deployment(NAME, template), NAMESPACE)
    for program, port in PORTS.items():
        spec = {"selector": {"app": NAME}, "ports": [{"name": "http", "port": port}]}
        await api.create(resource("v1", "Service", program, spec=spec), NAMESPACE)
    await run(api.target, "kubectl", "rollout", "status", f"deployment/{NAME}", IN_NAMESPACE)


async def find_alert(api, version):
    """Returns the fingerprint of the alert about a version, while it fires."""
    service = api.path("v1", "Service", f"alertmanager:{PORTS['alertmanager']}", NAMESPACE)
    alerts = await api.call("GET", f"{service}/proxy/api/v2/alerts")
    return next((alert["fingerprint"] for alert in alerts if version in alert["generatorURL"]), None)
