"""Patches, status and managedFields in the embedded API and in a real kube-apiserver."""

import asyncio
import datetime as dt
import json
from typing import Any

import aiohttp
import pytest

from tests.support.cluster.kubernetes_calls import (
    JSON_PATCH,
    MERGE,
    STRATEGIC,
    VS,
    Json,
    assert_status,
    call,
    create,
    deployment,
    patch,
    raises_api_error,
    rb_path,
    rollback,
    route,
    vs_path,
    weights_of,
)


class TestPatches:
    @pytest.fixture(autouse=True)
    async def _a_route(self, http: aiohttp.ClientSession, namespace: str) -> None:
        labels = {"k": "v"}
        self.created = await create(http, vs_path(namespace), route("a", labels=labels))
        self.path = vs_path(namespace, "a")

    async def test_content_types(self, custom_objects: Any, http: aiohttp.ClientSession, namespace: str) -> None:
        where = (*VS, namespace, "virtualservices", "a")
        labels = {"metadata": {"labels": {"k": "v2", "z": "1"}}}
        with raises_api_error(400, "BadRequest"):
            await custom_objects.patch_namespaced_custom_object(*where, labels)
        merged = await custom_objects.patch_namespaced_custom_object(*where, labels, _content_type=MERGE)
        assert merged["metadata"]["labels"] == {"k": "v2", "z": "1"}
        removed = {"metadata": {"labels": {"z": None}}}
        merged = await custom_objects.patch_namespaced_custom_object(*where, removed, _content_type=MERGE)
        assert merged["metadata"]["labels"] == {"k": "v2"}
        assert_status(await call(http, "PATCH", self.path, labels, STRATEGIC), 415, "UnsupportedMediaType")
        assert_status(await call(http, "PATCH", self.path, labels), 415, "UnsupportedMediaType")
        assert_status(await call(http, "PATCH", self.path, b"[", JSON_PATCH), 400, "BadRequest")
        assert (await call(http, "PATCH", self.path, b"[]", MERGE))[0] in {400, 422}
        assert_status(await call(http, "PATCH", vs_path(namespace, "b"), labels, MERGE), 404, "NotFound")

    async def test_json_patch(self, custom_objects: Any, namespace: str) -> None:
        where = (*VS, namespace, "virtualservices", "a")
        revision = self.created["metadata"]["resourceVersion"]
        guard = {"op": "test", "path": "/metadata/resourceVersion", "value": revision}
        zero = [
            {"op": "replace", "path": "/spec/http/0/route/0/weight", "value": 100},
            {"op": "replace", "path": "/spec/http/0/route/1/weight", "value": 0},
        ]
        done = await custom_objects.patch_namespaced_custom_object(*where, [guard, *zero])
        assert weights_of(done) == [100, 0]
        assert done["metadata"]["generation"] == 2
        with raises_api_error(422, "Invalid"):
            await custom_objects.patch_namespaced_custom_object(*where, [guard, *zero])

    @pytest.mark.parametrize(
        "operation",
        [
            {"op": "test", "path": "/spec/http/0/route/0/weight", "value": 1},
            {"op": "test", "path": "/spec/nope", "value": 1},
            {"op": "replace", "path": "/spec/http/7", "value": {}},
            {"op": "remove", "path": "/spec/http/7"},
            {"op": "add", "path": "/spec/nope/below", "value": 1},
            {"op": "add", "path": "/spec/http/9", "value": {}},
            {"op": "bogus", "path": "/spec", "value": 1},
            {"op": "move", "from": "/spec/nope", "path": "/spec/x"},
        ],
        ids=lambda o: f"{o['op']} {o['path']}",
    )
    async def test_a_json_patch_with_an_invalid_operation_changes_nothing(
        self, http: aiohttp.ClientSession, operation: Json
    ) -> None:
        ops = [{"op": "add", "path": "/metadata/labels/half", "value": "done"}, operation]
        assert_status(await call(http, "PATCH", self.path, ops, JSON_PATCH), 422, "Invalid")
        assert (await call(http, "GET", self.path))[1] == self.created

    async def test_a_json_patch_can_replace_or_copy_a_missing_key(self, http: aiohttp.ClientSession) -> None:
        """RFC 6902 defines both as errors. A client that needs this error must add a "test" operation."""
        ops = [
            {"op": "replace", "path": "/metadata/labels/new", "value": "x"},
            {"op": "copy", "from": "/spec/nope", "path": "/spec/x"},
        ]
        value = await patch(http, self.path, ops)
        assert value["metadata"]["labels"]["new"] == "x"
        assert value["spec"].get("x") is None

    async def test_every_json_patch_operation(self, http: aiohttp.ClientSession) -> None:
        ops = [
            {"op": "test", "path": "/spec/hosts", "value": ["app"]},
            {"op": "add", "path": "/spec/hosts/-", "value": "last"},
            {"op": "add", "path": "/spec/hosts/0", "value": "first"},
            {"op": "copy", "from": "/spec/hosts/0", "path": "/spec/hosts/1"},
            {"op": "move", "from": "/spec/http", "path": "/spec/kept"},
            {"op": "remove", "path": "/metadata/labels/k"},
            {"op": "add", "path": "/metadata/annotations", "value": {"pullback.dev/x": "1"}},
            {"op": "replace", "path": "/metadata/annotations/pullback.dev~1x", "value": "2"},
        ]
        value = await patch(http, self.path, ops)
        assert value["spec"]["hosts"] == ["first", "first", "app", "last"]
        assert "http" not in value["spec"]
        assert value["spec"]["kept"] == self.created["spec"]["http"]
        assert value["metadata"].get("labels", {}) == {}
        assert value["metadata"]["annotations"] == {"pullback.dev/x": "2"}

    async def test_a_merge_patch_with_an_old_resource_version_is_a_conflict(self, http: aiohttp.ClientSession) -> None:
        stale = self.created["metadata"]["resourceVersion"]
        body = {"metadata": {"resourceVersion": stale, "labels": {"k": "v2"}}}
        await patch(http, self.path, body)
        body["metadata"]["labels"] = {"k": "v3"}
        assert_status(await call(http, "PATCH", self.path, body, MERGE), 409, "Conflict")

    async def test_only_one_of_several_simultaneous_patches_succeeds(self, http: aiohttp.ClientSession) -> None:
        read = self.created["metadata"]["resourceVersion"]
        bodies = [{"metadata": {"resourceVersion": read, "labels": {"n": str(n)}}} for n in range(5)]
        answers = await asyncio.gather(*(call(http, "PATCH", self.path, b, MERGE) for b in bodies))
        assert sorted(a[0] for a in answers) == [200, 409, 409, 409, 409]

    async def test_a_patch_cannot_change_the_name(self, http: aiohttp.ClientSession) -> None:
        answer = await call(http, "PATCH", self.path, {"metadata": {"name": "b"}}, MERGE)
        assert answer[0] in {400, 422}

    async def test_a_patch_cannot_change_fields_of_the_server(self, http: aiohttp.ClientSession) -> None:
        body: Json = {"metadata": {"generation": 77, "creationTimestamp": None, "uid": None, "labels": {"a": "b"}}}
        metadata = (await patch(http, self.path, body))["metadata"]
        for field in ("generation", "creationTimestamp", "uid"):
            assert metadata[field] == self.created["metadata"][field]
        other_time = {"metadata": {"creationTimestamp": "2001-01-01T00:00:00Z"}}
        changed = (await patch(http, self.path, other_time))["metadata"]
        assert changed["creationTimestamp"] == self.created["metadata"]["creationTimestamp"]


class TestStatus:
    async def test_status_and_spec_are_written_separately(
        self, custom_objects: Any, http: aiohttp.ClientSession, namespace: str
    ) -> None:
        where = ("pullback.dev", "v1alpha1", namespace, "rollbacks")
        body = {**rollback("r"), "status": {"phase": "Completed"}}
        assert "status" not in await custom_objects.create_namespaced_custom_object(*where, body)
        patch_body = {
            "status": {"phase": "Zeroed", "secondsToZero": 0.25},
            "spec": {"reason": "x"},
            "metadata": {"labels": {"a": "b"}},
        }
        value = await custom_objects.patch_namespaced_custom_object_status(*where, "r", patch_body, _content_type=MERGE)
        assert value["status"] == {"phase": "Zeroed", "secondsToZero": 0.25}
        assert "reason" not in value["spec"]
        assert "labels" not in value["metadata"]
        assert value["metadata"]["generation"] == 1
        kept = await patch(
            http, rb_path(namespace, "r"), {"status": {"phase": "Failed"}, "metadata": patch_body["metadata"]}
        )
        assert kept["status"]["phase"] == "Zeroed"
        assert kept["metadata"]["labels"] == {"a": "b"}
        replacement = {**kept, "status": {"phase": "Proved"}}
        status, replaced = await call(http, "PUT", rb_path(namespace, "r/status"), replacement)
        assert (status, replaced["status"]) == (200, {"phase": "Proved"})
        assert_status(await call(http, "PUT", rb_path(namespace, "r/status"), replacement), 409, "Conflict")
        status, read_status = await call(http, "GET", rb_path(namespace, "r/status"))
        assert (status, read_status) == (200, replaced)

    async def test_deployments_have_a_separate_status(self, http: aiohttp.ClientSession, namespace: str) -> None:
        base = f"/apis/apps/v1/namespaces/{namespace}/deployments"
        await create(http, base, deployment("web"))
        ready = {"status": {"replicas": 2, "readyReplicas": 2}, "spec": {"replicas": 9}}
        value = await patch(http, f"{base}/web/status", ready)
        assert (value["spec"]["replicas"], value["status"]["readyReplicas"]) == (2, 2)
        assert value["metadata"]["generation"] == 1
        value = await patch(http, f"{base}/web", {"status": {"readyReplicas": 1}, "spec": {"replicas": 3}})
        assert (value["spec"]["replicas"], value["status"]["readyReplicas"]) == (3, 2)
        assert value["metadata"]["generation"] == 2


class TestManagedFields:
    async def test_managed_fields_contain_the_last_writer_of_a_field(
        self, http: aiohttp.ClientSession, namespace: str
    ) -> None:
        path = vs_path(namespace, "a")
        await create(http, vs_path(namespace) + "?fieldManager=maker", route("a", labels={"k": "v"}))
        op = [{"op": "replace", "path": "/spec/http/0/route/1/weight", "value": 50}]
        headers = {"User-Agent": "raiser/v1.2 (linux)", "Content-Type": JSON_PATCH}
        async with http.patch(path, data=json.dumps(op), headers=headers) as response:
            entries = (await response.json())["metadata"]["managedFields"]
        by_manager = {e["manager"]: e for e in entries}
        assert set(by_manager) == {"maker", "raiser"}
        last_writer = by_manager["raiser"]
        assert (last_writer["operation"], last_writer["apiVersion"]) == ("Update", "networking.istio.io/v1")
        assert last_writer["fieldsV1"] == {"f:spec": {"f:http": {}}}
        assert last_writer["fieldsType"] == "FieldsV1"
        assert dt.datetime.fromisoformat(last_writer["time"]).tzinfo is not None
        kept = by_manager["maker"]["fieldsV1"]
        assert "f:http" not in kept["f:spec"]
        assert kept["f:metadata"]["f:labels"] == {".": {}, "f:k": {}}

    async def test_writes_of_the_status_have_a_separate_entry(
        self, http: aiohttp.ClientSession, namespace: str
    ) -> None:
        await create(http, rb_path(namespace) + "?fieldManager=me", rollback("r"))
        value = await patch(http, rb_path(namespace, "r/status") + "?fieldManager=me", {"status": {"phase": "Pending"}})
        entries = {e.get("subresource", ""): e for e in value["metadata"]["managedFields"]}
        assert {(e["manager"], part) for part, e in entries.items()} == {("me", ""), ("me", "status")}
        assert entries["status"]["fieldsV1"] == {"f:status": {".": {}, "f:phase": {}}}


class TestServerSideApply:
    async def test_an_apply_has_a_conflict_until_the_other_manager_gives_up_the_field(
        self, http: aiohttp.ClientSession, namespace: str
    ) -> None:
        path = vs_path(namespace, "a")

        async def apply() -> tuple[int, Json]:
            return await call(http, "PATCH", f"{path}?fieldManager=helm", route("a"), "application/apply-patch+yaml")

        assert (await apply())[0] in {200, 201}
        first = (await call(http, "GET", path))[1]
        assert (await apply())[1]["metadata"]["resourceVersion"] == first["metadata"]["resourceVersion"]
        zero = [{"op": "replace", "path": "/spec/http/0/route/0/weight", "value": 100}]
        changed = (await call(http, "PATCH", f"{path}?fieldManager=pullback", zero, JSON_PATCH))[1]

        error = assert_status(await apply(), 409, "Conflict")
        conflict = 'conflict with "pullback" using networking.istio.io/v1'
        assert error["message"].startswith(f"Apply failed with 1 conflict: {conflict}")
        assert error["details"]["causes"][0]["field"] == ".spec.http"
        assert error["details"]["causes"][0]["reason"] == "FieldManagerConflict"

        managers = [entry["manager"] for entry in changed["metadata"]["managedFields"]]
        assert sorted(managers) == ["helm", "pullback"]
        removal = {"op": "remove", "path": f"/metadata/managedFields/{managers.index('pullback')}"}
        given_up = (await call(http, "PATCH", f"{path}?fieldManager=pullback", [removal], JSON_PATCH))[1]
        assert given_up["spec"] == changed["spec"]
        assert given_up["metadata"]["generation"] == changed["metadata"]["generation"]
        assert [entry["manager"] for entry in given_up["metadata"]["managedFields"]] == ["helm"]

        status, applied = await apply()
        assert (status, applied["spec"]) == (200, first["spec"])

    async def test_an_empty_list_does_not_remove_the_managed_fields(
        self, http: aiohttp.ClientSession, namespace: str
    ) -> None:
        created = await create(http, vs_path(namespace), route("a"))
        emptied: Json = {"metadata": {"managedFields": []}}
        after = (await call(http, "PATCH", vs_path(namespace, "a"), emptied, MERGE))[1]
        assert after["metadata"]["managedFields"] == created["metadata"]["managedFields"]
