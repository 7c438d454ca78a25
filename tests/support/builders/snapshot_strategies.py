"""Random snapshots of a canary."""

from hypothesis import strategies as st

from daemon.model.canary import CanaryPhase
from daemon.model.decision import RollbackLimits
from daemon.model.rollback import RollbackPhase, Timeline
from tests.support.builders import samples

seconds = st.integers(-200, 400)
revisions = st.sampled_from(["", "rev1", "rev2", "rev3"])
weights = st.sampled_from([0, 5, 50, 100])
canaries = st.builds(
    samples.canary,
    st.sampled_from(CanaryPhase),
    revision=revisions,
    analysis_started_at=st.none() | seconds.map(samples.after),
    status_weight=weights,
    deleting=st.booleans(),
    paused=st.booleans(),
    alert_pauses=st.lists(
        st.builds(samples.pause, st.sampled_from(["w1", "w2"]), seconds, revisions), max_size=2, unique=True
    ).map(tuple),
)
phases = st.sampled_from(RollbackPhase)
records = st.builds(
    samples.record,
    phases,
    revision=revisions,
    name=st.sampled_from(["podinfo-rev2", "podinfo-rev1"]),
    alert=st.none() | st.just(samples.record().alert),
    timeline=st.builds(
        Timeline,
        started_at=st.none() | seconds.map(samples.after),
        zeroed_at=st.none() | seconds.map(samples.after),
        proved_at=st.none() | seconds.map(samples.after),
        escalated_at=st.none() | seconds.map(samples.after),
    ),
)
requests = st.builds(samples.request, revision=revisions, dry_run=st.booleans(), received_at=seconds.map(samples.after))
snapshots = st.builds(
    samples.snapshot,
    now=seconds.map(samples.after),
    canary=st.none() | canaries,
    workload=st.none() | st.builds(samples.workload, labels=st.sampled_from([{}, {"version": "v2"}])),
    routes=st.lists(weights.map(samples.route), max_size=2).map(tuple),
    routes_known=st.booleans(),
    records=st.lists(records, max_size=2).map(tuple),
    request=st.none() | requests,
    record=st.none() | records,
    zero_since=st.none() | seconds.map(samples.after),
    proof=st.none() | st.builds(samples.proof, seconds),
    drift_corrections=st.integers(0, 5),
    resolved_alerts=st.frozensets(st.tuples(st.sampled_from(["w1", "w2"]), seconds.map(samples.after)), max_size=2),
    write_refused=st.sampled_from(["", "denied"]),
    dry_run=st.booleans(),
    limits=st.just(RollbackLimits()),
)
