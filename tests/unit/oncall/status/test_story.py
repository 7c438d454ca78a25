"""The status of a release tells what has happened to it, also when nothing restricts it now."""

import dataclasses

import pytest

from daemon.cli.output import status_report
from daemon.kubernetes.argo_rollouts.analysis_runs import add_measurements, read_analysis
from daemon.model.canary import CanaryPhase
from daemon.model.gate import CheckState
from daemon.model.release_memory import ReleaseMemory, Source, StoredBaseline
from daemon.model.revision import DETECTION_GATE, CheckRecord, EntryKind, TimelineEntry
from daemon.model.verdict import CanaryVerdict, Strike, VerdictState
from daemon.oncall.status.health_cache import health_document
from daemon.oncall.status.policy import canary_health, story
from daemon.oncall.status.query_service import revision_document
from tests.support.builders import revision_samples, samples
from tests.support.messages.health import read_health

_HEALTHY = CanaryVerdict(VerdictState.HEALTHY, "0 of 200 requests failed on the canary")
_STRIKE = Strike(samples.after(20), "9 of 40 requests failed on the canary", 20)
_REFUSALS = "144 of 241 requests got a client error or a redirect on the canary"


def _check(verdict):
    return CheckRecord(DETECTION_GATE, "requests", CheckState.UNDECIDED, verdict.evidence, samples.after(90), verdict)


def _tell(verdict=_HEALTHY, **changes):
    return read_health(samples.canary(**changes), weight=10, detection=_check(verdict))


def test_a_release_without_a_past_has_no_known_problem():
    assert _tell().why == canary_health.NO_PROBLEM


@pytest.mark.parametrize(
    ("changes", "known"),
    [
        ({"strikes": (_STRIKE,)}, f"It has had a strike at {_STRIKE.at:%H:%M:%SZ}: {_STRIKE.evidence}."),
        ({"evidence": _REFUSALS, "is_lasting": True}, f"The detection reports, without a hold: {_REFUSALS}."),
    ],
)
def test_what_the_detection_knows_replaces_no_problem(changes, known):
    assert _tell(dataclasses.replace(_HEALTHY, **changes)).why == known


def _analysis(phase, place=("canary", "currentStepAnalysisRunStatus"), **fields):
    return read_analysis({place[0]: {place[1]: {"name": "web-1", "status": phase, **fields}}})


@pytest.mark.parametrize(
    ("analysis", "why"),
    [
        (_analysis("Successful"), "No problem is known."),
        (_analysis("Running"), "No problem is known. AnalysisRun web-1 is running."),
        (_analysis("Inconclusive", message="no data"), "AnalysisRun web-1 is inconclusive: no data."),
        (_analysis("Failed", ("blueGreen", "prePromotionAnalysisRunStatus")), "AnalysisRun web-1 has failed."),
    ],
)
def test_the_analysis_of_argo_rollouts_is_shown(analysis, why):
    assert _tell(analysis=analysis).why == why


@pytest.mark.parametrize(
    ("limit", "result", "failure"),
    [
        (3, {"failed": 2}, "its metric errors has failed 2 of 4 possible times, and 2 more end the release"),
        (
            "3",
            {"consecutiveError": 4},
            "its metric errors has failed 4 of 5 possible times, and 1 more ends the release",
        ),
        (3, {"successful": 2}, ""),
        (3, {"failed": 2, "dryRun": True}, ""),
        (-1, {"failed": 2}, ""),
    ],
)
async def test_failed_measurements_of_a_running_analysis_are_shown(limit, result, failure):
    class Client:
        async def get(self, resource, namespace, name):
            assert (resource.plural, namespace, name) == ("analysisruns", "shop", "web-1")
            metrics = [{"name": "errors", "failureLimit": limit}]
            return {"spec": {"metrics": metrics}, "status": {"metricResults": [{"name": "errors", **result}]}}

    analysis = (await add_measurements(Client(), samples.canary(analysis=_analysis("Running")))).analysis
    assert (analysis.text.partition("; ")[2], analysis.has_failures) == (failure, bool(failure))


def test_the_bake_says_until_when_pullback_watches():
    idle, until = samples.canary(CanaryPhase.SUCCEEDED), samples.after(600)
    memory = ReleaseMemory(baselines=(StoredBaseline(Source.PODS, 25.0, ()),))
    record = revision_samples.record(checks=(_check(dataclasses.replace(_HEALTHY, memory=memory)),))
    baking = read_health(idle, bake_ends_at=until, detection=record.detection)
    assert f"watches it until {until:%Y-%m-%d %H:%M:%SZ}" in baking.why
    assert status_report.label_health(baking) == status_report.label_document(health_document(baking)) == "in bake"
    assert status_report.label_health(read_health(idle, detection=record.detection)) == "no analysis"


@pytest.mark.parametrize("check", [None, _check(_HEALTHY)])
def test_a_bake_without_a_baseline_is_not_called_watched(check):
    baking = read_health(samples.canary(CanaryPhase.SUCCEEDED), bake_ends_at=samples.after(600), detection=check)
    assert baking.why.endswith("only an alert shows errors.")


@pytest.mark.parametrize(
    ("verdict", "phase", "weight", "is_current"),
    [
        (_HEALTHY, CanaryPhase.PROGRESSING, 10, True),
        (_HEALTHY, CanaryPhase.SUCCEEDED, 0, False),
        (CanaryVerdict(VerdictState.FAILING, "9 of 40 failed"), CanaryPhase.FAILED, 0, True),
        (
            CanaryVerdict(VerdictState.UNKNOWN, "no route sends requests to the canary"),
            CanaryPhase.PROGRESSING,
            0,
            True,
        ),
        (
            CanaryVerdict(VerdictState.UNKNOWN, "no route sends requests to the canary"),
            CanaryPhase.PROGRESSING,
            10,
            False,
        ),
    ],
)
def test_a_verdict_is_outdated_once_its_situation_has_ended(verdict, phase, weight, is_current):
    assert story.is_verdict_current(_check(verdict), samples.canary(phase), weight, is_rolled_back=False) is is_current


def test_the_timeline_tells_people_from_pullback_and_lists_strikes_and_holds():
    entries = (
        TimelineEntry(samples.after(1), EntryKind.ACTION, "paused", "paused by ann"),
        TimelineEntry(samples.after(2), EntryKind.ACTION, "set back to 0", "20% was set back to 0%: a strike"),
        TimelineEntry(samples.after(3), EntryKind.CHECK, "hold", "a hold begins: it is slower", count=2),
    )
    verdict = dataclasses.replace(_HEALTHY, strikes=(_STRIKE,))
    document = revision_document(revision_samples.record(timeline=entries, checks=(_check(verdict),)))
    assert [entry["isByPerson"] for entry in document["timeline"]] == [True, False, False]
    assert [(hold["evidence"], hold["times"]) for hold in document["holds"]] == [("it is slower", 2)]
    assert [strike["evidence"] for strike in document["strikes"]] == [_STRIKE.evidence]
