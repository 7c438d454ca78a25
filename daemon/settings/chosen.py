"""Tells the soak times and the approval that a team has chosen from those that are only defaults.

A pipeline has its own pauses, and ``wait --for`` adds none that nobody has asked for. A value counts as chosen
if the configuration names it, even if it equals the default.
"""

import dataclasses

from daemon.model.gate import GateProfile, Stage
from daemon.settings.analysis import GateProfileSettings, PolicySettings


def add_chosen(profile: GateProfile, own: GateProfileSettings, policy: PolicySettings) -> GateProfile:
    """Sets ``GateProfile.chosen``. ``own`` are the settings of that profile."""
    has_stages = own.stages is not None or "stages" in policy.model_fields_set
    has_approval = bool({"approval", "approvals"} & (own.promotion or policy.promotion).model_fields_set)
    promotion = profile.promotion if has_approval else dataclasses.replace(profile.promotion, approvals=0)
    # The stages themselves stay, because scripts read the present one from the status.
    stages = profile.stages if has_stages else tuple(Stage(stage.weight, 0.0) for stage in profile.stages)
    chosen = dataclasses.replace(profile, stages=stages, promotion=promotion)
    return dataclasses.replace(profile, chosen=chosen)
