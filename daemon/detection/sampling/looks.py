"""Says for each source whether its last reads of a canary have worked. ``policy.lost_sight`` decides what follows."""

from daemon.detection.policy.lost_sight import Look
from daemon.detection.sampling.gateway_reader import GatewayReader
from daemon.detection.sampling.request_readers import PodReader
from daemon.model.canary import Canary
from daemon.model.release_memory import Source, SourceSight
from daemon.util import errors


def look_at_pods(reader: PodReader) -> Look:
    (canary, stable) = reader.versions
    read = reader.last_round
    has_counted = any(counters.requests for counters in stable.history)
    works = SourceSight(Source.PODS, compares=bool(stable.answers))

    if read is not None and read.canary:
        mismatch = reader.describe_mismatch()
        if replaced := max((answer.sidecar_problem for answer in canary.answers.values()), default=""):
            problem = f"the sidecar of the canary cannot be read: {replaced}"
            return Look(has_counted, SourceSight(Source.PODS, problem, works.compares and not mismatch))
        is_stable_silent = all(isinstance(reads.error, errors.Unavailable) for reads in stable.reads.values())
        return Look(has_counted, works, mismatch, reader.problem() if is_stable_silent else "")

    if failed := next((reads for reads in canary.reads.values() if reads.error is not None), None):
        problem = f"no pod of canary can be read: {failed.error}"
        if isinstance(failed.error, errors.Rejected) and failed.counter.last is None:
            return Look(has_counted, works, problem)  # it answers, and has never had counters
        return Look(has_counted, SourceSight(Source.PODS, problem))
    if reader.are_pods_outdated:
        return Look(has_counted, SourceSight(Source.PODS, "the API server does not list the pods of the canary"))
    return Look(has_counted)


def look_at_gateways(gateways: GatewayReader, canary: Canary, *, has_counted: bool, compares: bool) -> Look:
    """Returns whether the gateways read the canary. The flags are about the gateways that answer. One that fails
    matters only if no other counts the service."""
    answers = bool(gateways.counters_for(canary))
    problem = gateways.find_problem(canary)
    if answers and (has_counted or not problem):
        return Look(has_counted, SourceSight(Source.GATEWAYS, compares=compares))
    return Look(False, SourceSight(Source.GATEWAYS, f"the gateway cannot be read: {problem}") if problem else None)
