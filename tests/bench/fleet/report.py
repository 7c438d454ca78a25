"""Judges the releases of a fleet by what their users got."""

import json
import statistics

from tests.bench.fleet.cluster import clock

MEMORY_LIMIT_MIB = 512


def report(fleet):
    """Prints the details. Returns whether the result is right, and a summary."""
    bad, delays = {service: seen for service, seen in fleet.releases.items() if service.fault}, []
    for service, seen in bad.items():
        began, text = service.first_failure_at, "kept its traffic" if service.failed else "has failed no request"
        delays.append(seen.zero_at - began if seen.zero_at and seen.failed_until_zero else float("inf"))
        if delays[-1] < float("inf"):
            text = f"0% after {delays[-1]:.1f} s and {seen.failed_until_zero} failed"
        elif seen.zero_at:
            text = "0% BEFORE its fault began"
        end = f"rollback after {seen.rollback_at - began:.0f} s" if seen.rollback_at and began else seen.end
        end = f"PROMOTED ({seen.verdict})" if seen.end == "promoted" else end
        read = f"{sum(bool(pod.reads) for pod in service.pods['canary'])} of {service.replicas} pods read"
        print(f"{service.name} {service.fault}@{service.onset}, {read}: {text}; {service.failed} failed in all; {end}")
    healthy = [seen for service, seen in fleet.releases.items() if not service.fault and not seen.alerted_at]
    alerts = [(seen.zero_at or clock()) - seen.alerted_at for seen in fleet.releases.values() if seen.alerted_at]
    stopped, protected = (
        sum(bool(seen.zero_at) for seen in healthy),
        sum(map(fleet.is_protected, fleet.services.values())),
    )
    held = sum(seen.was_held for seen in healthy)
    unjudged = sum(seen.end == "promoted" and "; healthy" not in seen.verdict for seen in healthy)
    print(f"{len(healthy)} healthy: {stopped} lost their traffic, {held} met a closed gate,", end=" ")
    print(
        f"{sum(seen.end == 'promoted' for seen in healthy)} promoted, "
        f"{unjudged} of them without the stored verdict healthy"
    )
    slowest = {name: round(max(fleet.latencies[name], default=0), 2) for name in ("probe", "webhook")}
    print(
        f"alert to 0%: {[round(seconds, 2) for seconds in alerts]} s; "
        f"slowest {slowest} s; {fleet.counts['failed probes']} failed probes"
    )
    ages = fleet.latencies["age"] or [0]
    print(f"pullback_detection_age_seconds: median {statistics.median(ages):.1f}, highest {max(ages):.1f}")
    failed = (seen.failed_until_zero or float("inf") for seen in bad.values())
    in_time = sum(min(pair) <= fleet.sizes.within for pair in zip(delays, failed, strict=False))
    promoted = sum(seen.end == "promoted" for seen in bad.values())
    is_well = fleet.peak_mib <= MEMORY_LIMIT_MIB and not fleet.counts["failed probes"] and max(alerts, default=0) <= 1
    is_right = is_well and in_time == len(bad) and not promoted and not stopped and held <= len(healthy) / 5
    is_right = is_right and protected == len(fleet.services)
    result = {"cores": fleet.cores, "mib": fleet.peak_mib, "in_time": in_time, "held": held, "stopped": stopped}
    (fleet.folder / "result.json").write_text(json.dumps(result))
    return is_right, (
        f"{in_time} of {len(bad)} bad canaries at 0% in time (median {statistics.median(delays or [0]):.1f} s), "
        f"{promoted} promoted; {held} of {len(healthy)} healthy ones held, {stopped} stopped; "
        f"{protected} of {len(fleet.services)} protected"
    )
