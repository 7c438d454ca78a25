"""A Canary with a webhook of its team, such as a migration, and with what ``protect`` adds."""

import collections
import contextlib

from aiohttp import web

from daemon.server.authentication import webhook_password
from daemon.setup.protect import webhooks
from tests.controllers.drivers import template
from tests.controllers.real_release import NAME
from tests.support.cluster.daemon_runner import WEBHOOK_SECRET
from tests.support.servers.handler_server import HandlerServer

CANARY = f"Canary/{NAME}"


class Migration:
    """``runs`` counts the calls for each checksum of Flagger."""

    def __init__(self):
        self.runs, self.webhook = collections.Counter(), {}

    @property
    def counts(self):
        return list(self.runs.values())

    @contextlib.asynccontextmanager
    async def serve(self):
        async def handle(request):
            self.runs[(await request.json())["checksum"]] += 1
            return web.Response()

        async with HandlerServer(handle) as server:
            self.webhook = {"name": "migrate", "type": "pre-rollout", "url": server.make_url("/migrate")}
            yield self


async def protect(release, *team_webhooks, gates=False, port=None):
    password, url = webhook_password(WEBHOOK_SECRET, release.namespace), f"http://127.0.0.1:{port or release.port}"
    hooks = webhooks.add(
        team_webhooks, "pullback.pullback", url, release.namespace, password, gates=gates, with_pre_rollout=False
    )
    marks = {"annotations": {"pullback.dev/detection": "act"}}
    await release.setup.merge(
        "/apis/flagger.app/v1beta1/namespaces/{}/canaries",
        NAME,
        {"metadata": marks, "spec": {"analysis": {"webhooks": hooks}}},
        manager="person",
    )
    await release.until(lambda: "pullback.dev/webhooks" in annotations(release))


async def deploy_until(release, version, weight, pod=None):
    await release.patch(release.driver.scaled, spec={"template": pod or template(version)})
    await release.until(lambda: release.percent(version) == weight)


def spec(release):
    return release.objects[CANARY]["spec"]


def annotations(release):
    return release.objects[CANARY]["metadata"].get("annotations", {})


def webhook_names(release):
    return [webhook["name"] for webhook in spec(release)["analysis"].get("webhooks", ())]


def is_resting(release):
    return bool(spec(release).get("suspend") or spec(release)["analysis"].get("canaryReadyThreshold", 0) > 100)


def phase(release):
    return release.status(CANARY)["phase"]


def weights(release, version):
    """Each weight that the version has had, in order."""
    found = [0]
    for weight, _ in release.history(version):
        found += [weight] if weight != found[-1] else []
    return found
