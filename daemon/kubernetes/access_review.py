"""Asks the API server what the caller may do."""

from daemon.kubernetes.client import KubernetesClient
from daemon.model.resources import Resource
from daemon.traffic.ownership import USER, Actor
from daemon.util import errors
from daemon.util.parsing.lenient import at

_REVIEWS = Resource("authorization.k8s.io", "v1", "selfsubjectaccessreviews", "SelfSubjectAccessReview")


async def is_allowed(
    client: KubernetesClient, actor: Actor, verb: str, group: str, resource: str, namespace: str, name: str = ""
) -> bool:
    """Whether the caller may use ``verb`` on ``resource``. Raises ExternalError.

    ``resource`` can have a subresource, for example ``deployments/scale``.
    """
    resource, _, subresource = resource.partition("/")
    optional = {"subresource": subresource, "namespace": namespace, "name": name}
    attributes = {
        "verb": verb,
        "group": group,
        "resource": resource,
        **{key: one for key, one in optional.items() if one},
    }
    body = {"apiVersion": _REVIEWS.api_version, "kind": _REVIEWS.kind, "spec": {"resourceAttributes": attributes}}
    review = await client.create(actor, _REVIEWS, None, body)
    return bool(at(review, "status", "allowed"))


async def require(client: KubernetesClient, verb: str, resource: Resource, namespace: str, name: str = "") -> None:
    """Raises PullbackError if the user lacks this permission. A command calls it before its first write."""
    if not await is_allowed(
        client, actor=USER, verb=verb, group=resource.group, resource=resource.plural, namespace=namespace, name=name
    ):
        kind = f"{resource.plural}.{resource.group}".rstrip(".")
        raise errors.PullbackError(
            f"you need the permission to {verb} {kind} in namespace {namespace}; nothing is changed"
        )
