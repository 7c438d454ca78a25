"""A field that format 14 or an earlier one has borrowed still returns, and its earlier mark goes."""

import functools
import json

import pytest

from daemon.kubernetes.borrowing import marks
from daemon.kubernetes.borrowing.edit import Edit
from daemon.model import loans
from daemon.util.parsing.lenient import at

SUSPENSION = {"release": "r", "hasPassedStart": True}
SKIPPED = {"templateHash": "a", "since": "2030-01-01T00:00:00Z"}
HOLDERS = ["shop/podinfo/one"]
EARLIER = [
    (loans.SUSPEND, True, "suspension", SUSPENSION | {"field": "suspend", "original": None}, None),
    (loans.READY_THRESHOLD, 200, "suspension", SUSPENSION | {"field": "canaryReadyThreshold", "original": 75}, 75),
    (loans.DEADLINE, 1, "saved-progress-deadline", 300, 300),
    (loans.DEADLINE, 1, "deadline-lent", "none", None),
    (loans.INTERVAL, "45s1ms", "hold", "", "45s"),
    (loans.INTERVAL, "60001ms", "hold", "", None),
    (loans.INTERVAL, "10s", "analysis-skipped", SKIPPED | {"originals": {"interval": "1m"}}, "1m"),
    (loans.SKIP_ANALYSIS, True, "analysis-skipped", SKIPPED | {"originals": {"skipAnalysis": False}}, False),
    (loans.SKIP_ANALYSIS, True, "analysis-skipped", "{no json", None),
    (loans.RESUME, False, "analysis-skipped", SKIPPED | {"originals": {"suspend": True}}, True),
    (loans.PAUSE, True, "held-at", "run 1 0", None),
    (loans.SCALE_UP, "Disabled", "paused-autoscaler", {"scaleUp": {"selectPolicy": "Min"}}, "Min"),
    (loans.SCALE_UP, "Disabled", "paused-scaler", "null", None),
    (loans.PAUSED_REPLICAS, "0", "paused-autoscaler", "null", None),
    (loans.SELECTOR, {"app": "stable"}, "original-selector", {"app": "canary"}, {"app": "canary"}),
    (loans.SELECTOR, {"app": "stable"}, "diverted-from", {"app": "canary"}, {"app": "canary"}),
    (loans.FLUX_SUSPEND, True, "suspended", {"original": False, "holders": HOLDERS}, False),
    (loans.SELF_HEAL, False, "stopped", {"was": True, "for": HOLDERS}, True),
]


def build(loan, value, name, stored):
    document = functools.reduce(lambda inner, part: {part: inner}, reversed(loan.path), value)
    metadata = document.setdefault("metadata", {})
    metadata |= {"namespace": "shop", "name": "podinfo", "resourceVersion": "1"}
    text = stored if isinstance(stored, str) else json.dumps(stored)
    metadata.setdefault("annotations", {})[f"pullback.dev/{name}"] = text
    return document


def write(document, plan):
    edit = Edit(document)
    plan(edit)
    return edit.document


@pytest.mark.parametrize("is_rewritten", [False, True])
@pytest.mark.parametrize(("loan", "value", "name", "stored", "original"), EARLIER)
def test_the_original_returns(loan, value, name, stored, original, is_rewritten):
    document = build(loan, value, name, stored)
    assert not marks.awaits_hand_over(document, loan.kinds[0]), "an upgrade ends no loan"
    if is_rewritten:
        document = write(document, lambda edit: edit.keep(loan))

    returned = write(write(document, lambda edit: edit.give_back(loan)), lambda edit: edit.hand_over(loan.kinds[0]))

    assert (at(returned, *loan.path), marks.has_mark(returned, loan)) == (original, False)


def test_a_selector_that_an_apply_has_mixed_is_still_borrowed():
    service = build(loans.SELECTOR, {"app": "canary"}, "hold", "")
    service = write(service, lambda edit: edit.borrow(loans.SELECTOR, {"app": "web", "track": "stable"}))
    service["spec"]["selector"]["app"] = "canary"
    assert write(service, lambda edit: edit.give_back(loans.SELECTOR))["spec"]["selector"] == {"app": "canary"}
