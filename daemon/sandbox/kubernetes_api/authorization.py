"""RBAC authorization, SelfSubjectReview and SelfSubjectAccessReview, with the messages of the real API server.

Two parts of RBAC are missing: aggregated ClusterRoles, and the protection against privilege escalation. Therefore only
administrators may have permission to write roles and bindings.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Any

from daemon.sandbox.kubernetes_api.errors import ApiError, JsonObject, UnknownPathError, bad_request, forbidden
from daemon.sandbox.kubernetes_api.faults import Faults
from daemon.sandbox.kubernetes_api.managed_fields import timestamp
from daemon.sandbox.kubernetes_api.resources import CLUSTER_ROLE_BINDINGS, CLUSTER_ROLES, RBAC, ROLE_BINDINGS, ROLES
from daemon.sandbox.kubernetes_api.storage import Storage
from daemon.sandbox.kubernetes_api.targets import split_path
from daemon.sandbox.kubernetes_api.users import SERVICE_ACCOUNT, User, impersonated_user

# The real server escapes these characters in its messages.
MARKUP = str.maketrans({"&": "&amp;", "<": "&lt;", ">": "&gt;"})


@dataclass(frozen=True, slots=True)
class Access:
    """One verb on one resource. `name` is empty if the request is not for one object."""

    verb: str
    group: str
    resource: str
    namespace: str = ""
    name: str = ""
    subresource: str = ""

    @property
    def combined(self) -> str:
        return f"{self.resource}/{self.subresource}" if self.subresource else self.resource


@dataclass(frozen=True, slots=True)
class Permission:
    allowed: bool
    reason: str = ""


class Authorizer:
    def __init__(self, storage: Storage) -> None:
        self._storage = storage

    def check(self, user: User, access: Access) -> None:
        """Raise ApiError (403) unless a binding allows the access."""
        permission = self.review(user, access)
        if not permission.allowed:
            raise _forbidden(user, access, permission.reason)

    def impersonate(self, user: User, name: str | None, groups: Sequence[str]) -> User:
        """Return the user whose permissions apply to a request: that of its `Impersonate-User` header, or `user`.

        Raise ApiError (403) unless `user` may impersonate that user and each of the groups.
        """
        if not name:
            if groups:
                raise ApiError(500, "InternalError", "Internal error occurred: requested groups without a user")
            return user

        if name.startswith(SERVICE_ACCOUNT):
            namespace, _, account = name.removeprefix(SERVICE_ACCOUNT).partition(":")
            self.check(
                user,
                Access(verb="impersonate", group="", resource="serviceaccounts", namespace=namespace, name=account),
            )
        else:
            self.check(user, Access("impersonate", "", "users", name=name))
        for group in groups:
            self.check(user, Access("impersonate", "", "groups", name=group))
        return impersonated_user(name, groups)

    def review(self, user: User, access: Access) -> Permission:
        if user.is_administrator:
            return Permission(True)
        missing: list[str] = []
        for described, role_kind, role in self._bound(user, access.namespace):
            rules = self._rules(role_kind, role, access.namespace)
            if rules is None:
                missing.append(f'{role_kind.lower()}.{RBAC} "{role}" not found')
            elif any(allows(rule, access) for rule in rules):
                return Permission(True, f"RBAC: allowed by {described}")
        listed = missing[0] if len(missing) == 1 else f"[{', '.join(dict.fromkeys(missing))}]"
        return Permission(False, f"RBAC: {listed}" if missing else "")

    def _bound(self, user: User, namespace: str) -> Iterator[tuple[str, str, str]]:
        """Find the bindings of this user. Yield their description, and the kind and name of their role."""
        collections = [(CLUSTER_ROLE_BINDINGS, "")]
        if namespace:
            collections.append((ROLE_BINDINGS, namespace))
        for resource, within in collections:
            for (_, name), stored in self._storage.collection(resource.key).ordered(within):
                binding = stored.value
                subject = next((one for one in binding.get("subjects") or () if is_subject(one, user, within)), None)
                if subject is None:
                    continue
                kind = binding["roleRef"]["kind"]
                role = binding["roleRef"]["name"]
                at = f"{name}/{within}" if within else name
                yield f'{resource.kind} "{at}" of {kind} "{role}" to {_describe_subject(subject, within)}', kind, role

    def _rules(self, kind: str, name: str, namespace: str) -> list[JsonObject] | None:
        resource, within = (CLUSTER_ROLES, "") if kind == CLUSTER_ROLES.kind else (ROLES, namespace)
        stored = self._storage.get(resource.key, (within, name))
        return None if stored is None else stored.value.get("rules") or []


def is_subject(subject: JsonObject, user: User, namespace: str) -> bool:
    """Return whether the subject of a binding is this user. `namespace` is the default for service accounts."""
    name = subject.get("name", "")
    match subject.get("kind"):
        case "User":
            return bool(name == user.name)
        case "Group":
            return name in user.groups
        case "ServiceAccount":
            within = subject.get("namespace") or namespace
            return bool(within) and user.name == f"{SERVICE_ACCOUNT}{within}:{name}"
    return False


def allows(rule: JsonObject, access: Access) -> bool:
    """Return whether one rule of a role allows the access."""
    resources = {"*", access.combined}
    if access.subresource:
        resources.add(f"*/{access.subresource}")
    names = rule.get("resourceNames") or ()
    return (
        not {"*", access.verb}.isdisjoint(rule.get("verbs") or ())
        and not {"*", access.group}.isdisjoint(rule.get("apiGroups") or ())
        and not resources.isdisjoint(rule.get("resources") or ())
        and (not names or access.name in names)
    )


def _describe_subject(subject: JsonObject, namespace: str) -> str:
    if subject["kind"] != "ServiceAccount":
        return f'{subject["kind"]} "{subject["name"]}"'
    return f'ServiceAccount "{subject["name"]}/{subject.get("namespace") or namespace}"'


def _forbidden(user: User, access: Access, reason: str) -> ApiError:
    where = f'in the namespace "{access.namespace}"' if access.namespace else "at the cluster scope"
    requested = f'cannot {access.verb} resource "{access.combined}" in API group "{access.group}" {where}'
    message = f'User "{user.name}" {requested}'.translate(MARKUP)
    return forbidden(access.group, access.resource, access.name, f"{message}: {reason}" if reason else message)


REVIEWS = {
    ("authentication.k8s.io", "selfsubjectreviews"): "SelfSubjectReview",
    ("authorization.k8s.io", "selfsubjectaccessreviews"): "SelfSubjectAccessReview",
}


def review(path: str, body: Any, user: User, authorizer: Authorizer, faults: Faults) -> JsonObject | None:
    """Return the result of a review request, or None if the path is not the path of a review."""
    try:
        group, _, rest = split_path(path)
    except UnknownPathError:
        return None
    kind = REVIEWS.get((group, rest[0])) if len(rest) == 1 else None
    if kind is None:
        return None

    if not isinstance(body, dict):
        raise bad_request("the object provided is unrecognized (must be of type object)")
    head: JsonObject = {
        "kind": kind,
        "apiVersion": f"{group}/v1",
        "metadata": {"creationTimestamp": timestamp()},
    }
    if kind == "SelfSubjectReview":
        return {**head, "status": {"userInfo": {"username": user.name, "groups": sorted(user.groups)}}}

    spec = body.get("spec") or {}
    requested = spec.get("resourceAttributes") or {}
    access = Access(*(str(requested.get(field) or "") for field in Access.__dataclass_fields__))
    return {**head, "spec": spec, "status": _permission(access, user, authorizer, faults)}


def _permission(access: Access, user: User, authorizer: Authorizer, faults: Faults) -> JsonObject:
    if faults.denies(
        access.verb,
        access.resource,
        group=access.group,
        namespace=access.namespace,
        name=access.name,
        subresource=access.subresource,
    ):
        return {"allowed": False, "reason": "denied by a sandbox fault"}
    permission = authorizer.review(user, access)
    return {"allowed": permission.allowed, **({"reason": permission.reason} if permission.reason else {})}
