"""Connection limits: one caller cannot use them up for the others."""

from collections import Counter

from hypothesis import given
from hypothesis import strategies as st

from daemon.server.connections import FairLimit


def filled(total: int, per_owner: int, *owners: str) -> FairLimit[int]:
    """A limit with one member for each owner. Members are numbered."""
    limit: FairLimit[int] = FairLimit(total, per_owner)
    for number, owner in enumerate(owners):
        assert limit.add(number, owner) is None
    return limit


def test_above_the_limit_per_owner_the_oldest_member_of_the_owner_is_removed() -> None:
    assert filled(10, 2, "a", "b", "a").add(9, "a") == 0


def test_above_the_total_the_oldest_member_of_the_largest_owner_is_removed() -> None:
    assert filled(4, 4, "b", "a", "a", "a").add(9, "c") == 1


def test_a_member_that_is_added_again_is_the_newest() -> None:
    limit = filled(10, 2, "a", "a")
    assert limit.add(0, "a") is None
    assert limit.add(9, "a") == 1


def test_a_removed_member_does_not_count() -> None:
    limit = filled(10, 1, "a")
    limit.remove(0)
    limit.remove(0)
    assert limit.add(9, "a") is None
    assert limit.members() == (9,)


@given(st.lists(st.sampled_from("aaaab"), max_size=200))
def test_an_owner_with_many_members_does_not_displace_the_others(owners: list[str]) -> None:
    """``b`` has fewer members than ``a`` whenever one must be removed, and keeps all of them."""
    limit: FairLimit[int] = FairLimit(20, 15)
    owner_of: dict[int, str] = {}
    for number, owner in enumerate(owners):
        owner_of[number] = owner
        oldest = limit.add(number, owner)
        if oldest is not None:
            counts = Counter(owner_of[member] for member in limit.members())
            assert counts[owner_of[oldest]] == max(counts.values()) or counts[owner_of[oldest]] > 15
            limit.remove(oldest)
        assert len(limit.members()) <= 20
