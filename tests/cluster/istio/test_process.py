"""A team follows docs/how-to/release-process.md, under Flagger and with Helm alone. guide.py has what it sets up.

1. v2 passes its checks, reaches internal users, and gets 5%.
2. A second commit brings v3. It passes the checks too, fails for internal users, and is rolled back: one page.
3. v4 comes with a bad setting, whose fault has not begun. It passes all stages, and waits for its approval.
4. The fault begins in the bake: one more page. The command in that page gives everybody v1 with the good setting.

The team's own alert rule fires minutes after each fault. It neither stops v4 nor pages again.
A run is long, so it continues after a missed target, and names all of them at its end.
"""

import asyncio
import datetime
import itertools
import json
import math
import shlex
import time
from functools import partial

import pytest

from tests.cluster import channels
from tests.cluster.helm_incident import find_revert
from tests.cluster.istio import monitoring
from tests.cluster.istio.guide import FAILS_LATE, GOOD, PROGRAMS, SOAK_SECONDS, WithFlagger, WithHelm, list_values
from tests.cluster.load import LONGEST_RUN_SECONDS, Users
from tests.cluster.runner import prepared, unique_name
from tests.cluster.target import ClusterError
from tests.cluster.waiting import background, happens, until

pytestmark = [pytest.mark.cluster, pytest.mark.timeout(3600)]

TOOLS = {"helm": WithHelm, "flagger": WithFlagger}
WEIGHTS = (5, 25, 50)
INTERNAL_RATE = 5
# Flagger needs up to four passes from a commit to the next thing that a client sees.
STEP_SECONDS = 300
READ_SECONDS = SETTLING_SECONDS = 5
LONGEST_INTERNAL_HARM_SECONDS, LONGEST_REVERT_SECONDS = 30, 90
# Helm opens the rule for internal users before the canary has a pod, and Pullback can only close it afterwards.
GAP_SECONDS = 1


def list_versions(tool):
    """The alert rule names no service, so no two services may have the same version."""
    return [f"v{number}-{tool}" for number in (1, 2, 3, 4)]


def of_version(answers, version):
    return [answer for answer in answers if answer.version.startswith(f"{version}/")]


async def read_until(read, what):
    for _ in range(STEP_SECONDS // READ_SECONDS):
        if found := await read():
            return found
        await asyncio.sleep(READ_SECONDS)
    raise ClusterError(f"waited {STEP_SECONDS} s for {what}")


class Process:
    def __init__(self, team, tool):
        self.team, self.api, self.name, self.tool = team, team.api, team.name, tool
        self.stable, self.first, self.faulty, self.fix = list_versions(tool)
        self.good_pair, self.bad_pair = f"{self.stable}/{GOOD}", f"{self.fix}/{FAILS_LATE}"
        self.users, self.internal = None, Users(self.api.target.gateway, self.name, INTERNAL_RATE, is_employee=True)
        self.missed, self.commits, self.revert_began = [], [], None

    def note(self, text):
        self.team.runner.report(f"{self.name}: {text}")
        self.team.transcript.append(f"{time.strftime('%T', time.gmtime())} {text}")

    def expect(self, is_met, miss):
        if not is_met:
            self.missed.append(miss)
            self.note(f"MISSED: {miss}")

    async def expect_pages(self, count, moment):
        pages = [page.partition(". ")[0] for page in await channels.pages(self.api, self.name)]
        self.expect(len(pages) == count, f"{len(pages)} pages {moment}, not {count}: {pages}")

    async def play(self):
        await self.team.install(self.stable)
        async with self.team.runner.users(self.name, version=self.good_pair) as self.users:
            await self.team.protect()
            await asyncio.sleep(10)  # a new leader sees the service before its release
            async with self.internal.sending():
                await self.release(self.first, GOOD)
                await self.reach(self.first, WEIGHTS[0])
                await self.commit_fault()
                # Under Flagger, the alert ends before the last stage.
                await asyncio.gather(self.release_fix(), self.await_alert(self.faulty))
                await self.approve()
                async with background(self.trigger_fault()):
                    await self.revert()
                    await self.settle()

    async def release(self, version, setting):
        self.note(f"commit of {version} with the setting {setting}")
        began = time.time()
        await self.team.commit(version, setting)
        self.commits.append((began, time.time()))
        await until(
            lambda: of_version(self.internal.answers[-10:], version), f"{version} for internal users", STEP_SECONDS
        )
        self.note(f"internal users get {version}")
        self.expect(not of_version(self.users.answers, version), f"users got {version} before internal users")
        first = of_version(self.internal.answers, version)[0]
        passed = await self.list_passed_checks(version, first.sent + first.seconds)
        self.expect(passed == set(PROGRAMS), f"{version} answered after only these checks: {passed}")

    async def list_passed_checks(self, version, moment):
        passed = set()
        for job in (await self.api.call("GET", self.api.path("batch/v1", "Job")))["items"]:
            (container,), ended = job["spec"]["template"]["spec"]["containers"], job["status"].get("completionTime")
            if (
                container["command"][-1] == version
                and ended
                and datetime.datetime.fromisoformat(ended).timestamp() <= moment
            ):
                passed.add(container["name"])
        return passed

    async def reach(self, version, weight):
        await until(lambda: self.api.weight(self.name) == weight, f"{weight}% for {version}", STEP_SECONDS)
        self.note(f"{version} has {weight}%")
        await asyncio.sleep(SOAK_SECONDS - SETTLING_SECONDS)
        answers = self.users.answers[-(SOAK_SECONDS - 2 * SETTLING_SECONDS) * self.users.rate :]
        count, expected = len(of_version(answers, version)), len(answers) * weight / 100
        # Istio splits at random. Four standard deviations are a false miss in fewer than one of a thousand stages.
        chance = 4 * math.sqrt(expected * (1 - weight / 100))
        is_near = count and abs(count - expected) <= chance
        self.expect(is_near, f"at {weight}%, {version} gave {count} of {len(answers)} answers")

    async def commit_fault(self):
        await self.release(self.faulty, GOOD)
        await until(lambda: self.api.has_rollback(self.name), f"the rollback of {self.faulty}", STEP_SECONDS)
        self.note(f"{self.faulty} is rolled back")
        await self.expect_good_pair(30, "the rollback")
        await read_until(partial(channels.pages, self.api, self.name), "the page about the rollback")
        await self.team.status()

    async def release_fix(self):
        await self.release(self.fix, FAILS_LATE)
        for weight in WEIGHTS:
            await self.reach(self.fix, weight)

    async def expect_good_pair(self, seconds, cause):
        clients = self.users, self.internal
        is_met = await happens(lambda: all(client.get_only(self.good_pair, 8) for client in clients), seconds)
        pairs = {answer.version for client in clients for answer in client.answers[-client.rate :]}
        self.expect(is_met, f"{seconds} s after {cause}, clients get {pairs}")

    async def await_alert(self, version):
        fingerprint = await read_until(partial(monitoring.find_alert, self.api, version), f"the alert about {version}")
        await read_until(partial(self.team.runner.installation.log, fingerprint), "Pullback to judge the alert")
        self.note(f"Pullback has the alert about {version}")

    async def needs_approval(self):
        return "needs approval" in await self.team.status()

    async def approve(self):
        await read_until(self.needs_approval, "the status to ask for the approval")
        await asyncio.sleep(SETTLING_SECONDS)
        self.expect(of_version(self.users.answers[-50:], self.stable), "the promotion has not waited for its approval")
        await self.expect_pages(1, "before the approval")
        await self.team.pullback("approve", self.team.canary, "--reason=all stages passed", "--yes")
        self.note(f"{self.fix} is approved")
        await self.team.make_stable(self.fix)
        await until(lambda: self.users.get_only(self.bad_pair, 15), f"only {self.bad_pair}")
        self.expect("in bake" in await self.team.status(), "the status names no bake")
        await self.expect_pages(1, "before the fault in the bake")

    async def trigger_fault(self):
        """Each new pod with the bad setting fails too."""
        self.note("the fault begins")
        for _ in range(LONGEST_RUN_SECONDS):
            await self.users.attempt("/begin-fragile", time.time())
            await asyncio.sleep(1)

    async def revert(self):
        page = await self.team.read_chat("fails after its promotion")
        self.expect("(key BEHAVIOR)" in page, f"the page does not name the setting: {page}")
        await self.team.status()
        self.note("revert")
        self.revert_began = time.time()
        await self.team.pullback(*shlex.split(find_revert(page))[1:], "--yes")
        await self.expect_good_pair(LONGEST_REVERT_SECONDS, "the revert")
        await self.team.upgrade(f"image.tag={self.stable}", f"setting={GOOD}")

    async def settle(self):
        """The last alert, the commit of the old version and Flagger's last passes must change nothing for anybody."""
        await self.await_alert(self.fix)
        await until(self.team.is_idle, "the end of the revert", STEP_SECONDS)
        await asyncio.sleep(20)
        status = await self.team.status()
        self.expect("action required" not in status.lower(), f"the status still asks for a person: {status}")
        await self.expect_pages(2, "at the end")
        events = await channels.pager_events(self.api, self.name)
        last_actions = {event["dedup_key"]: event["event_action"] for event in events}
        self.expect("trigger" not in last_actions.values(), f"an incident stays open: {last_actions}")
        others = [
            answer for answer in (*self.users.answers, *self.internal.answers) if answer.version != self.good_pair
        ]
        seconds = max(answer.sent for answer in others) - self.revert_began
        self.note(f"the last answer of another pair came {seconds:.0f} s after the revert began")
        self.expect(seconds < LONGEST_REVERT_SECONDS, "the revert was too slow, or did not last")

    def list_known_gaps(self):
        """The answers to internal users from a rule without pods, where the guide warns of them."""
        answers = self.internal.answers
        if self.tool == "flagger":
            yield from itertools.takewhile(lambda answer: not answer.version, answers)
            return
        for began, ended in self.commits:
            gap = [answer for answer in answers if answer.status == 503 and began <= answer.sent <= ended + GAP_SECONDS]
            yield from (answer for answer in gap if answer.sent - gap[0].sent < GAP_SECONDS)

    def judge_answers(self):
        self.expect(not of_version(self.users.answers, self.faulty), f"users got {self.faulty}")
        seconds = len(of_version(self.internal.answers, self.faulty)) / INTERNAL_RATE
        self.expect(seconds <= LONGEST_INTERNAL_HARM_SECONDS, f"internal users got {self.faulty} for {seconds} s")
        known = set(self.list_known_gaps())
        internal = [answer for answer in self.internal.answers if answer not in known]
        faults = {(500, f"{self.faulty}/{GOOD}"), (500, self.bad_pair)}
        for clients, answers in (("users", self.users.answers), ("internal users", internal)):
            failed = [answer for answer in answers if answer.failed and (answer.status, answer.version) not in faults]
            self.expect(not failed, f"{len(failed)} other requests of {clients} failed: {failed[:1] + failed[1:][-1:]}")

    async def keep_evidence(self):
        await self.team.status()
        await self.team.keep_transcript()
        directory = self.api.target.output / self.name
        # The lines about an alert that matches no canary have no name.
        (directory / "alerts.log").write_text(await self.team.runner.installation.log(monitoring.ALERT), "utf-8")
        for title, clients in (("users", self.users), ("internal", self.internal)):
            lines = [f"{json.dumps(answer._asdict())}\n" for answer in (clients.answers if clients else ())]
            (directory / f"{title}.jsonl").write_text("".join(lines), "utf-8")


async def follow_guide(shared_runner, name, *, tool, directory):
    async with shared_runner.apart() as runner:
        process = Process(TOOLS[tool](runner, name, directory), tool)
        try:
            await process.play()
            process.judge_answers()
        finally:
            await process.keep_evidence()
    assert not process.missed, "\n".join(process.missed)


@pytest.fixture(scope="module")
def errors(target, report, selected, tmp_path_factory):
    async def run_all(tools):
        async with prepared(target, report, installs=False) as runner:
            await runner.installation.install(await list_values(target))
            faulty = [version for tool in tools for version in list_versions(tool)[2:]]
            await monitoring.start(
                runner.api, [monitoring.rule(version, place) for place, version in enumerate(faulty)]
            )
            stories = {
                tool: partial(follow_guide, tool=tool, directory=tmp_path_factory.mktemp(tool)) for tool in tools
            }
            runs = (runner.run_story(f"process-{tool}", story, unique_name(tool)) for tool, story in stories.items())
            return dict(zip(tools, await asyncio.gather(*runs), strict=True))

    return asyncio.run(run_all(selected("tool")))


@pytest.mark.parametrize("tool", TOOLS)
def test_clients_get_only_the_two_faults_and_people_get_two_pages(errors, tool):
    assert errors[tool] is None
