"""What goes wrong in a run: requests of the daemon, its watches, and its processes."""

import asyncio
import math

from tests.histories.applications import ROUTES

RECORDS = ("rollbacks", "canaryrevisions")
LONGEST_BACKOFF_SECONDS = 65
"""A task that has failed often waits for up to a minute."""


def add_request_fault(run, **where):
    """Affects the next matching requests of the daemon. Returns the fault."""
    random, faults = run.loop.random, run.api.faults
    where = {"user_agent": "pullback", "times": random.randint(1, 4), **where}
    match random.randrange(5):
        case 0:
            return faults.fail(random.choice([409, 429, 500, 503]), **where)
        case 1:
            return faults.slow(random.choice([0.3, 1.5, 3.5, 8]) * random.random(), **where)
        case 2:
            return faults.hang(**where)
        case 3:
            return faults.reset(**where)
        case _:
            return faults.lose_response(**where)


async def disturb_namespace(run, namespace, resources):
    """Faults for these resources of one namespace, until cancelled."""
    random, added = run.loop.random, []
    try:
        while True:
            await asyncio.sleep(random.uniform(0, 8))
            for spent in (one for one in added if one.hits == one.times):
                run.api.faults.remove(spent)
            added = [one for one in added if one.hits != one.times]
            verb = random.choice(["get", "create", "patch", "patch", "patch"])
            added.append(add_request_fault(run, namespace=namespace, verb=verb, resource=random.choice(resources)))
    finally:
        for fault in added:
            run.api.faults.remove(fault)


async def disturb_cluster(run, seconds):
    """Faults for all namespaces, one after the other. The last one has ended when this returns."""
    random, ends_at = run.loop.random, run.loop.time() + seconds
    while run.loop.time() < ends_at:
        await asyncio.sleep(random.uniform(0, 25))
        with run.disturbed():
            await random.choice([_restart, _restart, _lose_events, _break_lease, _cut_watches])(run)


async def _restart(run):
    random = run.loop.random
    stopped = random.sample(run.replicas.running, random.choice([1, 1, 1, 2]))
    # The replica ends shortly after one of its writes, in the middle of its work.
    await run.next_write(stopped[0].process, within=5)
    await asyncio.sleep(random.choice([0, 0.003, 0.5]) * random.random())
    for replica in stopped:
        run.replicas.stop(replica, crash=random.random() < 0.8)
    await asyncio.sleep(random.uniform(0, 10))
    for _ in stopped:
        run.replicas.start()


async def _lose_events(run):
    """Watches stay open and deliver nothing. Sometimes the events are gone afterwards, so that a new list is needed."""
    random, faults = run.loop.random, run.api.faults
    resource = random.choice([ROUTES, "rollbacks", "deployments", "canaries", "rollouts", "canaryrevisions", None])
    faults.freeze_watches(resource)
    run.hidden_since = run.loop.time() if resource in {"deployments", None} else math.inf
    await asyncio.sleep(random.uniform(0, 20))
    if random.random() < 0.5:
        run.api.compact()
        faults.cut_watches(resource)
    faults.thaw_watches()
    run.hidden_since = math.inf


async def _break_lease(run):
    fault = add_request_fault(run, resource="leases", times=None)
    await asyncio.sleep(run.loop.random.uniform(0, 20))
    run.api.faults.remove(fault)


async def _cut_watches(run):
    add_request_fault(run, verb=run.loop.random.choice(["list", "watch"]))
    run.api.faults.cut_watches()
    await asyncio.sleep(0)
