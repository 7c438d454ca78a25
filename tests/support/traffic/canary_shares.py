"""What each rule of a VirtualService sends to the canary's Service. It uses no code of the daemon."""

MAIN_RULE = "main"
"""The rule for all requests that no other rule matches."""


def shares_by_rule(virtual_service):
    """Percentages by the name of the rule. A mirror counts as a rule of its own, and a rule at 0% is left out."""
    shares = {}
    for rule in virtual_service["spec"]["http"]:
        name = rule.get("name") or ("matched" if rule.get("match") else MAIN_RULE)
        shares[name] = _share_of_canary(rule["route"])
        if _is_canary(rule.get("mirror")):
            percentage = rule.get("mirrorPercentage", {"value": 100})
            shares[f"mirror of {name}"] = percentage.get("value", 0)
    return {name: share for name, share in shares.items() if share}


def _share_of_canary(backends):
    if len(backends) == 1:  # Istio ignores the weight of a single destination
        return 100 if _is_canary(backends[0]["destination"]) else 0
    return sum(backend.get("weight", 0) for backend in backends if _is_canary(backend["destination"]))


def _is_canary(destination):
    return destination is not None and destination["host"].partition(".")[0].endswith("-canary")
