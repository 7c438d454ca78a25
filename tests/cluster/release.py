"""One release under load, from the deployment of the new version until its users see an end."""

import asyncio
import time

from tests.cluster import channels
from tests.cluster.database import FAILS, Database
from tests.cluster.load import PATIENCE_SECONDS, ROUND
from tests.cluster.manifests import resource
from tests.cluster.outcome import PROMOTED_SECONDS, QUIET_SECONDS, Outcome
from tests.cluster.scenarios import DISTURBANCE_AFTER_SECONDS, LATE_FAULTS, NEW, STABLE
from tests.cluster.waiting import background, happens, until

PROBE_SECONDS = 2
LATE_PAGE_SECONDS = 15


class Release:
    def __init__(self, controller, users, installation):
        self.controller, self.users, self.installation = controller, users, installation
        self.api, self.scenario = controller.api, controller.scenario
        self.outcome = Outcome(self.scenario, controller.name, self.api.router.splits_at_random)
        self.has_waited_for_page = False
        self.database = Database(controller, users)

    async def run(self, *, past_promotion):
        self.users.answers.clear()
        async with background(self.database.play()), background(self.note_first_page()):
            await self.controller.deploy()
            await until(
                lambda: any(one.version != STABLE for one in self.users.answers) or self.controller.has_given_up(),
                "an answer of the new version",
                300 if self.scenario.has_ordinary_pace else 180,
            )
            async with background(self.disturb()):
                await happens(lambda: self.observe(past_promotion), self.scenario.seconds)
        ended = time.time()
        self.outcome.rolled_back = bool(self.controller.has_given_up())
        if self.installation:
            self.outcome.pages = await channels.pages(self.api, self.controller.name)
            self.outcome.messages = await channels.messages(self.api, self.controller.name)
        await asyncio.gather(*self.users.pending)
        self.outcome.answers = sorted(one for one in self.users.answers if one.sent <= ended)
        return self.outcome

    async def note_first_page(self):
        if not (self.installation and self.scenario.harms_stable):
            return
        for _ in range(self.scenario.seconds):
            if await channels.pages(self.api, self.controller.name):
                self.outcome.paged_at = time.time()
                return
            await asyncio.sleep(PROBE_SECONDS)

    def observe(self, past_promotion):
        """Note the times of faults, and return whether the release has ended.

        A canary without requests can get them again, so the client goes on until a rollback is recorded.
        """
        weight = self.controller.weight()
        if not self.outcome.weights or self.outcome.weights[-1][1] != weight:
            self.outcome.weights.append((time.time(), weight))
        for pod in self.api.pods(self.controller.name, NEW):
            for container in pod["status"].get("containerStatuses", []):
                ended = container["state"].get("terminated") or container["lastState"].get("terminated")
                if ended and "deletionTimestamp" not in pod["metadata"]:
                    self.outcome.kills.setdefault(ended.get("containerID"), time.time())
        if not self.outcome.unready_at and not self.controller.ready_pods(NEW):
            self.outcome.unready_at = time.time()
        if self.scenario.behavior in LATE_FAULTS:
            return self.has_waited_for_page
        if self.controller.has_given_up():
            return self.observe_rollback()
        versions = {one.version for one in self.users.answers[-(PROMOTED_SECONDS + 2) * self.users.rate :]}
        return versions == {NEW} and (self.scenario.healthy or not past_promotion)

    def observe_rollback(self):
        outcome, now = self.outcome, time.time()
        outcome.rolled_back_at = outcome.rolled_back_at or now
        if not self.api.pods(self.controller.name, NEW):
            outcome.pods_gone_at = outcome.pods_gone_at or now
        ended_at = outcome.pods_gone_at if self.scenario.loses_its_pods else outcome.rolled_back_at
        # The last requests to the canary can still wait for their answers.
        return ended_at and now - ended_at > PATIENCE_SECONDS and self.users.get_only(STABLE, QUIET_SECONDS + 2)

    async def disturb(self):
        events = {"eviction": self.evict, "scale-up": self.scale_up, "outage": self.begin_outage, "scanner": self.scan}
        if self.scenario.behavior in LATE_FAULTS:
            await self.fail_after_promotion()
            return
        if self.scenario.behavior == "blip":
            await self.fail_briefly()
            return
        if self.scenario.loses_leader:
            await until(lambda: any(one.failed for one in self.users.answers), "a failed request")
            await self.installation.delete_leader()
        elif self.scenario.behavior in events:
            await asyncio.sleep(DISTURBANCE_AFTER_SECONDS)
            await events[self.scenario.behavior]()
        else:
            return
        self.outcome.disturbed_at = time.time()

    async def fail_briefly(self):
        """The canary has six bad seconds, after stable has shrunk for the last step."""
        await until(self.controller.has_shrunk_stable, "stable to shrink", 300)
        await asyncio.sleep(DISTURBANCE_AFTER_SECONDS)
        self.outcome.disturbed_at = time.time()
        for _ in range(5):  # the last call lasts for two seconds
            await asyncio.gather(self.database.tell_pods(FAILS, NEW), asyncio.sleep(1))

    async def fail_after_promotion(self):
        await happens(lambda: self.users.get_only(NEW, 5) and self.controller.has_promoted(), self.scenario.seconds)
        self.outcome.disturbed_at = time.time()
        path, seconds = LATE_FAULTS[self.scenario.behavior]
        for _ in range(seconds + LATE_PAGE_SECONDS):
            await self.users.request(path, time.time())
            if await channels.pages(self.api, self.controller.name):
                self.outcome.paged_at = time.time()
                break
            await asyncio.sleep(1)
        self.has_waited_for_page = True

    async def scan(self):
        folders, files = ("", "/admin", "/old", "/blog", "/api"), (".env", ".git/config", "wp-login.php", "backup.zip")
        self.users.paths = ROUND + [f"{folder}/{file}" for folder in folders for file in files] * 2

    async def evict(self):
        for pod in self.controller.ready_pods(NEW):
            name = pod["metadata"]["name"]
            await self.api.call(
                "POST", f"{self.api.path('v1', 'Pod', name)}/eviction", resource("policy/v1", "Eviction", name)
            )

    async def scale_up(self):
        await self.controller.scale(self.scenario.pods + 2)

    async def begin_outage(self):
        """The outage reaches stable one probe after the canary."""
        for version, delay in ((NEW, 0), (STABLE, PROBE_SECONDS)):
            await asyncio.sleep(delay)
            for pod in self.controller.ready_pods(version):
                await self.api.read_from_pod(pod, 8080, "/begin-outage")
