"""Which canary the labels of an alert mean."""

import dataclasses
from collections.abc import Iterator, Mapping

import pytest
from hypothesis import given
from hypothesis import strategies as st

from daemon.cluster.correlation.canary_identity import CanaryIdentity
from daemon.cluster.correlation.canary_index import CanaryIndex
from daemon.cluster.correlation.versions import UNKNOWN_VALUES
from daemon.model.alert import DefaultMode, LabelNames
from daemon.model.canary import CanaryRef
from daemon.model.decision import Reason
from tests.support.builders.identities import CART, PODINFO, identities, identity, index, names, outcome


def test_for_an_unwatched_namespace_the_answer_names_the_setting() -> None:
    canary_index = CanaryIndex(LabelNames(), DefaultMode.NONE, {"shop"})
    canary_index.put(identity(PODINFO))
    for labels in ({"canary": "cart"}, {"workload": "cart"}, {"version": "v2"}):
        detail = canary_index.correlate({"namespace": "bank", **labels}).detail
        assert detail.startswith("namespace bank is not watched: add it to kubernetes.namespaces")
    assert "no canary of that name" in canary_index.correlate({"namespace": "shop", "canary": "cart"}).detail
    assert outcome(canary_index.correlate({"namespace": "shop", "canary": "podinfo"})) == "shop/podinfo"


CASES: dict[str, tuple[dict[str, str], str]] = {
    "1: the canary label": ({"namespace": "shop", "canary": "podinfo"}, "shop/podinfo"),
    "1: Flagger's name label": ({"namespace": "shop", "name": "podinfo"}, "shop/podinfo"),
    "1: another namespace": ({"namespace": "bank", "canary": "podinfo"}, "bank/podinfo"),
    "1: the namespace label of Istio": (
        {"destination_workload_namespace": "bank", "canary": "podinfo"}, "bank/podinfo"),
    "1: the plain namespace comes first": (
        {"namespace": "shop", "exported_namespace": "bank", "canary": "podinfo"}, "shop/podinfo"),
    "1: an empty namespace is skipped": (
        {"namespace": "", "exported_namespace": "bank", "canary": "podinfo"}, "bank/podinfo"),
    "1: an unknown canary": (
        {"namespace": "shop", "canary": "nobody", "deployment": "podinfo"}, "shop/podinfo"),
    "1: a canary without a namespace": ({"canary": "podinfo", "version": "podinfo-v2"}, "unmatched"),
    "1: an unknown name is skipped": (
        {"namespace": "shop", "name": "nobody", "deployment": "cart"}, "shop/cart"),
    "1: a boolean is not a name": ({"namespace": "shop", "canary": "true", "app": "cart"}, "shop/cart"),
    "1: another boolean": ({"namespace": "shop", "canary": "Yes", "app": "cart"}, "shop/cart"),
    "1: an empty canary label": ({"namespace": "shop", "canary": "", "app": "cart"}, "shop/cart"),
    "1: before a workload": ({"namespace": "shop", "canary": "podinfo", "deployment": "cart"}, "shop/podinfo"),
    "2: the deployment": ({"namespace": "shop", "deployment": "podinfo"}, "shop/podinfo"),
    "2: the workload": ({"namespace": "shop", "workload": "podinfo"}, "shop/podinfo"),
    "2: the workload label of Istio": ({"namespace": "shop", "destination_workload": "podinfo"}, "shop/podinfo"),
    "2: the app": ({"namespace": "shop", "app": "podinfo"}, "shop/podinfo"),
    "2: the canary Service": ({"namespace": "shop", "service": "podinfo-canary"}, "shop/podinfo"),
    "2: the canary Service in the label of Istio": (
        {"namespace": "shop", "destination_service_name": "podinfo-canary"}, "shop/podinfo"),
    "2: a workload comes before an app": ({"namespace": "shop", "app": "cart", "workload": "podinfo"}, "shop/podinfo"),
    "2: two workloads": ({"namespace": "shop", "deployment": "cart", "workload": "podinfo"}, "ambiguous"),
    "2: two apps": ({"namespace": "shop", "app": "cart", "service": "podinfo"}, "ambiguous"),
    "2: the stable workload": ({"namespace": "shop", "deployment": "podinfo-primary"}, "names-stable"),
    "2: the stable workload and the canary workload": (
        {"namespace": "shop", "deployment": "podinfo", "workload": "podinfo-primary"}, "names-stable"),
    "2: an unknown workload": (
        {"namespace": "shop", "deployment": "nobody", "version": "podinfo-v2"}, "unmatched"),
    "2: an unknown app is skipped": (
        {"namespace": "shop", "app": "nobody", "version": "podinfo-v2"}, "shop/podinfo"),
    "2: a workload without a namespace": ({"deployment": "podinfo"}, "unmatched"),
    "2: the workload unknown is skipped": (
        {"namespace": "shop", "destination_workload": "unknown", "app": "cart"}, "shop/cart"),
    "3: the version": ({"namespace": "shop", "version": "cart-v2"}, "shop/cart"),
    "3: the version without a namespace": ({"version": "cart-v2"}, "shop/cart"),
    "3: the revision": ({"revision": "cart-v2"}, "shop/cart"),
    "3: a version of two canaries": ({"version": "podinfo-v2"}, "ambiguous"),
    "3: a version of two canaries, with a namespace": ({"namespace": "bank", "version": "podinfo-v2"}, "bank/podinfo"),
    "3: a version of another namespace": ({"namespace": "bank", "version": "cart-v2"}, "unmatched"),
    "3: the version latest": ({"namespace": "shop", "version": "latest"}, "unmatched"),
    "3: the first known version label": (
        {"namespace": "shop", "version": "nobody-v9", "pod_template_hash": "cart-v2"}, "shop/cart"),
    "4: the host": ({"host": "cart.example"}, "shop/cart"),
    "4: the host with port and capital letters": ({"host": "Cart.Example.:8080"}, "shop/cart"),
    "4: a host of two canaries": ({"host": "podinfo.example"}, "ambiguous"),
    "4: a host of two canaries, with a namespace": ({"namespace": "shop", "host": "podinfo.example"}, "shop/podinfo"),
    "5: only a namespace": ({"namespace": "shop"}, "unmatched"),
    "5: no labels": ({}, "unmatched"),
}  # fmt: skip


@pytest.mark.parametrize("case", CASES)
def test_correlation(case: str) -> None:
    labels, expected = CASES[case]
    assert expected == outcome(index().correlate(labels))


def test_versions_and_hosts_match_only_active_canaries() -> None:
    inactive = index(identity(PODINFO, active=False), identity(CART))
    assert outcome(inactive.correlate({"version": "podinfo-v2"})) == "unmatched"
    assert outcome(inactive.correlate({"host": "podinfo.example"})) == "unmatched"
    assert outcome(inactive.correlate({"namespace": "shop", "canary": "podinfo"})) == "shop/podinfo"


def test_a_canary_workload_has_priority_over_a_stable_workload() -> None:
    both = index(identity(PODINFO), identity(CanaryRef("shop", "podinfo-primary")))
    assert outcome(both.correlate({"namespace": "shop", "deployment": "podinfo-primary"})) == "shop/podinfo-primary"


def test_the_fallback_is_the_only_active_canary_of_the_namespace() -> None:
    single = DefaultMode.SINGLE_ACTIVE
    inactive = identity(CART, active=False)
    cases = [
        (index(identity(PODINFO), inactive, fallback=single), {"namespace": "shop"}, "shop/podinfo"),
        (index(identity(PODINFO), inactive, fallback=single), {}, "unmatched"),
        (index(identity(PODINFO), inactive, fallback=single), {"namespace": "bank"}, "unmatched"),
        (index(identity(PODINFO), identity(CART), fallback=single), {"namespace": "shop"}, "ambiguous"),
        (index(identity(PODINFO), fallback=single), {"namespace": "shop", "deployment": "nobody"}, "unmatched"),
        (index(identity(PODINFO), inactive), {"namespace": "shop"}, "unmatched"),
    ]
    assert [outcome(canary_index.correlate(labels)) for canary_index, labels, _ in cases] == [
        expected for *_, expected in cases
    ]


def test_an_ambiguous_result_names_five_candidates() -> None:
    many = index(*(identity(CanaryRef("shop", f"c{number:04}"), version="v2") for number in range(1000)))
    result = many.correlate({"version": "v2"})
    assert (result.ref, result.reason) == (None, Reason.AMBIGUOUS)
    assert result.detail == (
        'version version="v2" can mean any of 1000: shop/c0000, shop/c0001, shop/c0002, shop/c0003, shop/c0004'
    )


# -- properties

values = st.one_of(names, st.sampled_from([*sorted(UNKNOWN_VALUES), "true", "v1", "v2", "a.example", "A.example:80"]))
all_labels = [label for group in LabelNames.__dataclass_fields__ for label in getattr(LabelNames(), group)]
label_sets = st.dictionaries(st.sampled_from(all_labels), values, max_size=5)
fallbacks = st.sampled_from(DefaultMode)


@given(st.lists(identities, max_size=6), label_sets, fallbacks)
def test_an_alert_never_matches_a_canary_of_another_namespace(
    given_identities: list[CanaryIdentity], labels: dict[str, str], fallback: DefaultMode
) -> None:
    result = index(*given_identities, fallback=fallback).correlate(labels)
    assert (result.ref is None) is (result.reason is not None)
    assert result.detail
    named = next((labels[name] for name in LabelNames().namespace if labels.get(name)), "")
    if result.ref is not None and named:
        assert result.ref.namespace == named


@given(st.lists(identities, min_size=1, max_size=6), label_sets, fallbacks, st.randoms())
def test_the_order_of_canaries_does_not_matter(
    given_identities: list[CanaryIdentity], labels: dict[str, str], fallback: DefaultMode, random_source: st.DataObject
) -> None:
    by_ref = {one.ref: one for one in given_identities}
    shuffled = list(by_ref.values())
    random_source.shuffle(shuffled)  # type: ignore[attr-defined]
    expected = index(*by_ref.values(), fallback=fallback).correlate(labels)
    assert index(*shuffled, fallback=fallback).correlate(labels) == expected


@given(st.lists(identities, max_size=8))
def test_removed_canaries_leave_no_index_entries(given_identities: list[CanaryIdentity]) -> None:
    canary_index = CanaryIndex(LabelNames(), DefaultMode.NONE)
    for one in given_identities:
        canary_index.put(one)
        canary_index.put(one)
    for one in given_identities:
        canary_index.drop(one.ref)
        canary_index.drop(one.ref)
    assert {name: held for name, held in vars(canary_index).items() if isinstance(held, dict) and held} == {}


@given(st.lists(identities, max_size=8), label_sets)
def test_a_changed_canary_is_found_by_its_new_values(
    given_identities: list[CanaryIdentity], labels: dict[str, str]
) -> None:
    latest = {one.ref: one for one in given_identities}
    changed = CanaryIndex(LabelNames(), DefaultMode.NONE)
    for one in given_identities:
        changed.put(one)
    fresh = CanaryIndex(LabelNames(), DefaultMode.NONE)
    for one in latest.values():
        fresh.put(one)
    assert changed.correlate(labels) == fresh.correlate(labels)


class CountedLabels(Mapping[str, str]):
    """Labels that count their reads."""

    def __init__(self, labels: dict[str, str]) -> None:
        self._labels = labels
        self.reads = 0

    def __getitem__(self, name: str) -> str:
        self.reads += 1
        return self._labels[name]

    def __iter__(self) -> Iterator[str]:
        return iter(self._labels)

    def __len__(self) -> int:
        return len(self._labels)


class CountedRef(CanaryRef):
    """A reference that counts its comparisons and hashes."""

    uses = 0

    def __hash__(self) -> int:
        CountedRef.uses += 1
        return CanaryRef.__hash__(self)

    def __eq__(self, other: object) -> bool:
        CountedRef.uses += 1
        return isinstance(other, CanaryRef) and (self.namespace, self.name) == (other.namespace, other.name)


@pytest.mark.parametrize(
    "labels",
    [
        {"namespace": "shop", "canary": "c7"},
        {"namespace": "shop", "deployment": "c7"},
        {"namespace": "shop", "version": "c7-v2"},
        {"host": "c7.example"},
        {"namespace": "shop", "canary": "nobody"},
        {"version": "nobody"},
        {"namespace": "shop"},
    ],
    ids=str,
)
def test_the_cost_of_a_search_does_not_depend_on_the_number_of_canaries(labels: dict[str, str]) -> None:
    costs = []
    for number in (10, 1000):
        canary_index = index(*(identity(CountedRef("shop", f"c{one}")) for one in range(number)))
        CountedRef.uses = 0
        counted = CountedLabels(labels)
        canary_index.correlate(counted)
        costs.append((counted.reads, CountedRef.uses))
    assert costs[0] == costs[1]


def test_a_canary_is_found_by_the_namespace_of_its_pods() -> None:
    """Metrics carry the namespace of the pods. The route object can be beside the gateway."""
    gateway = CanaryRef("gateway", "podinfo")
    canary_index = index(dataclasses.replace(identity(gateway), namespace="apps"), identity(PODINFO))
    for namespace in ("gateway", "apps"):
        assert canary_index.correlate({"canary": "podinfo", "namespace": namespace}).ref == gateway
        assert canary_index.correlate({"destination_workload": "podinfo", "namespace": namespace}).ref == gateway
        assert canary_index.correlate({"version": "podinfo-v2", "namespace": namespace}).ref == gateway
    canary_index.drop(gateway)
    assert canary_index.correlate({"canary": "podinfo", "namespace": "apps"}).ref is None
