"""Ingresses for the AWS Load Balancer Controller, as people write them."""

import json

PREFIX = "alb.ingress.kubernetes.io"
HOST = "app.example.com"
STICKY = {"targetGroupStickinessConfig": {"enabled": True, "durationSeconds": 3600}}


def group(service, weight=None, port="80"):
    return {"serviceName": service, "servicePort": port} | ({} if weight is None else {"weight": weight})


def action(name, *groups, prefix=PREFIX, **options):
    """The annotation of a forward action."""
    forward = {"type": "forward", "forwardConfig": {"targetGroups": groups, **options}}
    return {f"{prefix}/actions.{name}": json.dumps(forward)}


def by_header(name, header="x-canary"):
    """The annotation that restricts an action to requests with a header."""
    condition = {"field": "http-header", "httpHeaderConfig": {"httpHeaderName": header, "values": ["1"]}}
    return {f"{PREFIX}/conditions.{name}": json.dumps([condition])}


def path(name, *, prefix="/", port=None):
    """Without a port, the path runs the action of this name."""
    service = {"name": name, "port": {"number": port} if port else {"name": "use-annotation"}}
    return {"path": prefix, "pathType": "Prefix", "backend": {"service": service}}


def spec(*paths, host=HOST):
    return {"ingressClassName": "alb", "rules": [{"host": host, "http": {"paths": list(paths)}}]}


def ingress(name, annotations, *paths, host=HOST, namespace="test"):
    return {
        "apiVersion": "networking.k8s.io/v1",
        "kind": "Ingress",
        "metadata": {"namespace": namespace, "name": name, "annotations": annotations},
        "spec": spec(*paths, host=host),
    }
