"""The decisions of a controller that exists only in tests. It splits traffic by itself, and obeys ``spec.stop``."""

import enum

from daemon.model.canary import CanaryPhase
from daemon.model.resources import Resource
from daemon.model.steps import Wait
from daemon.traffic.controllers.controller import ControllerCommands, ControllerTexts, ControllerTraits
from daemon.traffic.controllers.revert_steps import wait_for_rollout
from daemon.traffic.controllers.start_times import correct_analysis_start

EXAMPLE = enum.StrEnum("Controller", {"EXAMPLE": "Example"}).EXAMPLE
RELEASES = Resource("example.test", "v1", "releases", "Release")


class Example:
    traits = ControllerTraits(
        name=EXAMPLE,
        resource=RELEASES,
        has_one_object=True,
        revision_label="",
        uses_gates=False,
        polls_gates=False,
        repeats_analysis=False,
    )
    texts = ControllerTexts(
        pause_effect="Example keeps the weight",
        stop="Example stops it",
        stopper="Example",
        not_stopped="Example has not stopped it",
        cleanup_wait="for Example",
    )

    def commands(self, _canary):
        return ControllerCommands(stop=(), retry="", promote="", inspect_stable="")

    def follow_start(self, canary, known, now):
        return correct_analysis_start(canary, known, now)

    def find_promotion(self, _canary, _revisions):
        return None

    def has_failed(self, canary):
        return canary.phase is CanaryPhase.FAILED

    reports_zero = has_failed

    def describe_unread_paths(self, _canary, _routes):
        return "Example's proxy"

    def reported_weight(self, canary):
        return canary.status_weight

    def reports_no_pods(self, _canary):
        return False

    def stable_services(self, _canary):
        return frozenset()

    def needs_abort(self, canary, *, is_stable_ready):
        return is_stable_ready and not canary.abort_requested

    def wait_before_zero(self, _snapshot, _canary):
        return None

    def plan_cleanup(self, _state, _cleanup, _canary):
        return Wait()

    def skips_analysis_first(self, _canary):
        return False

    def plan_revert(self, state):
        return wait_for_rollout(state)

    def promotes_revert(self, _canary):
        return False

    def has_revert_stalled(self, _state, _now):
        return False

    def describe_revert(self, _canary):
        return ""
