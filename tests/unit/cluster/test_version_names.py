"""A version keeps its name when canary and stable have the same pods, as after a promotion or a revert."""

import pytest

from tests.support.builders import revision_samples, samples
from tests.support.cluster.observed_cluster import ObservedCluster

OLD_DIGEST, NEW_DIGEST = "sha256:" + "a" * 64, "sha256:" + "b" * 64


def name_both_sides(canary_pods, stable_pods, records=()):
    store, canary = ObservedCluster().view.store, samples.canary()
    store.put_canary(canary)
    for name, (label, images) in (("podinfo", canary_pods), ("podinfo-primary", stable_pods)):
        store.put_workload(samples.workload(name=name, labels={"version": label}, images=images))
    for record in records:
        store.put_revision(record)
    return store.version(canary), store.stable_version(canary)


@pytest.mark.parametrize(
    ("first", "second", "names"),
    [
        (("v1", ("app:v1",)), ("v2", ("app:v2",)), ("v2", "v1")),
        (("winter", ("app:1.0",)), ("spring", ("app:2.0",)), ("spring", "winter")),
        (("1.16.0", ("app:1.0",)), ("1.16.0", ("app:2.0",)), ("2.0", "1.0")),
        (("1.16.0", ("proxy:1.29", "app:1.0")), ("1.16.0", ("proxy:1.29", "app:2.0")), ("2.0", "1.0")),
        (("1.16.0", (f"app@{OLD_DIGEST}",)), ("1.16.0", (f"app@{NEW_DIGEST}",)), (NEW_DIGEST[:19], OLD_DIGEST[:19])),
    ],
    ids=["the label is the tag", "own labels", "the label of a chart", "a sidecar", "digests"],
)
def test_a_promotion_and_its_revert_keep_the_names_of_the_analysis(first, second, names):
    new_name, old_name = names
    _, new_images = second
    records = [revision_samples.record(images=new_images, version=new_name)]

    assert name_both_sides(second, first) == names
    assert name_both_sides(second, second, records) == (new_name, new_name)
    assert name_both_sides(first, first, records) == (old_name, old_name)


def test_a_record_without_a_name_leaves_the_label():
    pods = ("winter", ("app:1.0",))
    assert name_both_sides(pods, pods, [revision_samples.record(images=("app:2.0",))]) == ("winter", "winter")
