"""A number after `--to` deploys no other build than the one that a person can mean."""

import pytest

from tests.support.cluster.revert_setup import image
from tests.support.cluster.settings_setup import GOOD, with_good_setting

pytestmark = pytest.mark.usefixtures("no_outage")


async def test_a_build_number_deploys_no_other_build(cluster, setup, tmp_path, pullback):
    """One release has changed only a checksum, so revision 4 of the Deployment has build 3."""
    async with with_good_setting(cluster, setup, tmp_path, pullback) as release:

        async def revert(target):
            code, output = await release.command("revert", "--to", target, "--yes", "--wait", "0")
            return (code, await image(release.system, "podinfo")), output

        for build in (3, 4, 5):
            await release.promote(build, GOOD, checksum="second")
        result, output = await revert("4")
        assert (result, "--to podinfo:4" in output) == ((1, "podinfo:5"), True), output
        result, output = await revert("4" * 5000)
        assert (result, "names no version of podinfo" in output) == ((1, "podinfo:5"), True), output
        result, output = await revert("podinfo:4")
        assert result == (0, "podinfo:4"), output
