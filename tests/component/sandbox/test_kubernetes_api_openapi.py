"""OpenAPI documents for kubectl and Helm, in the embedded API and in a real kube-apiserver."""

import json

import aiohttp
import pytest

from tests.support.cluster.kubernetes_calls import MERGE, assert_status, call, create, rb_path, rollback, vs_path


@pytest.mark.parametrize(
    ("path", "kind"),
    [
        ("api/v1", {"group": "", "kind": "Secret", "version": "v1"}),
        ("apis/apps/v1", {"group": "apps", "kind": "Deployment", "version": "v1"}),
        ("apis/pullback.dev/v1alpha1", {"group": "pullback.dev", "kind": "Rollback", "version": "v1alpha1"}),
    ],
)
async def test_the_documents_declare_the_parameter_field_validation(
    http: aiohttp.ClientSession, path: str, kind: dict[str, str]
) -> None:
    _, index = await call(http, "GET", "/openapi/v3")
    index = json.loads(index)  # the content type is text/plain
    status, document = await call(http, "GET", index["paths"][path]["serverRelativeURL"])
    assert status == 200
    patches = [one["patch"] for one in document["paths"].values() if "patch" in one]
    matching = [one for one in patches if one.get("x-kubernetes-group-version-kind") == kind]
    assert matching
    for one in matching:
        # A parameter can be a reference: "#/components/parameters/fieldValidation-…".
        names = [parameter.get("name") or parameter["$ref"].rpartition("/")[2] for parameter in one["parameters"]]
        assert any(name.startswith("fieldValidation") for name in names)


async def test_a_group_version_that_is_not_served_has_no_document(http: aiohttp.ClientSession) -> None:
    for path in ("/openapi/v3/apis/example.com/v1", "/openapi/v3/apis/apps/v7"):
        assert (await call(http, "GET", path))[0] == 404


async def test_strict_field_validation_rejects_unknown_fields(http: aiohttp.ClientSession, namespace: str) -> None:
    wrong = rollback("a", {"canaryRef": {"name": "app", "colour": "red"}, "size": 5})
    answer = await call(http, "POST", f"{rb_path(namespace)}?fieldValidation=Strict", wrong)
    assert_status(answer, 400, "BadRequest")
    for field in ("spec.canaryRef.colour", "spec.size"):
        assert f'unknown field "{field}"' in answer[1]["message"]
    assert (await call(http, "GET", rb_path(namespace, "a")))[0] == 404

    pruned = await create(http, rb_path(namespace), wrong)
    assert "colour" not in pruned["spec"]["canaryRef"]
    change = {"spec": {"reason": "x", "sise": 1}}
    answer = await call(http, "PATCH", f"{rb_path(namespace, 'a')}?fieldValidation=Strict", change, MERGE)
    assert answer[0] in {400, 422}
    assert 'unknown field "spec.sise"' in answer[1]["message"]


async def test_strict_field_validation_accepts_fields_that_the_schema_preserves(
    http: aiohttp.ClientSession, namespace: str
) -> None:
    good = {
        "apiVersion": "networking.istio.io/v1",
        "kind": "VirtualService",
        "metadata": {"name": "a"},
        "spec": {"hosts": ["a"], "http": [{"route": [{"destination": {"host": "b"}}]}]},
    }
    assert (await call(http, "POST", f"{vs_path(namespace)}?fieldValidation=Strict", good))[0] == 201
