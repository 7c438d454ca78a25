"""RBAC in the embedded API and in a real kube-apiserver."""

from typing import Any

import aiohttp
import pytest

from daemon.sandbox.kubernetes_api import KubernetesApi
from daemon.sandbox.kubernetes_api.authorization import Access, allows, is_subject
from daemon.sandbox.kubernetes_api.users import User
from tests.support.builders import objects as builders
from tests.support.builders.objects import Json
from tests.support.cluster.canary_setup import DEPLOYMENTS, ROLLBACKS
from tests.support.cluster.daemon_runner import eventually
from tests.support.cluster.shared_cluster import SharedCluster, shared_cluster

__all__ = ["shared_cluster"]

CLUSTER_ROLES = "/apis/rbac.authorization.k8s.io/v1/clusterroles"
CLUSTER_BINDINGS = "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings"
REVIEWS = "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews"


async def answer(http: aiohttp.ClientSession, method: str, path: str, **more: Any) -> tuple[int, Json]:
    async with http.request(method, path, **more) as response:
        return response.status, await response.json()


class TestPermissions:
    async def test_a_user_reads_and_writes_where_a_role_allows_it(self, shared_cluster: SharedCluster) -> None:
        own = shared_cluster.intruder
        await own.create(DEPLOYMENTS, builders.deployment(own.namespace))
        assert (await own.get(DEPLOYMENTS, "podinfo"))["spec"]["replicas"] == 2

    async def test_an_error_contains_user_verb_resource_and_namespace(self, shared_cluster: SharedCluster) -> None:
        shop, http = shared_cluster.shop.namespace, shared_cluster.intruder.http
        status, error = await answer(http, "GET", ROLLBACKS.format(shop))
        assert (status, error["reason"], error["status"]) == (403, "Forbidden", "Failure")
        assert error["message"] == (
            'rollbacks.pullback.dev is forbidden: User "intruder" cannot list resource "rollbacks" '
            f'in API group "pullback.dev" in the namespace "{shop}"'
        )
        assert error["details"] == {"group": "pullback.dev", "kind": "rollbacks"}

    async def test_the_permission_for_an_object_does_not_include_its_status(
        self, shared_cluster: SharedCluster
    ) -> None:
        own = shared_cluster.intruder
        path = f"{ROLLBACKS.format(own.namespace)}/one/status"
        headers = {"Content-Type": "application/merge-patch+json"}
        status, error = await answer(own.http, "PATCH", path, json={"status": {}}, headers=headers)
        assert status == 403
        assert error["message"] == (
            'rollbacks.pullback.dev "one" is forbidden: User "intruder" cannot patch resource "rollbacks/status" '
            f'in API group "pullback.dev" in the namespace "{own.namespace}"'
        )
        await shared_cluster.grant("pullback.dev", "rollbacks/status", verbs=["patch"])

        async def is_missing() -> bool:
            return (await answer(own.http, "PATCH", path, json={"status": {}}, headers=headers))[0] == 404

        await eventually(is_missing)

    async def test_errors_for_cluster_scope_and_for_a_namespace(self, shared_cluster: SharedCluster) -> None:
        http = shared_cluster.intruder.http
        _, everywhere = await answer(http, "GET", "/api/v1/pods")
        assert everywhere["message"] == (
            'pods is forbidden: User "intruder" cannot list resource "pods" in API group "" at the cluster scope'
        )
        _, namespace = await answer(http, "GET", "/api/v1/namespaces/default")
        assert namespace["message"] == (
            'namespaces "default" is forbidden: User "intruder" cannot get resource "namespaces" in API group "" '
            'in the namespace "default"'
        )


class TestBindings:
    async def test_a_cluster_role_applies_to_the_cluster_or_to_one_namespace(
        self, shared_cluster: SharedCluster
    ) -> None:
        shop, gateway = shared_cluster.shop, shared_cluster.gateway
        name = f"reader-{shop.namespace}"
        path, role = f"/api/v1/namespaces/{shop.namespace}/configmaps", {"kind": "ClusterRole", "name": name}
        rules = [{"apiGroups": [""], "resources": ["configmaps"], "verbs": ["list"]}]
        binding = {
            "metadata": {"name": name},
            "roleRef": {**role, "apiGroup": "rbac.authorization.k8s.io"},
            "subjects": [{"kind": "User", "name": "intruder", "apiGroup": "rbac.authorization.k8s.io"}],
        }
        bindings = f"/apis/rbac.authorization.k8s.io/v1/namespaces/{shop.namespace}/rolebindings"
        cluster_role = {"metadata": {"name": name}, "rules": rules}
        assert (await answer(shop.http, "POST", CLUSTER_ROLES, json=cluster_role))[0] == 201
        assert (await answer(shop.http, "POST", bindings, json=binding))[0] == 201

        async def is_allowed(where: str) -> bool:
            return (await answer(shared_cluster.intruder.http, "GET", where))[0] == 200

        await eventually(lambda: is_allowed(path))
        assert not await is_allowed(f"/api/v1/namespaces/{gateway.namespace}/configmaps")
        assert (await answer(shop.http, "POST", CLUSTER_BINDINGS, json=binding))[0] == 201
        await eventually(lambda: is_allowed("/api/v1/configmaps"))
        for collection in (CLUSTER_BINDINGS, CLUSTER_ROLES):
            assert (await answer(shop.http, "DELETE", f"{collection}/{name}"))[0] == 200

    async def test_an_error_names_a_missing_role(self, shared_cluster: SharedCluster) -> None:
        own = shared_cluster.intruder
        roles = f"/apis/rbac.authorization.k8s.io/v1/namespaces/{own.namespace}/roles/editor"
        assert (await answer(shared_cluster.shop.http, "DELETE", roles))[0] == 200

        async def message() -> bool:
            _, error = await answer(own.http, "GET", DEPLOYMENTS.format(own.namespace))
            return str(error.get("message")).endswith(
                f'in the namespace "{own.namespace}": RBAC: role.rbac.authorization.k8s.io "editor" not found'
            )

        await eventually(message)


class TestReviews:
    async def test_an_access_review_returns_the_result_of_the_request(self, shared_cluster: SharedCluster) -> None:
        own, shop = shared_cluster.intruder, shared_cluster.shop

        async def review(http: aiohttp.ClientSession, **attributes: str) -> Json:
            body = {"spec": {"resourceAttributes": attributes}}
            status, reviewed = await answer(http, "POST", REVIEWS, json=body)
            assert status == 201
            found: Json = reviewed["status"]
            return found

        create = {"verb": "create", "group": "pullback.dev", "resource": "rollbacks"}
        assert await review(own.http, namespace=own.namespace, **create) == {
            "allowed": True,
            "reason": f'RBAC: allowed by RoleBinding "editor/{own.namespace}" of Role "editor" to User "intruder"',
        }
        assert await review(own.http, namespace=shop.namespace, **create) == {"allowed": False}
        async with shared_cluster.daemon.session() as http:
            scale = {"verb": "patch", "group": "apps", "resource": "deployments", "namespace": shop.namespace}
            assert (await review(http, subresource="scale", **scale))["allowed"]
            assert not (await review(http, **scale))["allowed"]
            lease = {"group": "coordination.k8s.io", "resource": "leases", "namespace": "pullback", "verb": "update"}
            assert (await review(http, name="pullback", **lease))["allowed"]
            assert not (await review(http, name="another", **lease))["allowed"]
            assert not (await review(http, **lease))["allowed"]


class TestImpersonation:
    async def test_needs_permission_for_the_user_and_each_group(self, shared_cluster: SharedCluster) -> None:
        own, shop = shared_cluster.intruder, shared_cluster.shop
        path, ada = ROLLBACKS.format(own.namespace), {"Impersonate-User": "ada@example.com"}
        status, refusal = await answer(own.http, "GET", path, headers=ada)
        assert (status, 'User "intruder" cannot impersonate' in refusal["message"]) == (403, True)
        if shared_cluster.administrator.emulator is not None:  # the rest depends on the version of Kubernetes
            assert refusal["message"] == (
                'users "ada@example.com" is forbidden: User "intruder" cannot impersonate resource "users" in API '
                'group "" at the cluster scope'
            )
        name = f"impersonator-{own.namespace}"
        rules = [{"apiGroups": [""], "resources": ["users"], "resourceNames": ["ada@example.com"],
                  "verbs": ["impersonate"]}]  # fmt: skip
        binding = {
            "metadata": {"name": name},
            "roleRef": {"kind": "ClusterRole", "name": name, "apiGroup": "rbac.authorization.k8s.io"},
            "subjects": [{"kind": "User", "name": "intruder", "apiGroup": "rbac.authorization.k8s.io"}],
        }
        role = {"metadata": {"name": name}, "rules": rules}
        assert (await answer(shop.http, "POST", CLUSTER_ROLES, json=role))[0] == 201
        assert (await answer(shop.http, "POST", CLUSTER_BINDINGS, json=binding))[0] == 201

        async def refusal_of_ada() -> bool:
            # The permissions of the impersonated user count, not those of the caller.
            _, refusal = await answer(own.http, "GET", path, headers=ada)
            return 'User "ada@example.com" cannot list resource "rollbacks"' in refusal["message"]

        await eventually(refusal_of_ada)
        assert (await answer(own.http, "GET", path))[0] == 200
        for more in ({"Impersonate-User": "bob@example.com"}, {**ada, "Impersonate-Group": "system:masters"}):
            status, refusal = await answer(own.http, "GET", path, headers=more)
            assert (status, "cannot impersonate" in refusal["message"]) == (403, True)
        for collection in (CLUSTER_BINDINGS, CLUSTER_ROLES):
            assert (await answer(shop.http, "DELETE", f"{collection}/{name}"))[0] == 200

    async def test_a_group_without_a_user_is_an_error(self, shared_cluster: SharedCluster) -> None:
        path = ROLLBACKS.format(shared_cluster.shop.namespace)
        headers = {"Impersonate-Group": "system:masters"}
        async with shared_cluster.shop.http.get(path, headers=headers) as response:
            assert response.status in {400, 500}  # the body is not JSON in every version of Kubernetes


class TestDaemon:
    async def test_the_permissions_of_the_chart_are_sufficient_for_a_rollback(
        self, shared_cluster: SharedCluster
    ) -> None:
        shop = shared_cluster.shop
        await shop.add_canary()
        async with shared_cluster.running() as daemon:
            status, answer_body = await daemon.alert(builders.webhook(builders.alert(shop.namespace)))
            assert status == 200, answer_body
            assert await shop.weights() == [100, 0]
            await shop.record("Proved")
            await shop.set_status(phase="Failed", weight=0)
            await shop.record("Completed")
        if (emulator := shared_cluster.daemon.emulator) is not None:
            calls = [one for one in emulator.requests if one.user == "system:serviceaccount:pullback:pullback"]
            assert calls
            assert not [(one.verb, one.resource, one.namespace) for one in calls if one.status in {401, 403}]


class TestRules:
    """Cases that the tests above do not cover.

    The rules of the real server are in k8s.io/kubernetes/pkg/apis/rbac/v1.
    """

    @pytest.mark.parametrize(
        ("rule", "access", "expected"),
        [
            ((["*"], ["*"], ["*"]), ("patch", "apps", "deployments", "x", "a", "scale"), True),
            ((["patch"], ["apps"], ["deployments"]), ("patch", "apps", "deployments", "x", "a", "scale"), False),
            ((["patch"], ["apps"], ["deployments/scale"]), ("patch", "apps", "deployments", "x", "a", "scale"), True),
            ((["patch"], ["apps"], ["*/scale"]), ("patch", "apps", "deployments", "x", "a", "scale"), True),
            ((["patch"], ["apps"], ["*/scale"]), ("patch", "apps", "deployments", "x", "a"), False),
            ((["patch"], ["apps"], ["deployments/*"]), ("patch", "apps", "deployments", "x", "a", "scale"), False),
            ((["patch"], [""], ["deployments"]), ("patch", "apps", "deployments", "x", "a"), False),
            ((["get"], ["apps"], ["deployments"]), ("list", "apps", "deployments", "x"), False),
        ],
    )
    def test_wildcards(self, rule: tuple[list[str], ...], access: tuple[str, ...], expected: bool) -> None:
        fields = dict(zip(("verbs", "apiGroups", "resources"), rule, strict=True))
        assert allows(fields, Access(*access)) is expected

    def test_resource_names(self) -> None:
        rule = {"verbs": ["*"], "apiGroups": [""], "resources": ["configmaps"], "resourceNames": ["a"]}
        assert allows(rule, Access("get", "", "configmaps", "x", "a"))
        assert not allows(rule, Access("get", "", "configmaps", "x", "b"))
        # The name of a new object is not known at the authorization.
        assert not allows(rule, Access("create", "", "configmaps", "x"))

    def test_subjects(self) -> None:
        daemon = User("system:serviceaccount:shop:pullback", frozenset({"system:serviceaccounts:shop"}))
        assert is_subject({"kind": "ServiceAccount", "name": "pullback", "namespace": "shop"}, daemon, "x")
        assert is_subject({"kind": "ServiceAccount", "name": "pullback"}, daemon, "shop")
        assert not is_subject({"kind": "ServiceAccount", "name": "pullback"}, daemon, "")
        assert is_subject({"kind": "Group", "name": "system:serviceaccounts:shop"}, daemon, "x")
        assert not is_subject({"kind": "User", "name": "pullback"}, daemon, "shop")
        assert not is_subject({"kind": "Group", "name": daemon.name}, daemon, "shop")


class TestUsers:
    async def test_invalid_credentials_are_rejected(self) -> None:
        async with KubernetesApi(namespaces=["shop"]) as api, aiohttp.ClientSession(api.url) as http:
            token = api.add_user("system:serviceaccount:shop:robot", ["robots"])
            path = "/apis/authentication.k8s.io/v1/selfsubjectreviews"
            for authorization, expected in ((f"Bearer {token}", 201), ("Bearer wrong", 401), (f"Basic {token}", 401)):
                status, answer_body = await answer(
                    http, "POST", path, json={}, headers={"Authorization": authorization}
                )
                assert status == expected, answer_body
            # Without credentials, the user is an administrator.
            _, answer_body = await answer(http, "POST", path, json={})
            assert answer_body["status"]["userInfo"]["username"] == "sandbox-admin"
            _, answer_body = await answer(http, "POST", path, json={}, headers={"Authorization": f"bearer {token}"})
            assert answer_body["status"]["userInfo"]["groups"] == [
                "robots", "system:authenticated", "system:serviceaccounts", "system:serviceaccounts:shop",
            ]  # fmt: skip

    async def test_a_permission_for_one_name_allows_a_list_of_this_name(self) -> None:
        async with KubernetesApi(namespaces=["shop"]) as api, aiohttp.ClientSession(api.url) as http:
            rule = {"verbs": ["list"], "apiGroups": [""], "resources": ["configmaps"], "resourceNames": ["a"]}
            meta = {"name": "one", "namespace": "shop"}
            version = "rbac.authorization.k8s.io/v1"
            api.create({"apiVersion": version, "kind": "Role", "metadata": meta, "rules": [rule]})
            subjects, role = [{"kind": "User", "name": "eve"}], {"kind": "Role", "name": "one"}
            binding = {"apiVersion": version, "kind": "RoleBinding", "metadata": meta}
            api.create({**binding, "subjects": subjects, "roleRef": role})
            http.headers["Authorization"] = f"Bearer {api.add_user('eve')}"
            path = "/api/v1/namespaces/shop/configmaps"
            assert (await answer(http, "GET", path))[0] == 403
            assert (await answer(http, "GET", path, params={"fieldSelector": "metadata.name=a"}))[0] == 200
            assert (await answer(http, "GET", path, params={"fieldSelector": "metadata.name=b"}))[0] == 403
