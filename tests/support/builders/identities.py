"""Builds canary identities and their index."""

from hypothesis import strategies as st

from daemon.cluster.correlation.canary_identity import CanaryIdentity
from daemon.cluster.correlation.canary_index import CanaryIndex, CorrelationResult
from daemon.model.alert import DefaultMode, LabelNames
from daemon.model.canary import CanaryRef

PODINFO = CanaryRef("shop", "podinfo")
CART = CanaryRef("shop", "cart")
ELSEWHERE = CanaryRef("bank", "podinfo")


def identity(ref: CanaryRef, *, active: bool = True, version: str = "", host: str = "") -> CanaryIdentity:
    name = ref.name
    return CanaryIdentity(
        ref=ref,
        namespace=ref.namespace,
        active=active,
        workloads=frozenset({name}),
        stable_workloads=frozenset({f"{name}-primary"}),
        applications=frozenset({name, f"{name}-canary"}),
        versions=frozenset({version or f"{name}-v2"}),
        hosts=frozenset({host or f"{name}.example"}),
    )


def index(*identities: CanaryIdentity, fallback: DefaultMode = DefaultMode.NONE) -> CanaryIndex:
    canary_index = CanaryIndex(LabelNames(), fallback)
    for one in identities or (identity(PODINFO), identity(CART), identity(ELSEWHERE)):
        canary_index.put(one)
    return canary_index


def outcome(result: CorrelationResult) -> str:
    return str(result.ref) if result.ref else str(result.reason)


names = st.sampled_from(["podinfo", "cart", "podinfo-primary", "x"])
namespaces = st.sampled_from(["shop", "bank"])
identities = st.builds(
    lambda ref, active, version, host: identity(ref, active=active, version=version, host=host),
    st.builds(CanaryRef, namespaces, names),
    st.booleans(),
    st.sampled_from(["v1", "v2"]),
    st.sampled_from(["a.example", "b.example"]),
)
