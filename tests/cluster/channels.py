"""A pod that receives the notices of Pullback in place of Slack and PagerDuty."""

import json

from tests.cluster import manifests
from tests.cluster.scenarios import STABLE, Scenario

RECEIVER = "receiver"
SECRETS = {"pager": "0" * 32, "slack": "xoxb-test"}


def values(namespace):
    url, files = f"http://{RECEIVER}.{namespace}.svc", "/etc/pullback/secrets"
    return {
        "secretFiles": [{"name": key, "secretName": RECEIVER, "key": key} for key in SECRETS],
        "config.notices.channels": {
            "events": {"kind": "kubernetes-events"},
            "chat": {
                "kind": "slack",
                "api_url": f"{url}/slack/",
                "token_file": f"{files}/slack",
                "channel": "C0123456789",
            },
            "pager": {"kind": "pagerduty", "url": f"{url}/pager", "routing_key_file": f"{files}/pager"},
        },
    }


async def create_receiver(api):
    scenario = Scenario("undisturbed", "none", runtime=RECEIVER)
    template = manifests.pod_template(RECEIVER, RECEIVER, scenario, api.target.service_image, STABLE)
    template["metadata"]["labels"] |= manifests.NO_SIDECAR
    await api.create(manifests.deployment(RECEIVER, template))
    await api.create(manifests.service(RECEIVER, RECEIVER))


async def received(api, name):
    """The bodies that name a canary, by the path that they were sent to."""
    service = api.path("v1", "Service", f"{RECEIVER}:http", manifests.TEST_NAMESPACE)
    return await api.call("GET", f"{service}/proxy/{name}")


async def pager_events(api, name):
    return [json.loads(event) for event in (await received(api, name)).get("/pager", [])]


async def pages(api, name):
    return [one["payload"]["summary"] for one in await pager_events(api, name) if one["event_action"] == "trigger"]


async def messages(api, name):
    return [json.loads(one)["text"] for one in (await received(api, name)).get("/slack/chat.postMessage", [])]
