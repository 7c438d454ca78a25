"""A Prometheus whose series of Istio follow from a list of requests, so that a test decides when each has failed."""

import re
import time

from aiohttp import web


class TimedPrometheus:
    """``handle`` serves a ``HandlerServer``. Only the canary ``shop/podinfo`` has requests."""

    def __init__(self):
        self._requests = []
        self.error_share = lambda _at: 0.0

    def count(self, requests, failed):
        """Returns the time at which they are counted."""
        self._requests.append((at := int(time.time()), requests, failed))
        return at

    async def handle(self, request):
        result = []
        if request.path.endswith("/query_range"):
            form = await request.post()
            times = range(int(form["start"]), int(form["end"]) + 1, int(form["step"]))
            result = self._answer(form["query"], times)
        return web.json_response({"status": "success", "data": {"resultType": "matrix", "result": result}})

    def _answer(self, query, times):
        label, names = re.search(r'(destination_workload|destination_service_name)=~?"([^"]*)"', query).groups()
        name = next((one for one in names.split("|") if "primary" not in one), None)
        if name is None:
            return []
        is_good = "response_code!~" in query
        read = self.error_share if "ms]" in query else lambda at: self._sum(at, is_good=is_good)
        metric = {"destination_workload_namespace": "shop", label: name.replace("\\", "")}
        return [{"metric": metric, "values": [[at, str(read(at))] for at in times]}]

    def _sum(self, until, *, is_good):
        return sum(requests - failed * is_good for at, requests, failed in self._requests if at <= until)
