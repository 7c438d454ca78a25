"""Objects in the embedded Kubernetes API. The fixture `cluster` also runs these tests with a real kube-apiserver."""

import copy
import re
import uuid
from typing import Any

import aiohttp
from kubernetes_asyncio import client as k8s

from tests.support.cluster.kubernetes_calls import (
    MERGE,
    VS,
    assert_status,
    call,
    create,
    patch,
    raises_api_error,
    rollback,
    route,
    vs_path,
    weights_of,
)


class TestObjects:
    async def test_a_new_object_has_uid_version_and_generation(self, custom_objects: Any, namespace: str) -> None:
        empty = await custom_objects.list_namespaced_custom_object(*VS, namespace, "virtualservices")
        created = await custom_objects.create_namespaced_custom_object(*VS, namespace, "virtualservices", route("a"))
        assert (empty["kind"], empty["items"]) == ("VirtualServiceList", [])
        assert empty["metadata"].get("continue", "") == ""
        metadata = created["metadata"]
        assert int(metadata["resourceVersion"]) > int(empty["metadata"]["resourceVersion"])
        assert str(uuid.UUID(metadata["uid"])) == metadata["uid"]
        assert metadata["generation"] == 1
        assert re.fullmatch(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ", metadata["creationTimestamp"])
        with raises_api_error(409, "AlreadyExists"):
            await custom_objects.create_namespaced_custom_object(*VS, namespace, "virtualservices", route("a"))
        with raises_api_error(404, "NotFound"):
            await custom_objects.get_namespaced_custom_object(*VS, namespace, "virtualservices", "nope")

    async def test_lists_by_selector_by_page_and_across_namespaces(
        self, custom_objects: Any, http: aiohttp.ClientSession, namespace: str
    ) -> None:
        for name, labels in (("a", {"app": "x", "tier": "web"}), ("b", {"app": "y"}), ("c", {})):
            await create(http, vs_path(namespace), route(name, labels=labels))

        async def names(**query: Any) -> list[str]:
            found = await custom_objects.list_namespaced_custom_object(*VS, namespace, "virtualservices", **query)
            return [i["metadata"]["name"] for i in found["items"]]

        assert await names(label_selector="app=x") == ["a"]
        assert await names(label_selector="app!=x") == ["b", "c"]
        assert await names(label_selector="app in (x, y),tier") == ["a"]
        assert await names(label_selector="app notin (x)") == ["b", "c"]
        assert await names(label_selector="!app") == ["c"]
        assert await names(label_selector="app") == ["a", "b"]
        assert await names(field_selector="metadata.name=b") == ["b"]
        assert await names(field_selector=f"metadata.namespace={namespace},metadata.name!=b") == ["a", "c"]
        with raises_api_error(400):
            await names(label_selector="app in x")
        with raises_api_error(400):
            await names(field_selector="spec.nope=b")
        everywhere = await custom_objects.list_cluster_custom_object(*VS, "virtualservices")
        assert {"a", "b", "c"} <= {
            i["metadata"]["name"] for i in everywhere["items"] if i["metadata"]["namespace"] == namespace
        }

    async def test_all_pages_of_a_list_have_the_same_resource_version(
        self, http: aiohttp.ClientSession, namespace: str
    ) -> None:
        for name in "abc":
            await create(http, vs_path(namespace), route(name))
        first = (await call(http, "GET", vs_path(namespace) + "?limit=1"))[1]
        assert [i["metadata"]["name"] for i in first["items"]] == ["a"]
        assert first["metadata"]["remainingItemCount"] == 2
        await create(http, vs_path(namespace), route("bb"))
        token = first["metadata"]["continue"]
        rest = (await call(http, "GET", f"{vs_path(namespace)}?limit=5&continue={token}"))[1]
        assert [i["metadata"]["name"] for i in rest["items"]] == ["b", "c"]
        assert rest["metadata"].get("continue", "") == ""
        assert rest["metadata"]["resourceVersion"] == first["metadata"]["resourceVersion"]
        assert_status(await call(http, "GET", vs_path(namespace) + "?continue=%25"), 400, "BadRequest")

    async def test_invalid_objects_are_rejected(self, http: aiohttp.ClientSession, namespace: str) -> None:
        bad_name = assert_status(await call(http, "POST", vs_path(namespace), route("A_b")), 422, "Invalid")
        assert bad_name["details"]["causes"][0]["field"] == "metadata.name"
        bad_label = route("a", labels={"k": "not a label"})
        assert_status(await call(http, "POST", vs_path(namespace), bad_label), 422, "Invalid")
        no_name = route("")
        assert_status(await call(http, "POST", vs_path(namespace), no_name), 422, "Invalid")
        unknown_namespace = assert_status(
            await call(http, "POST", vs_path("no-such-place"), route("a")), 404, "NotFound"
        )
        assert unknown_namespace["details"]["name"] == "no-such-place"
        assert_status(await call(http, "POST", vs_path(namespace), rollback("a")), 400, "BadRequest")
        assert_status(await call(http, "POST", vs_path(namespace), b"{"), 400, "BadRequest")
        elsewhere = route("a", namespace="default")
        assert_status(await call(http, "POST", vs_path(namespace), elsewhere), 400, "BadRequest")

    async def test_a_name_is_generated_from_generate_name(self, http: aiohttp.ClientSession, namespace: str) -> None:
        body = route("")
        body["metadata"] = {"generateName": "app-"}
        first, second = [await create(http, vs_path(namespace), copy.deepcopy(body)) for _ in "12"]
        assert re.fullmatch(r"app-[a-z0-9]{5}", first["metadata"]["name"])
        assert first["metadata"]["name"] != second["metadata"]["name"]

    async def test_a_replacement_needs_the_current_resource_version(self, custom_objects: Any, namespace: str) -> None:
        collection = (*VS, namespace, "virtualservices")
        first = await custom_objects.create_namespaced_custom_object(*collection, route("a"))
        current = copy.deepcopy(first)
        current["spec"]["http"][0]["route"][1]["weight"] = 33
        second = await custom_objects.replace_namespaced_custom_object(*collection, "a", current)
        assert weights_of(second) == [90, 33]
        assert second["metadata"]["generation"] == 2
        with raises_api_error(409, "Conflict"):
            await custom_objects.replace_namespaced_custom_object(*collection, "a", first)
        del current["metadata"]["resourceVersion"]
        with raises_api_error(422, "Invalid"):
            await custom_objects.replace_namespaced_custom_object(*collection, "a", current)
        deleted = {**current, "metadata": {**current["metadata"], "name": "nope", "resourceVersion": "1"}}
        with raises_api_error(404, "NotFound"):
            await custom_objects.replace_namespaced_custom_object(*collection, "nope", deleted)
        other_uid = {**second, "metadata": {**second["metadata"], "uid": str(uuid.uuid4())}}
        with raises_api_error(409, "Conflict"):
            await custom_objects.replace_namespaced_custom_object(*collection, "a", other_uid)

    async def test_both_api_versions_return_the_same_object(self, http: aiohttp.ClientSession, namespace: str) -> None:
        await create(http, vs_path(namespace), route("a"))
        _, v1beta1 = await call(http, "GET", vs_path(namespace, "a", "v1beta1"))
        assert v1beta1["apiVersion"] == "networking.istio.io/v1beta1"
        op = [{"op": "replace", "path": "/spec/http/0/route/1/weight", "value": 0}]
        await patch(http, vs_path(namespace, "a", "v1beta1"), op)
        _, v1 = await call(http, "GET", vs_path(namespace, "a"))
        assert (v1["apiVersion"], weights_of(v1)) == ("networking.istio.io/v1", [90, 0])
        assert v1["metadata"]["uid"] == v1beta1["metadata"]["uid"]

    async def test_a_dry_run_changes_nothing(self, http: aiohttp.ClientSession, namespace: str) -> None:
        assert (await call(http, "POST", vs_path(namespace) + "?dryRun=All", route("a")))[0] == 201
        assert_status(await call(http, "GET", vs_path(namespace, "a")), 404, "NotFound")
        first = await create(http, vs_path(namespace), route("a", labels={"k": "v"}))
        dry = await patch(http, vs_path(namespace, "a") + "?dryRun=All", {"metadata": {"labels": {"dry": "1"}}})
        assert dry["metadata"]["labels"] == {"k": "v", "dry": "1"}
        assert (await call(http, "DELETE", vs_path(namespace, "a") + "?dryRun=All"))[0] == 200
        assert (await call(http, "GET", vs_path(namespace, "a")))[1] == first

    async def test_a_write_without_a_change_creates_no_new_version(
        self, http: aiohttp.ClientSession, namespace: str
    ) -> None:
        first = await create(http, vs_path(namespace), route("a", labels={"k": "v"}))
        op = [{"op": "replace", "path": "/spec/http/0/route/1/weight", "value": 10}]
        assert await patch(http, vs_path(namespace, "a"), op) == first
        assert await patch(http, vs_path(namespace, "a"), {"metadata": {"labels": {"k": "v"}}}) == first
        assert (await call(http, "PUT", vs_path(namespace, "a"), first))[1] == first
        query = f"?watch=1&timeoutSeconds=1&resourceVersion={first['metadata']['resourceVersion']}"
        async with http.get(vs_path(namespace) + query) as response:
            assert await response.content.read() == b""


class TestDeletion:
    async def test_deletion_of_one_object(
        self, custom_objects: Any, http: aiohttp.ClientSession, namespace: str
    ) -> None:
        await create(http, vs_path(namespace), route("a"))
        answer = await custom_objects.delete_namespaced_custom_object(*VS, namespace, "virtualservices", "a")
        assert (answer["kind"], answer["status"], answer["details"]["name"]) == ("Status", "Success", "a")
        with raises_api_error(404, "NotFound"):
            await custom_objects.delete_namespaced_custom_object(*VS, namespace, "virtualservices", "a")

    async def test_deletion_by_label(self, custom_objects: Any, http: aiohttp.ClientSession, namespace: str) -> None:
        for name, app in (("a", "x"), ("b", "x"), ("s", "y")):
            await create(http, vs_path(namespace), route(name, labels={"app": app}))
        collection = (*VS, namespace, "virtualservices")
        deleted = await custom_objects.delete_collection_namespaced_custom_object(*collection, label_selector="app=x")
        assert deleted["kind"] == "VirtualServiceList"
        remaining = await custom_objects.list_namespaced_custom_object(*collection)
        assert [i["metadata"]["name"] for i in remaining["items"]] == ["s"]

    async def test_finalizers_delay_the_deletion(self, http: aiohttp.ClientSession, namespace: str) -> None:
        path = vs_path(namespace, "a")
        await create(http, vs_path(namespace), route("a", finalizers=["pullback.dev/test"]))
        status, value = await call(http, "DELETE", path)
        assert (status, "deletionTimestamp" in value["metadata"]) == (200, True)
        again = {"metadata": {"finalizers": ["pullback.dev/test", "pullback.dev/more"]}}
        assert_status(await call(http, "PATCH", path, again, MERGE), 422, "Invalid")
        await patch(http, path, {"metadata": {"finalizers": None}})
        assert_status(await call(http, "GET", path), 404, "NotFound")

    async def test_deletion_with_preconditions(self, http: aiohttp.ClientSession, namespace: str) -> None:
        value = await create(http, vs_path(namespace), route("a"))
        wrong = {"preconditions": {"uid": str(uuid.uuid4())}}
        assert_status(await call(http, "DELETE", vs_path(namespace, "a"), wrong), 409, "Conflict")
        right = {"preconditions": {"uid": value["metadata"]["uid"]}}
        assert (await call(http, "DELETE", vs_path(namespace, "a"), right))[0] == 200

    async def test_deletion_of_a_namespace(self, kubernetes: k8s.ApiClient) -> None:
        core = k8s.CoreV1Api(kubernetes)
        name = f"gone-{uuid.uuid4().hex[:8]}"
        await core.create_namespace({"metadata": {"name": name}})
        with raises_api_error(409, "AlreadyExists"):
            await core.create_namespace({"metadata": {"name": name}})
        await core.delete_namespace(name)
