"""Finds the version that a person has named with ``--to``. Pure."""

from daemon.core.cluster.policy import revert_targets
from daemon.features.configuration.policy import settings
from daemon.features.revert._choices import with_stable_content
from daemon.features.revert._versions import Versions, is_same_version
from daemon.features.revert.facts import RevertFacts
from daemon.model.configuration import add_suffix
from daemon.model.revision import PodTemplate


def find(facts: RevertFacts, versions: Versions, name: str) -> PodTemplate | None:
    """None unless the name stands for exactly one version. The log comes first, because it knows the ConfigMaps."""
    stable = list(filter(None, (versions.serving, *versions.earlier)))
    logged = [template for template in (*stable, versions.deployed) if template.recorded is not None]
    others = [with_stable_content(template, versions) for template in reversed(facts.history)]
    for list_names in (_list_image_names, _list_label_names):
        for templates in (logged, stable, others):
            if named := [template for template in templates if name in list_names(template)]:
                return named[0] if all(_is_alike(template, named[0]) for template in named) else None
    return None


def is_met(facts: RevertFacts, target: PodTemplate, template: PodTemplate | None) -> bool:
    """The commit that brings the target back can have a later stamp."""
    if template is not None and template.recorded is not None and template.recorded.is_undo:
        return settings.are_equal(target.identity, template.identity, facts.configuration.copies)
    return is_same_version(target, template)


def _is_alike(first: PodTemplate, second: PodTemplate) -> bool:
    """Outside the log, another checksum can stand for other content."""
    return is_same_version(first, second) and (first.recorded is not None or first.content_hash == second.content_hash)


def _list_image_names(template: PodTemplate) -> list[str]:
    return revert_targets.list_names(template.images, template.recorded)


def _list_label_names(template: PodTemplate) -> list[str]:
    return [add_suffix(value, template.recorded) for key, value in template.labels.items() if key.endswith("version")]
