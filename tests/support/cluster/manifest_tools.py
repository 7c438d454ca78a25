"""What people and their tools do with a manifest. Each function returns the HTTP status."""

import copy
import json

LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration"


def save(document):
    """``kubectl get -o yaml``, without the fields that make a later apply fail."""
    saved = copy.deepcopy(document)
    saved.pop("status", None)
    for name in ("managedFields", "resourceVersion", "uid", "creationTimestamp", "generation"):
        saved["metadata"].pop(name, None)
    saved["metadata"].get("annotations", {}).pop(LAST_APPLIED, None)
    return saved


async def apply_on_server(http, url, manifest, *, manager="helm", force=False):
    headers = {"Content-Type": "application/apply-patch+yaml"}
    parameters = {"fieldManager": manager, "force": str(force).lower()}
    async with http.patch(url, data=json.dumps(manifest), headers=headers, params=parameters) as answer:
        return answer.status


async def apply_on_client(http, url, manifest):
    """It removes what the last manifest had and this one lacks."""
    async with http.get(url) as answer:
        live = await answer.json()
    last = json.loads(live["metadata"].get("annotations", {}).get(LAST_APPLIED, "{}"))
    patch = _add_removals(last, manifest)
    patch["metadata"]["annotations"] = patch["metadata"].get("annotations", {}) | {LAST_APPLIED: json.dumps(manifest)}
    headers = {"Content-Type": "application/merge-patch+json"}
    parameters = {"fieldManager": "kubectl-client-side-apply"}
    async with http.patch(url, data=json.dumps(patch), headers=headers, params=parameters) as answer:
        return answer.status


def _add_removals(last, manifest):
    patch = {name: None for name in last if name not in manifest}
    if "annotations" in patch:
        patch["annotations"] = dict.fromkeys(last["annotations"])
    for name, value in manifest.items():
        patch[name] = _add_removals(last.get(name) or {}, value) if isinstance(value, dict) else value
    return patch


async def replace(http, url, manifest):
    async with http.get(url) as answer:
        version = (await answer.json())["metadata"]["resourceVersion"]
    body = manifest | {"metadata": manifest["metadata"] | {"resourceVersion": version}}
    async with http.put(url, json=body, params={"fieldManager": "kubectl-replace"}) as answer:
        return answer.status
