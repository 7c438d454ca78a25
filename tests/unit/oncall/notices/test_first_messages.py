"""Texts that a new user meets in the first releases."""

import dataclasses

import pytest

from daemon.cli.output import status_report
from daemon.cli.parser import build_parser
from daemon.detection.policy import sight
from daemon.model.account import Account
from daemon.model.canary import CanaryPhase, Controller, Revert
from daemon.model.protection import Evidence, Link
from daemon.model.release_memory import Outage, OutagePhase, ReleaseMemory, StoredBaseline, Symptom
from daemon.model.revision import Milestones
from daemon.model.verdict import CanaryVerdict, VerdictState
from daemon.oncall.accounts import advice, outages
from tests.support.builders import samples
from tests.support.messages.scene import NOW, Scene
from tests.support.messages.scenes import build_scenes
from tests.support.traffic.gateway_pages import read_services


@pytest.mark.parametrize("is_undivided", [False, True])
def test_a_rollback_offers_the_full_promotion_only_if_stable_is_known_to_fail(is_undivided):
    symptom = Symptom(harmed_share=0.05, is_undivided=is_undivided)
    outage = Outage(OutagePhase.ROLLED_BACK, "11 of 207 requests failed", symptom, weight=20, follows_weight=True)
    rollback = Account("title", "", "", (advice.DEPLOY_FIX,))
    account = outages.add_to_rollback(rollback, outage, samples.record(), samples.canary(), workload=None, revisions=())
    assert ("--full" in account.body) is not is_undivided


@pytest.mark.parametrize("controller", Controller)
def test_the_full_promotion_names_its_price_under_flagger(controller):
    (step,) = advice.finish(samples.canary(controller=controller), "Finish the release.")
    assert ("first sends all requests to stable" in step.text) is (controller is Controller.FLAGGER)


def test_if_only_a_gateway_counts_the_limits_name_invalid_requests():
    series = 'traefik_service_requests_total{code="200",protocol="http",service="shop-site-80@kubernetescrd"} 900'
    spots = sight.find_blind_spots([], list(read_services(series).values()), has_router=True)
    assert any("400" in spot.describe() for spot in spots)


def test_the_help_does_not_say_that_a_rollback_needs_an_alert():
    assert "its requests, or an alert" in build_parser().description


def baking(**fields):
    return Scene(
        phase=CanaryPhase.SUCCEEDED, promoted_revision="rev2", analysis_started_at=samples.after(900), **fields
    )


def test_the_status_offers_a_revert_once():
    (canary,) = baking(rollback=build_scenes()["A fix has not helped"].rollback).read_status()["canaries"]
    assert "pullback revert" in canary["next"]
    assert sum("pullback revert" in line for line in status_report.list_next_steps(canary)) == 1


@pytest.mark.parametrize(
    ("earlier_pods", "why", "step"), [(1, "pods of the previous version", "Wait"), (0, "restored version", "Git")]
)
def test_the_status_after_a_revert(earlier_pods, why, step):
    scene = baking(
        record={"milestones": Milestones(is_undo=True)},
        workload={"revert": Revert("t2", "t3", "rev3", "on-call", NOW)},
        stable={"earlier_pods": earlier_pods},
    )
    health = scene.read_status()["canaries"][0]["health"]
    assert why in health["why"]
    assert step in health["nextStep"]


@pytest.mark.parametrize("released_by", ["", "ann"])
def test_nothing_claims_to_watch_the_bake_of_an_overruled_version(released_by):
    works = Link(True, "")
    scene = baking(
        rollback=dataclasses.replace(build_scenes()["The same under Flagger"].rollback, released_by=released_by),
        verdict=CanaryVerdict(VerdictState.FAILING, memory=ReleaseMemory(baselines=(StoredBaseline(),))),
        protection=Evidence(NOW, works, works, works, was_protected=True).dump(),
        webhook_types=frozenset({"rollback"}),
    )
    (canary,) = scene.read_status()["canaries"]
    assert ("Pullback watches it" in canary["health"]["why"]) is not bool(released_by)
    assert ("overruled" in " ".join(canary["protection"]["limits"])) is bool(released_by)
