"""Only a person's command changes a team's ConfigMap, whatever the daemon's role allows (invariant 24)."""

from unittest.mock import AsyncMock, Mock

import pytest

from daemon.revert.clients import config_maps, primary
from daemon.traffic.ownership import DAEMON, USER, Actor
from daemon.util import errors

as_daemon = pytest.mark.parametrize("actor", [DAEMON, Actor(namespace="shop"), Actor(setting="promotion.on_alert")])


async def copy_changed_config_map(client, actor):
    client.get.side_effect = [{"data": {"mode": "good"}}, {"data": {"mode": "bad"}}]
    target = Mock(revert=None, config_sources=Mock(config_maps=["settings"]))
    template = Mock(config_sources=Mock(config_maps=["settings-primary"]))
    await primary.copy_config_maps(client, actor, Mock(workload_namespace="shop"), target, template)


@as_daemon
async def test_the_daemon_restores_no_config_map(actor):
    client = AsyncMock()
    with pytest.raises(errors.Rejected, match="only a person's command"):
        await config_maps.write(client, actor, {"metadata": {"namespace": "shop"}}, Mock())
    assert not client.mock_calls


@as_daemon
async def test_the_daemon_does_not_change_the_copy_of_the_primary(actor):
    client = AsyncMock()
    with pytest.raises(errors.Rejected, match="only Flagger or a person"):
        await copy_changed_config_map(client, actor)
    assert not client.patch.called


async def test_a_person_changes_the_copy_of_the_primary():
    client = AsyncMock()
    await copy_changed_config_map(client, USER)
    patch = client.patch.await_args.kwargs
    (operation,) = patch["operations"]
    assert (patch["name"], operation.value) == ("settings-primary", {"mode": "good"})
