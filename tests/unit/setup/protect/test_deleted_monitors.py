"""`protect` directly after `unprotect` must add the monitors again."""

from types import SimpleNamespace

from daemon.setup.protect.prometheus_operator import Operator
from daemon.util import errors


async def test_the_series_of_a_deleted_monitor_do_not_count():
    async def get(_resource, _namespace, name):
        if name != "pullback-protect.shop.cart":
            raise errors.NotFound(name)
        return {}

    jobs = ("monitoring/pullback-protect.shop.web", "monitoring/pullback-protect.shop.cart", "shop/web", "pods")
    series = [({"job": job}, 1.0) for job in jobs]
    operator = Operator(SimpleNamespace(name="pullback", client=SimpleNamespace(get=get)), "monitoring", {})

    assert await operator.select_monitored(series) == series[1:]
