"""One release under load, from the deployment of the new version until its users see an end."""

import asyncio
import time

from tests.cluster import channels
from tests.cluster.load import PATIENCE_SECONDS, ROUND
from tests.cluster.manifests import resource
from tests.cluster.outcome import PROMOTED_SECONDS, QUIET_SECONDS, Outcome
from tests.cluster.scenarios import (
    HARMS_TO_BOTH,
    LATE_FAULTS,
    NEW,
    OUTAGES,
    REQUESTS_BEFORE_FAULT,
    REQUESTS_PER_SECOND,
    STABLE,
)
from tests.cluster.waiting import background, happens, until

DISTURBANCE_AFTER_SECONDS = 15
PROBE_SECONDS = 2
LATE_PAGE_SECONDS = 15


class Release:
    def __init__(self, controller, users, installation):
        self.controller, self.users, self.installation = controller, users, installation
        self.api, self.scenario = controller.api, controller.scenario
        self.outcome = Outcome(self.scenario, controller.name, self.api.router.splits_at_random)
        self.has_waited_for_page = False
        self.given_up_at = None

    async def run(self, *, past_promotion):
        self.users.answers.clear()
        await self.controller.deploy()
        await until(
            lambda: any(one.version != STABLE for one in self.users.answers) or self.controller.has_given_up(),
            "an answer of the new version",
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
            # The last requests to the canary can still wait for their answers.
            self.given_up_at = self.given_up_at or time.time()
            return time.time() - self.given_up_at > PATIENCE_SECONDS and self.users.get_only(STABLE, QUIET_SECONDS + 2)
        versions = {one.version for one in self.users.answers[-(PROMOTED_SECONDS + 2) * REQUESTS_PER_SECOND :]}
        return versions == {NEW} and (self.scenario.healthy or not past_promotion)

    async def disturb(self):
        events = {"eviction": self.evict, "scale-up": self.scale_up, "outage": self.begin_outage, "scanner": self.scan}
        if self.scenario.behavior in LATE_FAULTS:
            await self.fail_after_promotion()
            return
        if self.scenario.harms_stable:
            await self.play_database()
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

    async def play_database(self):
        """Stands in for a database that both versions share. A pod suffers for two seconds after each call."""
        behavior, began = self.scenario.behavior, time.time()
        for _ in range(2 * self.scenario.seconds):
            of_canary = [answer for answer in self.users.answers if answer.version == NEW]
            has_begun = len(of_canary) > REQUESTS_BEFORE_FAULT
            if behavior in OUTAGES and 0 < time.time() - began - DISTURBANCE_AFTER_SECONDS < OUTAGES[behavior]:
                await self.tell_pods("/database-fails", NEW, STABLE)
            elif behavior == "migration" and has_begun:
                await self.tell_pods("/database-fails", STABLE)
            elif (
                behavior in HARMS_TO_BOTH and has_begun and time.time() - of_canary[-1].sent < 1 + of_canary[-1].seconds
            ):
                await self.tell_pods(HARMS_TO_BOTH[behavior], NEW, STABLE)
            await asyncio.sleep(0.5)

    async def tell_pods(self, path, *versions):
        """A pod can go away at any time."""
        pods = [pod for version in versions for pod in self.controller.ready_pods(version)]
        calls = (asyncio.wait_for(self.api.read_from_pod(pod, 8080, path), 1) for pod in pods)
        await asyncio.gather(*calls, return_exceptions=True)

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
