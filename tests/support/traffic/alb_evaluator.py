"""Where an Application Load Balancer sends requests, by the AWS Load Balancer Controller's rules for an Ingress.

It uses no code of the daemon. An action that the controller would reject fails an assertion.
"""

import json
from collections import Counter

PREFIX = "alb.ingress.kubernetes.io"


def answer(ingress, host, path, headers=None):
    """The part of such requests that each Service, or each group outside the cluster, gets."""
    entries = [one for rule in ingress["spec"]["rules"] if rule.get("host", host) == host for one in _paths(rule)]
    # Longer prefixes come first, and equal ones keep their order.
    for entry in sorted(entries, key=lambda one: -len(one["path"])):
        service = entry["backend"]["service"]
        if f"{path}/".startswith(f"{entry['path'].rstrip('/*')}/") and _is_met(ingress, service, headers or {}):
            return _divide(_target_groups(ingress, service))
    return Counter()


def list_target_groups(ingress):
    """For each path, a list of (name, weight)."""
    entries = (entry for rule in ingress["spec"]["rules"] for entry in _paths(rule))
    return [_target_groups(ingress, entry["backend"]["service"]) for entry in entries]


def _paths(rule):
    return rule["http"]["paths"]


def _decode(ingress, name, default):
    """Go ignores the case of names."""
    text = ingress["metadata"].get("annotations", {}).get(f"{PREFIX}/{name}", default)
    return json.loads(text, object_pairs_hook=lambda pairs: {key.lower(): value for key, value in pairs})


def _is_met(ingress, service, headers):
    wanted = (one["httpheaderconfig"] for one in _decode(ingress, f"conditions.{service['name']}", "[]"))
    return all(headers.get(one["httpheadername"]) in one["values"] for one in wanted)


def _target_groups(ingress, service):
    if service["port"].get("name") != "use-annotation":
        return [(service["name"], 1)]
    groups = _decode(ingress, f"actions.{service['name']}", "{}").get("forwardconfig", {}).get("targetgroups", [])
    names = [one.get("servicename") or one["targetgrouparn"] for one in groups]
    assert all(one.get("serviceport") for one in groups if one.get("servicename")), "missing servicePort"
    assert len(set(names)) == len(names), "a target group is listed twice"
    if len(groups) == 1:
        return [(names[0], 1)]
    weights = [one["weight"] for one in groups]
    assert all(type(weight) is int and 0 <= weight <= 999 for weight in weights), weights
    return list(zip(names, weights, strict=True))


def _divide(groups):
    total = sum(weight for _, weight in groups)
    return Counter({name: weight / total for name, weight in groups if weight})
