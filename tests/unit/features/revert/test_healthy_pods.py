"""A canary with a bad setting was rolled back. A revert takes its content away, and spares the healthy pods."""

from unittest import mock

import pytest

from daemon import errors
from daemon.model.canary import Controller
from tests.support.simulation.protected_history import ProtectedHistory

GOOD = (1, 1)


@pytest.fixture(params=[(1, 2), (2, 2)], ids=["a setting", "an image and a setting"])
def history(request):
    history = ProtectedHistory(Controller.ARGO, GOOD)
    history.commit(request.param)
    history.fail()
    return history


async def test_stable_is_not_restarted_into_content_that_its_owner_writes_back(history):
    async def heal(_seconds):
        history.edit("settings", "operator", mode="2")

    history.evict()
    with mock.patch("asyncio.sleep", heal), pytest.raises(errors.Rejected, match="commit the earlier content"):
        await history.revert()
    history.settle()
    assert GOOD in history.served
