"""What the dashboard gets while a version fails after its promotion."""

import asyncio

import pytest

from tests.support.cluster import incident_setup


@pytest.mark.parametrize("phase", ["Promoting", "Succeeded"])
def test_the_figures_the_names_and_the_records_are_those_of_the_page(tmp_path, phase):
    async def scenario(incident):
        await incident.wait_for(lambda: incident.phase == phase)
        await asyncio.sleep(15)
        incident.is_faulty = True
        await incident.wait_for(lambda: incident.pages)
        await asyncio.sleep(15)
        assert incident.phase == phase

        (row,) = (await incident.read("overview"))["canaries"]
        assert row["stable"] == row["version"]
        assert row["stable"].startswith("1+")
        assert row["stable"] in row["health"]["why"]
        measured = (await incident.read("charts?canary=shop/podinfo"))["measured"]["shop/podinfo"]
        *_, latest = (share for share in measured["errors"]["canary"] if share is not None)
        assert latest == pytest.approx(incident_setup.FAILED_SHARE, abs=0.05)
        assert (measured["isPromoted"], set(measured["errors"]["stable"])) == (True, {None})

        await incident.wait_for(lambda: incident.phase == "Succeeded")
        await asyncio.sleep(5)
        canary = await incident.read()
        (page,) = canary["rollbacks"]
        assert (page["isPage"], page["phase"], page["versionName"]) == (True, "Failed", row["stable"])
        assert (await incident.read(f"rollbacks/shop/{page['name']}"))["versionName"] == row["stable"]
        entries = [entry["text"] for record in canary["revisions"] for entry in record["timeline"]]
        assert any(text.startswith("a page after the promotion") for text in entries)
        assert not any(text.startswith("the rollback") for text in entries)

    incident_setup.run(scenario, tmp_path, has_new_image=False)
