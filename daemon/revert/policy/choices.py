"""The names of the versions that a person can choose, and the commands that a question prints. Pure.

1. A name stands for a version only if a person can mean no other one. Otherwise the command asks.
2. ``v2`` is the first version with that image, and a later setting gets a suffix. But a person who types ``v2`` can
   mean the last one. So the first one needs the name ``v2+first``, unless it is the last good version or is deployed.
3. A number is a revision of the workload. If it can mean another version as a tag or a label, the command asks.
"""

import shlex
from collections.abc import Sequence

from daemon.cluster.policy.revert_targets import list_bare_images, list_names
from daemon.model.configuration import add_suffix
from daemon.revert.policy.entries import NO_ENTRY, Entry
from daemon.revert.policy.facts import RevertFacts
from daemon.revert.policy.failures import find_unfailed
from daemon.revert.policy.inferred import find_named
from daemon.revert.policy.log import Log
from daemon.revert.policy.progress import Progress
from daemon.revert.stable_log.policy import settings
from daemon.rollback.policy.messages import pullback_command
from daemon.util.parsing.text import to_single_line

_MAX_CHOICES = 5
_FIRST = "+first"


def find(facts: RevertFacts, log: Log, name: str) -> Entry:
    """Finds the version that a name stands for. Returns ``NO_ENTRY`` unless there is exactly one."""
    entry = _find_owner(facts, log, name.removesuffix(_FIRST))
    return entry if _is_meant(facts, log, entry, name) else NO_ENTRY


def _is_meant(facts: RevertFacts, log: Log, entry: Entry, name: str) -> bool:
    """Whether a person who types this name of the entry means it, and no later version with that name."""
    namesakes = (stable for stable in (log.serving, *log.earlier) if name in _list_bare_names(stable))
    meant = next(namesakes, entry), log.last_good, find_unfailed(facts, log), log.deployed
    # The commit that follows a revert can have a later stamp, which is no later setting.
    return any(settings.are_equal(entry.version, other.version, facts.configuration.copies) for other in meant)


def _find_owner(facts: RevertFacts, log: Log, name: str) -> Entry:
    """The one version that has this very name. The log comes first, because it knows the ConfigMaps."""
    stable = [entry for entry in (log.serving, *log.earlier) if entry.is_kept]
    logged = [entry for entry in stable if entry.is_logged]
    deployed = [log.deployed] if log.deployed.is_logged else []
    for list_own in (_list_image_names, _list_label_names):
        for entries in (logged, stable, deployed, _list_templates(facts, log)):
            if named := [entry for entry in entries if name in list_own(entry)]:
                return named[0] if all(_is_alike(entry, named[0]) for entry in named) else NO_ENTRY
    return NO_ENTRY


def list_builds(facts: RevertFacts, log: Log, number: str) -> list[Entry]:
    """The versions with this tag or label, the most likely first."""
    templates = _list_templates(facts, log)
    has_several_builds = len({entry.version.images for entry in templates}) > 1
    if has_several_builds and all(number in _list_bare_names(entry) for entry in templates):
        return []  # the tag of a sidecar, as in redis:7, which nobody means
    known = (log.serving, *log.earlier, log.deployed, *templates)
    return [entry for entry in known if number in _list_bare_names(entry)]


def is_only_reading(facts: RevertFacts, log: Log, revision: Entry, number: str) -> bool:
    """Whether the number means this revision also if a person takes it for a build."""
    builds = list_builds(facts, log, number)
    return not builds or (any(map(revision.is_same, builds)) and _is_meant(facts, log, revision, number))


def _list_templates(facts: RevertFacts, log: Log) -> list[Entry]:
    return [log.find_content(template) for template in reversed(facts.history)]


def _is_alike(first: Entry, second: Entry) -> bool:
    """Whether two entries are the same version. Outside the log, another checksum can stand for other content."""
    return first.is_same(second) and (first.is_logged or first.has_checksums_of(second))


def _list_image_names(entry: Entry) -> list[str]:
    return list_names(entry.version.images, entry.recorded)


def _list_label_names(entry: Entry) -> list[str]:
    return [add_suffix(label, entry.recorded) for label in _list_labels(entry)]


def _list_labels(entry: Entry) -> list[str]:
    return [value for key, value in entry.template.labels.items() if key.endswith("version")]


def _list_bare_names(entry: Entry) -> set[str]:
    """The names that people use for a version if they know nothing of its suffix."""
    return {*list_bare_images(entry.version.images), *_list_labels(entry)} - {""}


def explain(facts: RevertFacts, log: Log, progress: Progress, doubt: str, meant: Sequence[Entry] = ()) -> str:
    """Builds the question for a person: the ``doubt``, and a command for each version that they can choose.

    Each command has a line of its own, so that a person can paste it. The versions in ``meant`` come first.
    """
    ref = facts.canary.ref
    lines = [to_single_line(f"{doubt}; nothing is changed")]
    if progress is Progress.RUNNING:
        lines += ["To stop the canary:", f"  {pullback_command('rollback', ref, '--reason harms-users')}"]
    options: dict[str, Entry] = {}
    for choice in _list_choices(facts, log, progress, meant):
        options.setdefault(_name_option(facts, log, choice), choice)
    for option, choice in list(options.items())[:_MAX_CHOICES]:
        offer = to_single_line(f"To give all requests to {choice.name}{_describe_role(choice, log)}:")
        lines += [offer, f"  {pullback_command('revert', ref, option)}"]
    if not options:
        history = "has only canaries that have failed" if len(facts.history) > 1 else "is empty"
        lines.append(f"Its history {history}: deploy the earlier version again")
    return "\n".join(lines)


def _list_choices(facts: RevertFacts, log: Log, progress: Progress, meant: Sequence[Entry]) -> list[Entry]:
    """Lists the versions to offer, the most likely first. A canary that has failed, and was never stable, is left
    out."""
    failed = {record.revision for record in facts.revisions if record.milestones.failed_at}
    failed |= {rollback.revision for rollback in facts.rollbacks_in_force if rollback.timeline.zeroed_at}
    failed_templates = [find_named(facts, revision, log.deployed.template) for revision in failed]
    others = (log.find_content(template) for template in reversed(facts.history) if template not in failed_templates)
    entries = (*meant, log.last_good, log.deployed, log.serving, *log.earlier, *others)
    return [entry for entry in entries if entry.is_kept and not _is_idle(entry, facts, log, progress)]


def _is_idle(entry: Entry, facts: RevertFacts, log: Log, progress: Progress) -> bool:
    """Whether the workload has this version already, and a revert could skip no steps for it."""
    return entry.equals(log.deployed) and not is_on_its_way(facts, log, progress)


def is_on_its_way(facts: RevertFacts, log: Log, progress: Progress) -> bool:
    """Whether a controller is about to make the deployed template the stable one."""
    return facts.canary.has_controller and progress.is_under_way and not log.deployed.equals(log.serving)


def _name_option(facts: RevertFacts, log: Log, choice: Entry) -> str:
    """Returns the option that chooses this version: ``--to`` if it has a clear name, and else ``--to-revision``.

    A name cannot tell two templates of one version apart, and a number not two contents of one template.
    """
    names = (f"{name}{ending}" for ending in ("", _FIRST) for name in _list_image_names(choice))
    name = next((name for name in names if choice.equals(find(facts, log, name))), "")
    return f"--to {shlex.quote(name)}" if name else f"--to-revision {choice.template.number}"


def _describe_role(choice: Entry, log: Log) -> str:
    roles = (
        (log.serving, "which serves now"),
        (log.deployed, "which is on its way"),
        (log.undone, "which was undone"),
        (log.last_good, "which was stable before" if log.renewed is NO_ENTRY else "an older version"),
    )
    return next((f", {text}" for holder, text in roles if holder.equals(choice)), "")
