"""The shortcut for a new revision gives the same answer as the trace of all releases."""

import random

from daemon.cluster.policy import recorded_stable
from daemon.model.revision import Milestones, RevisionPhase
from tests.support.builders import revision_samples, samples

REVISIONS = ("a", "b", "c", "d")


def generate_record(choices, revision):
    def some_time():
        return choices.choice([None, samples.after(choices.randrange(1000))])

    return revision_samples.record(
        name=revision,
        revision=revision,
        phase=choices.choice(list(RevisionPhase)),
        started_at=samples.after(choices.randrange(1000)),
        stable_template=choices.choice(["", *REVISIONS]),
        promoted_at=some_time(),
        milestones=Milestones(promoted_at=some_time(), is_undo=choices.random() < 0.2),
    )


def test_the_shortcut_for_a_new_revision_changes_no_answer(monkeypatch):
    choices, cases = random.Random(0), []
    for _ in range(2000):
        build = choices.choice([samples.canary, samples.discovered])
        canary = build(revision=choices.choice(REVISIONS), promoted_revision=choices.choice(REVISIONS))
        records = [generate_record(choices, one) for one in choices.sample(REVISIONS, choices.randrange(5))]
        cases.append((canary, records, [samples.record(revision=canary.promoted_revision)], ()))

    answers = [recorded_stable.is_undo(*case) for case in cases]
    shortened = sum(recorded_stable._is_known_as_new(canary.revision, records) for canary, records, *_ in cases)
    monkeypatch.setattr(recorded_stable, "_is_known_as_new", lambda *_: False)

    assert answers == [recorded_stable.is_undo(*case) for case in cases]
    assert min(shortened, sum(answers)) > 100
