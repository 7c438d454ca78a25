"""The texts of ``pullback protect``. What several canaries have in common stands once."""

import math
import textwrap
from collections import defaultdict
from collections.abc import Iterable, Sequence

from daemon.cli.output import terminal
from daemon.model.alert import CANARY_ALERT_PREFIX
from daemon.model.probe import name_probes
from daemon.setup.protect.canary_plan import CanaryPlan
from daemon.setup.protect.changes import Change
from daemon.setup.protect.fleet import Fleet
from daemon.util.parsing.text import abridge

_WIDTH = 120
_SHOWN_NAMES = 3
_COLUMNS = {"CANARY": "canary", "CONTROLLER": "controller", "PROTECTED BY": "signals", "NOTIFIES": "recipients"}


def describe_found(fleet: Fleet) -> str:
    found = {
        "cluster": fleet.installation.client.server,
        "controller": ", ".join(sorted({str(one.canary.controller) for one in fleet.plans})),
        "gateway": ", ".join(sorted({str(gateway) for one in fleet.plans for gateway in one.gateways})),
        "Prometheus": fleet.prometheus,
        "Alertmanager": fleet.alertmanager,
    }
    if fleet.deleted:
        found["deleted canaries"] = abridge(sorted(map(str, fleet.deleted)), _SHOWN_NAMES)
    return "\n".join(["Found:", *terminal.align((name, str(one or "none")) for name, one in found.items())])


def describe_changes(planned: Sequence[Change]) -> str:
    """Lists the planned changes. The same change of many objects stands once, with all their names."""
    groups = defaultdict[tuple[str, str], list[str]](list)
    for one in planned:
        subject, _, action = one.description.partition(": ")
        kind, _, name = subject.partition(" ")
        groups[kind, action].append(name)
    lines = ["Changes:"]
    for (kind, action), names in groups.items():
        if len(names) <= _SHOWN_NAMES:
            lines += [f"  {kind} {name}: {action}" for name in names]
        else:
            lines += [f"  {len(names)} {kind} objects: {action}", *_wrap(f"    {', '.join(names)}")]
    return "\n".join(lines)


def list_warnings(plans: Sequence[CanaryPlan]) -> list[str]:
    texts = [(one, text) for one in plans for text in one.warnings]
    texts += [(one, f"protect adds no alert rules: {one.no_alerts}") for one in plans if one.no_alerts]
    texts += [(one, f"protect changes nothing: {one.missing}") for one in plans if not one.is_possible]
    return [f"{abridge(names, _SHOWN_NAMES)}: {text}" if plans[1:] else text for text, names in _group(texts).items()]


def describe_one(fleet: Fleet) -> str:
    (one,) = fleet.plans
    if one.missing:
        return "\n".join([*_describe_coverage(one), f"{one.canary.ref} is not protected: {one.missing}"])
    event = one.reaction.event
    caveat = one.reaction.caveat
    lines = [f"{event} notifies {_name_recipients(fleet, one)}.", one.describe_signals(), *_describe_coverage(one)]
    lines += _describe_probes(one)
    return "\n".join([*lines, *_describe_alert_names(fleet), *one.limits, f"{one.canary.ref} is protected{caveat}"])


def _describe_probes(plan: CanaryPlan) -> list[str]:
    probes = plan.probes or plan.canary.probes
    canary = plan.canary
    if not probes or canary.analysis_lookback == math.inf:
        return []
    if canary.has_gates or canary.is_promoted_without_users:
        gate = f" at `pullback wait {canary.ref} --for next-step`" if canary.is_by_pipeline else ""
        return [f"The first users of each version wait{gate} for {name_probes(probes)}."]
    return [f"The steps of a Rollout do not wait for {name_probes(probes)}, so its first users can come before them."]


def _describe_alert_names(fleet: Fleet) -> list[str]:
    if not fleet.alertmanager:
        return []
    return [f'Your own alerts count if their names begin with "{CANARY_ALERT_PREFIX}", or you route them to Pullback.']


def _describe_coverage(plan: CanaryPlan) -> list[str]:
    """The lines about what the protection of a canary covers. The remedy of a canary that is not protected is left out,
    because it stands with the reason."""
    if plan.coverage is None:
        return []
    remedy = [f"To see more, {plan.coverage.remedy}."] if plan.coverage.remedy and not plan.missing else []
    return [f"{plan.coverage.describe()}.", *remedy]


def describe_all(fleet: Fleet) -> str:
    rows = [
        {
            "canary": one.canary.ref,
            "controller": one.canary.controller,
            "signals": ", ".join(one.signals) or "nothing",
            "recipients": _name_recipients(fleet, one),
        }
        for one in fleet.plans
    ]
    lines = [terminal.format_table(rows, _COLUMNS, empty="No canary is left."), ""]

    covered = ((plan, " ".join(_describe_coverage(plan))) for plan in fleet.plans if plan.coverage and not plan.missing)
    for coverage, names in _group(covered).items():
        lines += _wrap(f"{', '.join(names)}: {coverage}")
    for limit, names in _group((plan, limit) for plan in fleet.plans for limit in plan.limits).items():
        lines += _wrap(limit if len(names) == len(rows) else f"{', '.join(names)}: {limit}")
    lines += _describe_alert_names(fleet)

    unprotected = [one for one in fleet.plans if one.missing]
    for reason, names in _group((one, one.missing) for one in unprotected).items():
        text = f"{', '.join(names)} {'are' if names[1:] else 'is'} not protected: {reason}"
        lines += _wrap(text)
    return "\n".join([*lines, f"{len(rows) - len(unprotected)} of {len(rows)} canaries are protected"])


def _name_recipients(fleet: Fleet, plan: CanaryPlan) -> str:
    return ", ".join(fleet.installation.settings.recipients(plan.canary, fleet.store.workload(plan.canary))) or "nobody"


def _group(texts: Iterable[tuple[CanaryPlan, str]]) -> dict[str, list[str]]:
    names = defaultdict[str, list[str]](list)
    for plan, text in texts:
        names[text].append(str(plan.canary.ref))
    return names


def _wrap(text: str) -> list[str]:
    return textwrap.wrap(text, _WIDTH, subsequent_indent="    ", break_long_words=False, break_on_hyphens=False)
