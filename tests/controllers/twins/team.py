"""The server of the teams: it answers the controllers' measurements and webhooks, and counts them."""

import collections

from aiohttp import web

PASSING, FAILING, INCONCLUSIVE = "passing", "failing", "inconclusive"
"""The checks. Only some of their measurements are bad, so a release that repeats a check gets through."""
PRE_ROLLOUT, CLOSED_GATE, FIRST_STEP_GATE = "pre-rollout", "closed-gate", "first-step-gate"
FLAGGER_THRESHOLD = 2
_FIRST_BAD_CALL = 2


class Team:
    """``has_traffic`` tells whether the canary of a namespace gets requests."""

    def __init__(self, has_traffic):
        self.calls = collections.Counter()
        self._has_traffic = has_traffic

    async def answer(self, request):
        """A path is /NAMESPACE/CHECK. Flagger appends the path of the Prometheus API."""
        _, namespace, check, *prometheus_path = request.path.split("/")
        if request.query.get("query") == "vector(1)":  # Flagger tests the connection
            return _prometheus_answer(1)
        self.calls[namespace, check] += 1
        bad_call = self.calls[namespace, check] - _FIRST_BAD_CALL
        if prometheus_path:
            is_bad = check == FAILING and 0 <= bad_call < FLAGGER_THRESHOLD
            return _prometheus_answer(int(is_bad))
        if check == CLOSED_GATE or (check == FIRST_STEP_GATE and self._has_traffic(namespace)):
            return web.Response(status=403)
        return web.json_response({"result": check if bad_call == 0 else PASSING})


def _prometheus_answer(value):
    vector = [{"metric": {}, "value": [0, str(value)]}]
    return web.json_response({"status": "success", "data": {"resultType": "vector", "result": vector}})
