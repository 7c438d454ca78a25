"""Plays a recorded release to today's daemon, in virtual time, with a restriction that begins at one of its marks.

The recording shows the controller alone. So it continues only as long as Pullback has done nothing that would change
the controller's course. After that, the controller stands still, and Pullback goes on.
"""

import asyncio
import datetime
import json
import re

from daemon.server.authentication import webhook_password
from daemon.setup.protect import webhooks
from tests.support.cluster.daemon_runner import WEBHOOK_SECRET
from tests.support.cluster.scripted_verdicts import HEALTHY, STRUCK, SUSPECT
from tests.support.simulation import network as simulation
from tests.support.traffic.canary_shares import shares_by_rule
from tests.support.twins import write_rules

RESOURCES = {
    "Rollout": "rollouts.argoproj.io",
    "Canary": "canaries.flagger.app",
    "Deployment": "deployments.apps",
    "ReplicaSet": "replicasets.apps",
    "VirtualService": "virtualservices.networking.istio.io",
}
_NAME = "cart"
_ROUTE = f"VirtualService/{_NAME}"
_DISCOVERY_SECONDS, _RESTRICTED_SECONDS, _SETTLE_SECONDS = 1, 14, 6
_TIME = re.compile(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ")


def find_starts(lines):
    """The position of the last mark in each step, and of the first at which a check runs or waits for a person."""
    last_in_step, with_check = {}, {}
    for position, line in enumerate(lines):
        if step := re.match(r"step \d+", line.get("mark", "")):
            last_in_step[step[0]] = position
            if re.search("Running|Inconclusive|experiment", line["mark"]):
                with_check.setdefault(line["mark"].partition(", shares")[0], position)
    return sorted({*last_in_step.values(), *with_check.values()})


class Replay:
    """``violations`` has the result, and ``writes`` counts those of Pullback that were checked."""

    def __init__(self, api, verdicts, namespace, lines, start):
        self.namespace, self.violations, self.writes = namespace, [], 0
        self.mark = lines[start]["mark"]
        self._api, self._verdicts, self._past, self._future = api, verdicts, lines[:start], lines[start:]
        self._loop = asyncio.get_running_loop()
        self._time_shift = self._loop.now() + datetime.timedelta(seconds=_DISCOVERY_SECONDS) - lines[start]["at"]
        self._owned, self._uids, self._has_diverged = {}, {}, False

    def _install(self):
        """Creates the objects as they were at the mark, owners first."""
        latest = {line["object"]: line for line in self._past if "object" in line}
        for line in sorted(latest.values(), key=lambda line: "ownerReferences" in line["document"]["metadata"]):
            if line["patch"] is not None:
                self._write(line)

    async def play(self, restriction):
        self._install()
        await asyncio.sleep(_DISCOVERY_SECONDS)
        is_flagger = f"Canary/{_NAME}" in self._owned
        self._has_diverged |= is_flagger  # the closed gates stop it at once
        self._restrict(restriction, is_active=True)
        await asyncio.gather(self._follow_recording(), asyncio.sleep(_RESTRICTED_SECONDS))
        if is_flagger and restriction == "strike" and (shares := self._shares()):
            self.violations.append(f"during the strike, the rules have {shares}")
        self._restrict(restriction, is_active=False)
        await asyncio.sleep(_SETTLE_SECONDS)
        # Flagger writes its rules at each step. Argo Rollouts writes a header or mirror rule only once.
        if not is_flagger and _ROUTE in self._owned and not self._read(f"Rollout/{_NAME}")["status"].get("abort"):
            for rule in shares_by_rule(self._owned[_ROUTE]).keys() - self._shares().keys():
                self.violations.append(f"after the restriction, the rule {rule!r} stays closed")

    def check_write(self, kind, change):
        key = f"{kind}/{change.key[1]}"
        if simulation.PROCESS.get() is None or key not in self._owned:
            return
        before, after = change.previous.value, change.stored.value
        self.writes += 1
        self.violations += [f"Pullback {text}" for text in write_rules.find_violations(before, after, self._owned[key])]
        self._has_diverged |= any(before.get(part) != after.get(part) for part in ("spec", "status"))

    def _restrict(self, restriction, *, is_active):
        if restriction == "pause":
            kind = "Canary" if f"Canary/{_NAME}" in self._owned else "Rollout"
            patch = {"metadata": {"annotations": {"pullback.dev/paused": "true" if is_active else None}}}
            self._api.patch(RESOURCES[kind], _NAME, self.namespace, patch, manager="person")
        else:
            verdict = {"hold": SUSPECT, "strike": STRUCK}[restriction]
            self._verdicts.set(self.namespace, verdict if is_active else HEALTHY)

    async def _follow_recording(self):
        for line in self._future:
            await asyncio.sleep((line["at"] + self._time_shift - self._loop.now()).total_seconds())
            if self._has_diverged:
                return
            if line.get("patch"):
                self._write(line)

    def _write(self, line):
        """The API server gives its own identifiers and generations, so the references to them change too."""
        key, document = line["object"], self._translate(line["document"])
        resource, metadata = RESOURCES[document["kind"]], document["metadata"]
        status, recorded_uid, recorded_generation = document.get("status"), metadata["uid"], metadata["generation"]
        if key in self._owned:
            patch = self._translate(line["patch"])
            status = status and patch.pop("status", {}) | _pick(status, "observedGeneration")
            patch["metadata"] = _pick(patch.get("metadata", {}), "labels", "annotations")
            stored = self._api.patch(resource, metadata["name"], self.namespace, patch, manager="owner")
        else:
            kept = _pick(metadata, "name", "namespace", "labels", "annotations", "ownerReferences")
            if document["kind"] == "Canary":
                document["spec"]["analysis"]["webhooks"] = self._pullback_webhooks()
            stored = self._api.create(_pick(document, "apiVersion", "kind", "spec") | {"metadata": kept})
            self._uids[recorded_uid] = stored["metadata"]["uid"]
        if status:
            if observed := status.get("observedGeneration"):  # a string in a Rollout
                lag = recorded_generation - int(observed)
                status = status | {"observedGeneration": type(observed)(stored["metadata"]["generation"] - lag)}
            self._api.patch(resource, metadata["name"], self.namespace, {"status": status}, subresource="status")
        self._owned[key] = document

    def _translate(self, document):
        def shift(found):
            return f"{datetime.datetime.fromisoformat(found[0]) + self._time_shift:%Y-%m-%dT%H:%M:%SZ}"

        text = _TIME.sub(shift, json.dumps(document)).replace('"shop"', f'"{self.namespace}"')
        for recorded, present in self._uids.items():
            text = text.replace(recorded, present)
        return json.loads(text)

    def _pullback_webhooks(self):
        password = webhook_password(WEBHOOK_SECRET, self.namespace)
        return webhooks.add(
            [],
            "pullback.pullback",
            "http://pullback.pullback",
            self.namespace,
            password,
            gates=False,
            with_pre_rollout=False,
        )

    def _read(self, key):
        kind, name = key.split("/")
        return self._api.read(RESOURCES[kind], name, self.namespace)

    def _shares(self):
        return shares_by_rule(self._read(_ROUTE))


def _pick(mapping, *names):
    return {name: mapping[name] for name in names if name in mapping}
