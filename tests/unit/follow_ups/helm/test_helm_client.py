"""Setting the routes in a Helm manifest to zero, and encoding and decoding Helm's Secrets."""

import base64
import datetime
import gzip
import json
import zlib
from collections.abc import Mapping, Sequence
from typing import Any

import pytest
import yaml
from hypothesis import given
from hypothesis import strategies as st

from daemon.follow_ups.helm import clients
from daemon.model.route import PatchOperation
from daemon.traffic.routing import routes
from daemon.util import errors
from tests.support.builders.backends import canary_backends, parse

BACKENDS = canary_backends(
    namespace="shop",
    canary_services=frozenset({("shop", "web-canary")}),
    stable_services=frozenset({("shop", "web-stable")}),
    shared_services=frozenset(),
)

BEFORE = """---
# Source: shop/templates/configmap.yaml
apiVersion: v1
kind: ConfigMap
metadata: {name: settings}
data:
  routes.yaml: |
    kind: VirtualService
    --- not a document
"""

ROUTE = """---
# Source: shop/templates/route.yaml
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata:
  name: web
  namespace: shop
spec:
  hosts: [web]   # a comment within
  http:
    - match: [{headers: {x-canary: {exact: "true"}}}]
      route: [{destination: {host: web-canary}}]
    - timeout: 10s
      route:
        - destination: {host: web-stable}
          weight: 75
        - destination: {host: web-canary}
          weight: 25
"""

AFTER = """---
# Source: shop/templates/service.yaml
apiVersion: v1
kind: Service
metadata: {name: web}
"""


def plan_zero(document: Mapping[str, Any]) -> Sequence[PatchOperation]:
    status = routes.inspect(parse(document, "VirtualService"), BACKENDS)
    return status.zero.operations if status.zero else ()


PLANNERS = {"VirtualService": plan_zero}


def test_routes_are_set_to_zero_and_all_other_text_is_unchanged() -> None:
    found, changed = clients.set_manifest_to_zero(BEFORE + ROUTE + AFTER, PLANNERS)
    assert changed == ("VirtualService web",)
    assert found.startswith(BEFORE + "---\n# Source: shop/templates/route.yaml\n")
    assert found.endswith(AFTER)
    document = list(yaml.safe_load_all(found))[1]
    assert not plan_zero(document)
    expected = yaml.safe_load(ROUTE)
    expected["spec"]["http"][0]["route"][0]["destination"] = {"host": "web-stable"}
    expected["spec"]["http"][1]["route"][0]["weight"], expected["spec"]["http"][1]["route"][1]["weight"] = 100, 0
    assert document == expected


def test_a_manifest_at_zero_is_not_changed() -> None:
    once, _ = clients.set_manifest_to_zero(ROUTE + AFTER, PLANNERS)
    assert clients.set_manifest_to_zero(once, PLANNERS) == (once, ())


def test_a_changed_manifest_can_be_set_to_zero_again() -> None:
    once, _ = clients.set_manifest_to_zero(ROUTE, PLANNERS)
    raised = once.replace('"weight": 0', '"weight": 9').replace('"weight": 100', '"weight": 91')
    assert raised != once
    assert clients.set_manifest_to_zero(raised, PLANNERS) == (once, ("VirtualService web",))


@pytest.mark.parametrize(
    "manifest",
    [
        "",
        "---\n",
        BEFORE + AFTER,
        ROUTE.replace("web-canary", "web-other"),
        ROUTE.replace("VirtualService", "HTTPRoute"),
        "---\nkind: VirtualService\nspec: [\n",
        "---\nkind: VirtualService\n",
        "---\n- kind: VirtualService\n",
        ROUTE.replace("timeout: 10s", "since: 2026-11-23"),
        ROUTE.replace("hosts: [web]", "hosts: &hosts [web]\n  gateways: *hosts"),
        ROUTE.replace("hosts: [web]", "hosts: !!bool web"),
        ROUTE.replace("hosts: [web]", "hosts:\n  " + "- " * 200_000 + "web"),
    ],
    ids=range(12),
)
def test_a_document_that_cannot_be_changed_safely_stays_as_it_is(manifest: str) -> None:
    assert clients.set_manifest_to_zero(manifest, PLANNERS) == (manifest, ())


def test_operations_that_do_not_apply_change_nothing() -> None:
    for operation in (
        PatchOperation("test", "/spec/hosts/0", "other"),
        PatchOperation("test", "/spec/hosts", None),
        PatchOperation("replace", "/spec/http/7/route", []),
        PatchOperation("replace", "/spec/nowhere/at/all", 0),
        PatchOperation("remove", "/metadata/labels"),
        PatchOperation("move", "/spec/hosts", 0),
        PatchOperation("replace", "", 5),
        PatchOperation("add", "/kind/x", 5),
    ):
        planners = {"VirtualService": lambda _, one=operation: [one]}
        assert clients.set_manifest_to_zero(ROUTE, planners) == (ROUTE, ()), operation


def test_json_patch_supports_the_operations_of_all_planners() -> None:
    document = {"spec": {"list": [1, 2, 3], "a/b": 1}}
    operations = [
        PatchOperation("test", "/spec/list/1", 2),
        PatchOperation("test", "/spec/absent", None),
        PatchOperation("add", "/spec/list/0", 0),
        PatchOperation("add", "/spec/list/-", 4),
        PatchOperation("remove", "/spec/list/1"),
        PatchOperation("replace", "/spec/a~1b", {"x": 1}),
        PatchOperation("add", "/spec/new", [5]),
    ]
    assert routes.apply_patch(document, operations) == {"spec": {"list": [0, 2, 3, 4], "a/b": {"x": 1}, "new": [5]}}
    assert document == {"spec": {"list": [1, 2, 3], "a/b": 1}}


AT = datetime.datetime(2026, 11, 23, 7, 0, tzinfo=datetime.UTC)

BODY: dict[str, Any] = {
    "name": "shop",
    "version": 7,
    "namespace": "test",
    "info": {"status": "deployed", "first_deployed": "2026-11-23T08:00:00.123456789+01:00", "deleted": ""},
    "config": {"canary": {"weight": 25}},
    "manifest": "---\nkind: ConfigMap\n",
}


def secret(raw: bytes) -> dict[str, Any]:
    """The Secret with this value from Helm."""
    return {"metadata": {"name": "sh.helm.release.v1.shop.v7"}, "data": {"release": base64.b64encode(raw).decode()}}


def test_an_encoded_release_can_be_decoded() -> None:
    assert clients.decode({"data": {"release": clients.encode(BODY)}}) == BODY


def test_a_release_has_the_encoding_of_helm() -> None:
    # base64 twice, then gzip. Helm recognizes gzip by the first three bytes.
    packed = base64.b64decode(base64.b64decode(clients.encode(BODY)))
    assert packed.startswith(b"\x1f\x8b\x08")
    assert json.loads(gzip.decompress(packed)) == BODY


json_values = st.recursive(
    st.none() | st.booleans() | st.integers() | st.floats(allow_nan=False, allow_infinity=False) | st.text(),
    lambda inner: st.lists(inner, max_size=4) | st.dictionaries(st.text(), inner, max_size=4),
    max_leaves=20,
)


@given(st.dictionaries(st.text(), json_values, max_size=5))
def test_encoding_and_decoding_change_no_value(config: dict[str, Any]) -> None:
    body = BODY | {"config": config}
    assert clients.decode({"data": {"release": clients.encode(body)}}) == body


@pytest.mark.parametrize(
    "broken",
    [
        {},
        {"data": None},
        {"data": {}},
        {"data": {"release": 5}},
        {"data": {"release": "?"}},
        secret(b"not base64!"),
        secret(base64.b64encode(b"{")),
        secret(base64.b64encode(b"[]")),
        secret(base64.b64encode(gzip.compress(b"{}")[:-9])),
        secret(base64.b64encode(b"\x1f\x8b\x08 invalid")),
        secret(base64.b64encode(b"[" * 100_000)),
    ],
    ids=range(11),
)
def test_an_invalid_release_is_an_error(broken: dict[str, Any]) -> None:
    with pytest.raises(errors.Rejected, match="contains no valid Helm release"):
        clients.decode(broken)


def test_decompression_stops_at_the_size_limit() -> None:
    packing = zlib.compressobj(9, wbits=zlib.MAX_WBITS | 16)
    bomb = packing.compress(b'{"a":"' + b"0" * (64 << 20)) + packing.flush()
    assert len(bomb) < 128 * 1024
    with pytest.raises(errors.Rejected, match="more than 16 MiB"):
        clients.decode(secret(base64.b64encode(bomb)))


def test_labels_of_users_are_kept() -> None:
    before = {"name": "shop", "owner": "helm", "status": "superseded", "version": "6", "createdAt": "1", "team": "a"}
    assert clients.build_labels(BODY, before, "createdAt", AT) == {
        "team": "a", "name": "shop", "owner": "helm", "status": "deployed", "version": "7", "createdAt": "1795417200",
    }  # fmt: skip


@pytest.mark.parametrize(
    ("labels", "number"), [({"version": "12"}, 12), ({"version": "x"}, 0), ({"version": "9" * 30}, 0), ({}, 0)]
)
def test_the_revision_number_comes_from_a_label(labels: dict[str, str], number: int) -> None:
    assert clients.read_number({"metadata": {"labels": labels}}) == number
