"""The objects of the demo: the Flagger canary `podinfo` in the namespace `shop`."""

from daemon.kubernetes.flagger.canary import build_webhooks
from daemon.sandbox.programs.prometheus import Workload
from daemon.server.authentication import webhook_password
from daemon.util.parsing.json_types import MutableJson

NAMESPACE = "shop"
NAME = "podinfo"
STABLE = f"{NAME}-primary"
"""The name of Flagger's Service for the stable version, and of its cluster in Envoy."""
CANARY = f"{NAME}-canary"
"""The name of Flagger's Service for the canary, and of its cluster in Envoy."""
OLD = "v1"
NEW = "v2"
WEIGHT = 10
"""The canary weight in percent when the errors begin."""
WORKLOADS = (
    Workload(cluster=STABLE, namespace=NAMESPACE, workload=STABLE, service=STABLE, version=OLD),
    Workload(cluster=CANARY, namespace=NAMESPACE, workload=NAME, service=CANARY, version=NEW),
)


def template(version: str) -> MutableJson:
    return {
        "metadata": {"labels": {"app": NAME, "version": version}},
        "spec": {"containers": [{"name": NAME, "image": f"registry.example/{NAME}:{version}"}]},
    }


def deployment(version: str) -> MutableJson:
    return {
        "apiVersion": "apps/v1",
        "kind": "Deployment",
        "metadata": {"namespace": NAMESPACE, "name": NAME},
        "spec": {
            "replicas": 2,
            "selector": {"matchLabels": {"app": NAME}},
            "template": template(version),
        },
    }


def pod(workload: MutableJson, port: int, number: int = 0) -> MutableJson:
    """Return one pod of a Deployment. The pod serves its metrics on ``port`` of this machine."""
    name = workload["metadata"]["name"]
    labels = workload["spec"]["template"]["metadata"]["labels"]
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {
            "namespace": NAMESPACE,
            "name": f"{name}-{number}",
            "labels": labels,
            "annotations": {"prometheus.io/port": str(port), "prometheus.io/path": f"/metrics/{number}"},
        },
        "spec": {"containers": [{"name": NAME, "image": f"registry.example/{NAME}"}]},
        "status": {"phase": "Running", "podIP": "127.0.0.1", "conditions": [{"type": "Ready", "status": "True"}]},
    }


def canary(daemon_url: str, hook_secret: str) -> MutableJson:
    webhooks = build_webhooks(daemon_url, NAMESPACE, webhook_password(hook_secret, NAMESPACE))
    return {
        "apiVersion": "flagger.app/v1beta1",
        "kind": "Canary",
        "metadata": {"namespace": NAMESPACE, "name": NAME},
        "spec": {
            "provider": "istio",
            "progressDeadlineSeconds": 600,
            "targetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": NAME},
            "service": {"port": 80, "targetPort": 9898},
            "analysis": {
                "interval": "10s",
                "threshold": 5,
                "maxWeight": 50,
                "stepWeight": WEIGHT,
                "webhooks": webhooks,
            },
        },
    }


def first_route() -> MutableJson:
    """Return the routes before Flagger creates its VirtualService: all traffic to the first version."""
    return {
        "apiVersion": "networking.istio.io/v1",
        "kind": "VirtualService",
        "metadata": {"namespace": NAMESPACE, "name": NAME},
        "spec": {"hosts": [NAME], "http": [{"route": [{"destination": {"host": STABLE}, "weight": 100}]}]},
    }


def notification(starts_at: str, version: str = NEW) -> MutableJson:
    """Return a webhook body of Alertmanager, with the labels of the alert rule CanaryHighErrorRate."""
    labels = {
        "alertname": "CanaryHighErrorRate",
        "severity": "critical",
        "namespace": NAMESPACE,
        "workload": NAME,
        "version": version,
    }
    alert = {
        "status": "firing",
        "labels": labels,
        "annotations": {"summary": "sent by the demo (--no-alerting)"},
        "startsAt": starts_at,
        "endsAt": "0001-01-01T00:00:00Z",
        "generatorURL": "",
        "fingerprint": "00000000000000d0",
    }
    return {
        "receiver": "pullback",
        "status": "firing",
        "alerts": [alert],
        "groupLabels": {},
        "commonLabels": labels,
        "commonAnnotations": {},
        "externalURL": "",
        "version": "4",
        "groupKey": "{}:{}",
        "truncatedAlerts": 0,
    }
