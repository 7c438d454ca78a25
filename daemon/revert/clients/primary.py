"""Gives Flagger's primary the ConfigMaps of its target, as a promotion does. Its pods read their own copies."""

from daemon.kubernetes.client import KubernetesClient
from daemon.model.canary import Canary, Workload
from daemon.model.resources import CONFIG_MAPS
from daemon.model.revision import PodTemplate
from daemon.model.route import PatchOperation
from daemon.traffic.ownership import Actor
from daemon.util import errors

_SUFFIX = "-primary"


async def copy_config_maps(
    client: KubernetesClient, actor: Actor, canary: Canary, target: Workload, template: PodTemplate
) -> None:
    """Copies the data of the target's ConfigMaps to those of Flagger's primary.

    Raises Rejected if the pods of ``template`` could get another configuration than those of the target.
    """
    is_committed = target.revert is not None and target.revert.was_deployed
    if is_committed and any(name.endswith(_SUFFIX) for name in template.config_sources.secrets):
        raise errors.Rejected("only Flagger copies the Secrets, which the commit can have changed")

    for name in target.config_sources.config_maps:
        if name + _SUFFIX not in template.config_sources.config_maps:
            continue
        try:
            original = await client.get(CONFIG_MAPS, canary.workload_namespace, name)
        except (errors.NotFound, errors.Rejected) as error:
            # A pruned ConfigMap lives on in its copy, and a person who cannot read one has not restored it.
            if is_committed:
                raise errors.Rejected(f"the data of ConfigMap {name} is unknown") from error
            continue

        try:
            copy = await client.get(CONFIG_MAPS, canary.workload_namespace, name + _SUFFIX)
        except errors.NotFound as error:
            raise errors.Rejected(f"its copy of ConfigMap {name} does not exist") from error
        if copy.get("data") != original.get("data"):
            if not actor.is_user:
                raise errors.Rejected(f"only Flagger or a person copies ConfigMap {name}")
            operation = PatchOperation("add", "/data", original.get("data") or {})
            await client.patch(
                actor,
                resource=CONFIG_MAPS,
                namespace=canary.workload_namespace,
                name=name + _SUFFIX,
                operations=[operation],
            )
