"""The timeline of a revision, and entries that are not stored yet: order, counts and limits."""

import dataclasses
from functools import reduce

from hypothesis import given, settings
from hypothesis import strategies as st

from daemon.model.gate import CheckState, ImageDigest
from daemon.model.revision import CanaryRevision, CheckRecord, EntryKind, GateRecord, TimelineEntry
from daemon.release.history.policy import timeline
from daemon.release.history.policy.timeline import PendingEntries
from tests.support.builders import revision_samples, samples

SEPARATORS = (EntryKind.STAGE, EntryKind.PHASE)


def entry(key: str, at: float, kind: EntryKind = EntryKind.HOOK, text: str = "") -> TimelineEntry:
    return TimelineEntry(samples.after(at), kind, key, text or key)


def add_entries(*random_entries: TimelineEntry) -> CanaryRevision:
    record = revision_samples.record()
    for pending_entry in random_entries:
        record = timeline.add_entry(record, pending_entry)
    return record


def keys_and_counts(record: CanaryRevision) -> list[tuple[str, int]]:
    return [(pending_entry.key, pending_entry.count) for pending_entry in record.timeline]


def test_a_repeated_entry_is_counted_with_its_latest_text() -> None:
    record = add_entries(entry("soaking", 10, text="20 min left"), entry("soaking", 20, text="19 min left"))
    (pending_entry,) = record.timeline
    assert (pending_entry.at, pending_entry.last_at, pending_entry.count, pending_entry.text) == (
        samples.after(10),
        samples.after(20),
        2,
        "19 min left",
    )


def test_a_late_entry_is_counted_but_does_not_change_the_text() -> None:
    record = add_entries(entry("soaking", 20, text="new"), entry("soaking", 10, text="old"))
    (pending_entry,) = record.timeline
    assert (pending_entry.last_at, pending_entry.count, pending_entry.text) == (samples.after(20), 2, "new")


def test_after_a_stage_an_entry_is_listed_again() -> None:
    record = add_entries(entry("no", 10), entry("5", 20, EntryKind.STAGE), entry("no", 30), entry("no", 40))
    assert keys_and_counts(record) == [("no", 1), ("5", 1), ("no", 2)]


def test_a_late_entry_is_counted_in_its_own_stage() -> None:
    record = add_entries(entry("no", 10), entry("5", 20, EntryKind.STAGE), entry("no", 15))
    assert keys_and_counts(record) == [("no", 2), ("5", 1)]


def test_stages_are_never_merged() -> None:
    record = add_entries(*(entry("0", at, EntryKind.STAGE) for at in (10, 20)))
    assert keys_and_counts(record) == [("0", 1), ("0", 1)]


def test_entries_of_different_kinds_are_never_merged() -> None:
    assert keys_and_counts(add_entries(entry("a", 10), entry("a", 11, EntryKind.ACTION))) == [("a", 1), ("a", 1)]


def test_texts_become_one_short_line() -> None:
    (pending_entry,) = add_entries(entry("k" * 900, 10, text="a\n b\u2028" + "c" * 900)).timeline
    assert pending_entry.text == "a b " + "c" * 396
    assert len(pending_entry.key) == 80


def test_long_keys_are_shortened_and_stay_unique() -> None:
    assert [count for _, count in keys_and_counts(add_entries(entry("k" * 900, 10), entry("k" * 900, 20)))] == [2]
    # The hash in a shortened key differs if the original keys differ.
    assert [count for _, count in keys_and_counts(add_entries(entry("k" * 900, 10), entry("k" * 901, 20)))] == [1, 1]


random_entries = st.builds(
    entry,
    st.sampled_from("abc"),
    st.integers(0, 50),
    st.sampled_from([EntryKind.HOOK, EntryKind.ACTION, *SEPARATORS]),
)


@given(st.lists(random_entries, max_size=60))
def test_all_entries_are_counted_in_the_order_of_time(entries: list[TimelineEntry]) -> None:
    record = add_entries(*entries)
    assert sum(pending_entry.count for pending_entry in record.timeline) == len(entries)
    assert [pending_entry.at for pending_entry in record.timeline] == sorted(
        pending_entry.at for pending_entry in record.timeline
    )
    for kind in EntryKind:
        for key in "abc":
            same = [one for one in entries if (one.kind, one.key) == (kind, key)]
            assert sum(
                pending_entry.count
                for pending_entry in record.timeline
                if (pending_entry.kind, pending_entry.key) == (kind, key)
            ) == len(same)


@given(st.lists(random_entries, max_size=60))
def test_no_entry_is_repeated_within_a_stage(entries: list[TimelineEntry]) -> None:
    """This is true for entries in the order of time, which is the order of one replica."""
    seen: set[tuple[EntryKind, str]] = set()
    for pending_entry in add_entries(*sorted(entries, key=lambda one: one.at)).timeline:
        if pending_entry.kind in SEPARATORS:
            seen.clear()
            continue
        assert (pending_entry.kind, pending_entry.key) not in seen
        seen.add((pending_entry.kind, pending_entry.key))


@settings(max_examples=15)
@given(st.lists(st.integers(0, 1000), min_size=180, max_size=400))
def test_the_number_of_entries_is_limited(times: list[int]) -> None:
    record = add_entries(*(entry(str(place), at) for place, at in enumerate(times)))
    assert len(record.timeline) <= timeline.MAX_ENTRIES
    assert len(record.timeline) + record.dropped_entries == len(times)
    pending = [pending_entry.at for pending_entry in record.timeline]
    assert pending == sorted(samples.after(at) for at in times)[-timeline.MAX_ENTRIES :]


def test_important_entries_are_kept_longer() -> None:
    act, stages = (
        entry("ann", 0, EntryKind.ACTION),
        [entry(key, at, EntryKind.STAGE) for at, key in enumerate(("5", "25"))],
    )
    storm = [entry(f"{number}", 10 + number, EntryKind.ALERT) for number in range(400)]
    assert [key for key, _ in keys_and_counts(add_entries(act, *stages, *storm))[:3]] == ["ann", "5", "25"]
    flaps = [entry(f"{number % 7}", 500 + number, EntryKind.STAGE) for number in range(400)]
    assert [key for key, _ in keys_and_counts(add_entries(act, *stages, *storm, *flaps))[:2]] == ["ann", "5"]


@given(random_entries, random_entries, st.integers(1, 5), st.integers(1, 5))
def test_merged_counts_do_not_depend_on_the_order(one: TimelineEntry, two: TimelineEntry, this: int, that: int) -> None:
    first, second = dataclasses.replace(one, count=this), dataclasses.replace(two, count=that)
    there, back = timeline.merge_entries(first, second), timeline.merge_entries(second, first)
    assert there.count == back.count == this + that
    assert there.last_at == back.last_at == max(first.at, second.at)


def pending_entry(key: str, at: float, text: str = "") -> TimelineEntry:
    return TimelineEntry(samples.after(at), EntryKind.HOOK, key, text or key)


def gate(reason: str, at: float, *, hook: str = "rollout", opened: bool = False, detail: str = "") -> GateRecord:
    return GateRecord(hook, opened, reason, detail or reason, samples.after(at))


def check(state: CheckState, at: float, name: str = "errors") -> CheckRecord:
    return CheckRecord("rollout", name, state, str(state), samples.after(at))


def test_no_pending_entries() -> None:
    assert not PendingEntries()
    assert not timeline.merge_pending(PendingEntries(), PendingEntries())
    assert PendingEntries(entries=(pending_entry("a", 1),))


def test_merged_entries_have_the_latest_text() -> None:
    both = timeline.merge_pending(
        PendingEntries(entries=(pending_entry("a", 1, "old"),)),
        PendingEntries(entries=(pending_entry("b", 2), pending_entry("a", 3, "new"))),
    )
    assert [(one.key, one.count, one.text) for one in both.entries] == [("a", 2, "new"), ("b", 1, "b")]


def test_merged_gates_end_with_the_latest_answer() -> None:
    both = timeline.merge_pending(
        PendingEntries(gates=(gate("soaking", 1), gate("paused", 2))),
        PendingEntries(gates=(gate("soaking", 3, detail="new"),)),
    )
    assert [(one.reason, one.at, one.detail) for one in both.gates] == [
        ("paused", samples.after(2), "paused"),
        ("soaking", samples.after(1), "new"),
    ]


def test_merged_checks_and_digests_are_the_latest() -> None:
    first = PendingEntries(checks=(check(CheckState.FAILED, 1),), digests=(ImageDigest("v2", "sha256:1"),))
    second = PendingEntries(checks=(check(CheckState.PASSED, 2),), digests=(ImageDigest("v2", "sha256:2"),))
    assert timeline.merge_pending(first, second) == second


def test_old_entries_are_removed_but_digests_stay() -> None:
    again = dataclasses.replace(pending_entry("a", 1), last_at=samples.after(20))
    random_pending = PendingEntries(
        entries=(pending_entry("b", 9), again, pending_entry("c", 10)),
        gates=(gate("soaking", 9), gate("paused", 10)),
        checks=(check(CheckState.PASSED, 9), check(CheckState.PASSED, 10, "latency")),
        digests=(ImageDigest("v2", "sha256:1"),),
    )
    pending = timeline.pending_since(random_pending, samples.after(10))
    assert [one.key for one in pending.entries] == ["a", "c"]
    assert [one.reason for one in pending.gates] == ["paused"]
    assert [one.name for one in pending.checks] == ["latency"]
    assert pending.digests == random_pending.digests


times = st.integers(0, 100)
random_pending = st.builds(
    PendingEntries,
    entries=st.lists(st.builds(pending_entry, st.sampled_from("abc"), times), max_size=4).map(tuple),
    gates=st.lists(st.builds(gate, st.sampled_from(["soaking", "paused"]), times), max_size=4).map(tuple),
    checks=st.lists(st.builds(check, st.sampled_from(CheckState), times), max_size=2).map(tuple),
)


@given(st.lists(random_pending, max_size=6))
def test_merging_is_associative(observed: list[PendingEntries]) -> None:
    forward = reduce(timeline.merge_pending, observed, PendingEntries())
    backward = reduce(
        lambda later, earlier: timeline.merge_pending(earlier, later), reversed(observed), PendingEntries()
    )
    assert {one.key: (one.count, one.last_at or one.at) for one in forward.entries} == {
        one.key: (one.count, one.last_at or one.at) for one in backward.entries
    }
    entry = [one for each in observed for one in each.entries]
    assert sum(one.count for one in forward.entries) == len(entry)
    answered = [one for each in observed for one in each.gates]
    assert [one.reason for one in forward.gates[-1:]] == [one.reason for one in answered[-1:]]
    assert forward.gates == backward.gates
    assert forward.checks == backward.checks


@settings(max_examples=15)
@given(st.lists(st.integers(0, 100), min_size=190, max_size=260))
def test_the_number_of_pending_entries_is_limited(times: list[int]) -> None:
    pending = PendingEntries()
    for place, at in enumerate(times):
        pending = timeline.merge_pending(
            pending, PendingEntries(entries=(pending_entry(str(place), at),), gates=(gate(str(place), at),))
        )
    assert [one.key for one in pending.entries] == [str(place) for place in range(len(times))][-200:]
    assert [one.reason for one in pending.gates] == [str(place) for place in range(len(times))][-200:]
