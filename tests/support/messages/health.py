"""The status of a canary from a few facts, without a cache."""

from daemon.oncall.status.policy.diagnosis import diagnose
from daemon.oncall.status.policy.status_facts import StatusFacts
from daemon.traffic.limit.restrictions import LimitFacts
from daemon.traffic.limit.traffic_limit import find_limit


def read_health(canary, rollback=None, weight=None, gate=None, revisions=(), **facts):
    limit = find_limit(LimitFacts(canary, weight))
    return diagnose(StatusFacts(canary, limit, weight, revisions, rollback=rollback, gate=gate, **facts))
