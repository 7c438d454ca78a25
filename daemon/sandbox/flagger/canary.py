"""Reads a Canary object with the defaults, limits, names and hashes of Flagger 1.44."""

import copy
import functools
import json
import re
from dataclasses import dataclass
from typing import Any

from daemon.kubernetes.flagger.canary import compute_checksum
from daemon.sandbox.flagger.api_client import object_path
from daemon.util.parsing.json_types import MutableJson

GROUP = "flagger.app"
VERSION = "v1beta1"

INITIALIZING = "Initializing"
INITIALIZED = "Initialized"
WAITING = "Waiting"
PROGRESSING = "Progressing"
WAITING_PROMOTION = "WaitingPromotion"
PROMOTING = "Promoting"
FINALISING = "Finalising"
SUCCEEDED = "Succeeded"
FAILED = "Failed"

UNINITIALIZED_PHASES = ("", INITIALIZING)
ACTIVE_PHASES = (PROGRESSING, WAITING, WAITING_PROMOTION, PROMOTING, FINALISING)

TOTAL_WEIGHT = 100
"""The sum of the weights that Flagger writes."""

DEFAULT_INTERVAL_SECONDS = 60.0
MIN_INTERVAL_SECONDS = 10.0
DEFAULT_PROGRESS_DEADLINE_SECONDS = 600
DEFAULT_WEBHOOK_TIMEOUT_SECONDS = 10.0

_UNITS = {"h": 3600.0, "m": 60.0, "s": 1.0, "ms": 1e-3, "us": 1e-6, "µs": 1e-6, "ns": 1e-9}
_TERM = re.compile(r"(\d+(?:\.\d*)?|\.\d+)(ms|us|µs|ns|h|m|s)")

# Flagger writes its 32-bit hash as a decimal number and replaces each digit.
_SAFE = str.maketrans("0123456789", "456789bcdf")


def parse_duration(duration: str) -> float | None:
    """Return a Go duration ("1m30s") in seconds, or None if it is invalid."""
    terms = _TERM.findall(duration)
    if not terms or "".join(number + unit for number, unit in terms) != duration:
        return None
    return float(sum(float(number) * _UNITS[unit] for number, unit in terms))


def revision_hash(value: Any) -> str:
    """Return a hash in the format of Flagger (FNV-1a)."""
    return _hash_text(json.dumps(value, sort_keys=True, separators=(",", ":")))


@functools.lru_cache(maxsize=1024)
def _hash_text(text: str) -> str:
    """Return the FNV-1a hash of a text. It is cached, because each pass of the simulators hashes the same templates."""
    state = 0x811C9DC5
    for byte in text.encode():
        state = ((state ^ byte) * 0x01000193) & 0xFFFFFFFF
    return str(state).translate(_SAFE)


@dataclass(frozen=True, slots=True)
class Canary:
    """A Canary as it was at the start of a tick. The writes of the tick do not change it."""

    body: MutableJson

    @property
    def name(self) -> str:
        return str(self.body["metadata"]["name"])

    @property
    def namespace(self) -> str:
        return str(self.body["metadata"]["namespace"])

    @property
    def spec(self) -> MutableJson:
        spec: MutableJson = self.body["spec"]
        return spec

    @property
    def status(self) -> MutableJson:
        status: MutableJson = self.body.get("status") or {}
        return status

    @property
    def analysis(self) -> MutableJson:
        analysis: MutableJson = self.spec.get("analysis") or self.spec.get("canaryAnalysis") or {}
        return analysis

    @property
    def service(self) -> MutableJson:
        service: MutableJson = self.spec.get("service") or {}
        return service

    @property
    def path(self) -> str:
        return canary_path(self.namespace, self.name)

    @property
    def key(self) -> str:
        return f"{self.namespace}/{self.name}"

    @property
    def full_name(self) -> str:
        """The name of the canary in the messages of Flagger."""
        return f"{self.name}.{self.namespace}"

    @property
    def target(self) -> str:
        return str(self.spec["targetRef"]["name"])

    @property
    def target_full_name(self) -> str:
        return f"{self.target}.{self.namespace}"

    @property
    def primary(self) -> str:
        return f"{self.target}-primary"

    @property
    def apex(self) -> str:
        """The name of the Service and the VirtualService that clients use."""
        return str(self.service.get("name") or self.target)

    @property
    def primary_host(self) -> str:
        return f"{self.apex}-primary"

    @property
    def canary_host(self) -> str:
        return f"{self.apex}-canary"

    @property
    def suspended(self) -> bool:
        return bool(self.spec.get("suspend"))

    @property
    def skips_analysis(self) -> bool:
        return bool(self.spec.get("skipAnalysis"))

    @property
    def has_autoscaler(self) -> bool:
        return self.spec.get("autoscalerRef") is not None

    @property
    def phase(self) -> str:
        return str(self.status.get("phase", ""))

    @property
    def failed_checks(self) -> int:
        return int(self.status.get("failedChecks", 0))

    @property
    def iterations(self) -> int:
        return int(self.status.get("iterations", 0))

    @property
    def last_applied(self) -> str:
        return str(self.status.get("lastAppliedSpec", ""))

    @property
    def last_promoted(self) -> str:
        return str(self.status.get("lastPromotedSpec", ""))

    @property
    def checksum(self) -> str:
        return compute_checksum(self.status)

    @property
    def webhooks(self) -> list[MutableJson]:
        return list(self.analysis.get("webhooks") or ())

    def webhooks_of_type(self, kind: str) -> list[MutableJson]:
        return [hook for hook in self.webhooks if (hook.get("type") or "rollout") == kind]

    @property
    def analysis_interval(self) -> float:
        """Seconds between ticks: by default 60, at least 10."""
        interval = parse_duration(str(self.analysis.get("interval", "")))
        return DEFAULT_INTERVAL_SECONDS if interval is None else max(interval, MIN_INTERVAL_SECONDS)

    @property
    def threshold(self) -> int:
        threshold = int(self.analysis.get("threshold", 0))
        return threshold if threshold > 0 else 1

    @property
    def deadline(self) -> int:
        return int(self.spec.get("progressDeadlineSeconds", DEFAULT_PROGRESS_DEADLINE_SECONDS))

    def ready_threshold(self, role: str) -> int:
        """Return the percentage of pods that must be available. ``role`` is "primary" or "canary"."""
        threshold = self.analysis.get(f"{role}ReadyThreshold")
        return TOTAL_WEIGHT if threshold is None else int(threshold)

    @property
    def step_weights(self) -> list[int]:
        return [int(weight) for weight in self.analysis.get("stepWeights") or ()]

    @property
    def max_weight(self) -> int:
        if self.step_weights:
            return min(TOTAL_WEIGHT, self.step_weights[-1])
        return int(self.analysis.get("maxWeight", 0)) or TOTAL_WEIGHT

    def next_step(self, weight: int) -> int:
        """Return the increase of the canary weight in the next step.

        If another client has written a weight that is not in stepWeights, Flagger continues with 100.
        """
        step = int(self.analysis.get("stepWeight", 0))
        if step > 0 or not self.step_weights:
            return step
        rest = TOTAL_WEIGHT - weight
        if rest == 0:
            return 1
        if weight == 0:
            return min(rest, self.step_weights[0])
        for current, following in zip(self.step_weights, self.step_weights[1:], strict=False):
            if current == weight:
                return min(rest, following - weight)
        return rest

    @property
    def promotion_step(self) -> int:
        return int(self.analysis.get("stepWeightPromotion", 0))

    def has_new_revision(self, template: MutableJson, configs: dict[str, str] | None = None) -> bool:
        """Return whether a pod template differs from the last applied and the last promoted one, or has other
        ConfigMaps or Secrets than the last applied one."""
        if not self.last_applied or (configs and configs != self.status.get("trackedConfigs")):
            return True
        revision = revision_hash(template)
        return revision not in (self.last_promoted, self.last_applied)

    def with_phase(self, phase: str) -> Canary:
        """Return a copy in another phase, for messages that Flagger sends before it writes the status."""
        return self.with_status(phase=phase)

    def with_status(self, **changes: Any) -> Canary:
        body = copy.deepcopy(self.body)
        body["status"] = {**(body.get("status") or {}), **changes}
        return Canary(body)

    @property
    def owner_reference(self) -> MutableJson:
        """The owner reference of objects that belong to this Canary."""
        return {
            "apiVersion": f"{GROUP}/{VERSION}",
            "kind": "Canary",
            "name": self.name,
            "uid": self.body["metadata"].get("uid", ""),
            "controller": True,
            "blockOwnerDeletion": True,
        }


def canary_path(namespace: str | None, name: str = "") -> str:
    """Return the REST path of one Canary, of all in a namespace, or (with None) of all in the cluster."""
    if namespace is None:
        return f"/apis/{GROUP}/{VERSION}/canaries"
    return object_path(group=GROUP, version=VERSION, namespace=namespace, plural="canaries", name=name)
