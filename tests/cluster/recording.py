"""Records the pods, the counters and the weight of a release. tests/data/cluster/README.md describes the format."""

import asyncio
import gzip
import json
import time

from tests.cluster.target import CHECKOUT, ClusterError

DIRECTORY = CHECKOUT / "tests/data/cluster"
READ_SECONDS, LONGEST_SECONDS = 0.9, 900
METADATA = ("name", "namespace", "uid", "labels", "creationTimestamp", "deletionTimestamp", "ownerReferences")
CONTAINER_STATUS = ("name", "ready", "started", "restartCount", "state", "lastState")


def only(fields, names):
    return {name: fields[name] for name in names if name in fields}


def trimmed(pod):
    status = only(pod["status"], ("phase", "reason", "podIP", "startTime", "conditions"))
    status["containerStatuses"] = [only(one, CONTAINER_STATUS) for one in pod["status"].get("containerStatuses", [])]
    containers = [only(one, ("name", "ports", "readinessProbe", "livenessProbe")) for one in pod["spec"]["containers"]]
    return {"metadata": only(pod["metadata"], METADATA), "spec": {"containers": containers}, "status": status}


def lines_with(text, *parts):
    if text is None:
        return None
    lines = text.splitlines(keepends=True)
    return "".join(line for line in lines if any(part in line for part in parts) and "_created" not in line)


class Recorder:
    """Reads Traefik once per second for all releases."""

    def __init__(self, api):
        self.api = api
        self.proxy_read = (0, None)

    async def metrics(self, pod, port):
        try:
            return await asyncio.wait_for(self.api.read_from_pod(pod, port, "/metrics"), READ_SECONDS)
        except TimeoutError, ClusterError:
            return None

    async def record(self, name, frames):
        (proxy,) = (await self.api.call("GET", "/api/v1/pods?labelSelector=app.kubernetes.io/name=traefik"))["items"]
        families = ("traefik_service_requests_total", "traefik_service_request_duration_seconds")
        for _ in range(LONGEST_SECONDS):
            await asyncio.sleep(1 - time.time() % 1)
            now, pods = time.time(), self.api.pods(name)
            weight = self.api.weight(name)
            if self.proxy_read[0] != round(now):
                self.proxy_read = (round(now), asyncio.create_task(self.metrics(proxy, 9100)))
            of_proxy, *of_pods = await asyncio.gather(
                asyncio.shield(self.proxy_read[1]), *(self.metrics(pod, 8080) for pod in pods)
            )
            frames.append(
                {
                    "time": round(now, 2),
                    "weight": weight,
                    "pods": [trimmed(pod) for pod in pods],
                    "application": {
                        pod["metadata"]["name"]: lines_with(text, "http_request")
                        for pod, text in zip(pods, of_pods, strict=True)
                    },
                    "proxy": lines_with(lines_with(of_proxy, name, "# TYPE"), *families),
                }
            )


def save(outcome, frames):
    for frame in frames:
        frame["failed"] = sum(one.sent <= frame["time"] for one in outcome.failures)
    text = "".join(json.dumps(frame, separators=(",", ":")) + "\n" for frame in frames)
    DIRECTORY.mkdir(exist_ok=True)
    (DIRECTORY / f"{outcome.scenario}.jsonl.gz").write_bytes(gzip.compress(text.encode(), mtime=0))
