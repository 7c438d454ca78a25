"""Which client has last changed a route. ``managedFields`` has only whole seconds."""

import pytest

from daemon.traffic.routing.kind import read_metadata


@pytest.mark.parametrize(("created_at", "last"), [("00", "editor"), ("01", "editor"), ("02", "creator")])
def test_within_one_second_the_creator_of_a_route_is_not_its_last_writer(created_at, last):
    entries = [
        {"manager": "creator", "time": f"2030-01-01T00:00:{created_at}Z", "fieldsV1": {"f:spec": {".": {}}}},
        {"manager": "editor", "time": "2030-01-01T00:00:01Z", "fieldsV1": {"f:spec": {"f:http": {}}}},
    ]
    assert read_metadata("VirtualService", {"metadata": {"managedFields": entries}})["writers"][0] == last
