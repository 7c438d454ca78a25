"""Every gRPC client sends `Content-Type: application/grpc`, and Contour matches a method only by the header `:method`.
No client opts in by these.

So such a rule that names only the canary is a weight of 100%, so the next version gets nothing from it.
"""

import asyncio
import dataclasses

import pytest

from tests.support.cluster import team_pipeline
from tests.support.cluster.route_shapes import API, REST, TESTERS, Shape


@dataclasses.dataclass(frozen=True)
class WithProtocolHeader(Shape):
    """The rule for `/api` also matches a header that all of its clients send."""

    has_header: bool = True

    def render(self, weight, **others):
        document = super().render(weight, **others)
        if not self.has_header:
            return document
        rule = (document["spec"].get("routes") or document["spec"]["http"])[1]
        if self.kind == "IngressRoute":
            rule["match"] += " && Header(`Content-Type`, `application/grpc`)"
        elif self.kind == "HTTPProxy":
            rule["conditions"].append({"header": {"name": ":method", "exact": "POST"}})
        else:
            rule["match"][0]["headers"] = {"content-type": {"prefix": "application/grpc"}}
        return document


@pytest.mark.parametrize("has_header", [False, True])
@pytest.mark.parametrize("kind", ["IngressRoute", "HTTPProxy", "VirtualService"])
def test_a_header_that_every_client_sends_selects_no_users(tmp_path, kind, has_header):
    async def scenario(team):
        await team.apply(100)
        await team.roll_back()
        team.deploy("v3")
        await asyncio.sleep(30)
        assert team.shares == {TESTERS: 100, API: 0, REST: 0}

    team_pipeline.run(scenario, tmp_path, WithProtocolHeader(kind, has_header=has_header))
