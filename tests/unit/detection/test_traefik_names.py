"""The names of `safeNaming` follow the source of Traefik 3.8.3. They are no recordings."""

import pytest

from daemon.detection.sampling.gateway_reader import GatewayIntervals, GatewayReader
from daemon.model.measurements import MeasuredPod
from daemon.traffic.routing import routes
from tests.support.builders import samples
from tests.support.traffic.gateway_pages import read_services

SERIES = 'traefik_service_requests_total{{code="{}",protocol="http",service="{}@kubernetescrd"}} {}\n'.format


@pytest.mark.parametrize("position", ["wrr_1", "12_wrr_0", "hrw_1", "mirror_0", "mirroring", "failover", "fallback"])
def test_the_series_of_all_routes_add_up_for_a_service(position):
    page = SERIES(502, f"edge_shop.example_{position}_shop_web-canary_http-web", 3)
    page += SERIES(502, "shop_split_wrr_1_shop_web-canary_80", 4)
    page += SERIES(502, "shop-web_split_wrr_1_shop-web_canary_80", 100)
    assert read_services(page)["shop", "web-canary"].failed == 7


async def test_a_rule_counts_for_its_present_service_without_its_earlier_requests():
    async def find():
        return (MeasuredPod("traefik", ()),)

    async def read(_):
        page = SERIES(200, "shop_split_wrr_0_shop_podinfo-primary_80", 100 * (second + 1))
        return read_services(page + SERIES(500, "shop_testers_0_lb", 40 + second))

    reader = GatewayReader(find, read)
    intervals, failed = GatewayIntervals(reader), []
    await reader.find()
    for second, version in enumerate(("primary", "primary", "canary", "canary")):
        document = {
            "apiVersion": "traefik.io/v1alpha1",
            "metadata": {"namespace": "shop", "name": "testers"},
            "spec": {"routes": [{"services": [{"name": f"podinfo-{version}", "port": 80}]}]},
        }
        intervals.routes = [routes.parse("IngressRoute", document, "cluster.local")]
        await reader.read()
        if interval := intervals.measure(samples.canary(), second, has_lost_pod=False):
            failed.append((interval.canary.failed, interval.stable.failed))
        intervals.begin()
    assert failed == [(0, 1), (0, 0), (1, 0)]
