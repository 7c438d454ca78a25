"""The requests of an application by endpoint."""

import pytest

from daemon.detection.clients.request_counters import read_counters
from daemon.detection.sampling.pod_counter import PodCounter
from daemon.model.measurements import MAX_ENDPOINTS, Harm, MeasuredPod


class Metrics(dict):
    async def read(self, _):
        lines = (f'http_requests_total{{path="{path}",code="{code}"}} {n}' for (path, code), n in self.items())
        return read_counters("\n".join(lines))


@pytest.mark.parametrize(
    ("labels", "name"),
    [
        ('path="/checkout",method="GET"', "/checkout"),
        ('path="/v2/orders/17?token=a",method="post"', "POST /v2/orders/{id}"),
        ('path="/users/ann@example.com/5e3fa0b2-7c58-4a43-b8b6-1f2c6f9ad0c4"', "/users/{id}/{id}"),
        ('path="/users/ann",url_rule="/users/<name>"', "/users/{name}"),
        ('controller="carts",action="show"', "carts/show"),
        ('path="/<!here>`\x1b"', "/{_here}__"),
        (f'path="/{"x" * 500}"', "/" + "x" * 79),
        ('path="/graphql",method="POST"', "POST /graphql"),
        ('path="/graphql",method="GET"', None),
        ('path="/healthz"', None),
        ('view="shop.views.readiness"', None),
        ('handler="none"', None),
    ],
)
def test_names(labels, name):
    found = read_counters(f'http_requests_total{{{labels},code="500"}} 3', ("/graphql",))
    assert found.endpoints == (((name, 3, 3),) if name else ())


async def test_a_new_endpoint_counts_from_its_first_request_beside_a_scanner():
    metrics = Metrics({(f"/admin{'x' * (one % 50)}{one // 50}", 404): 9 for one in range(500)})
    counter, pod = PodCounter(metrics), MeasuredPod("web", ())
    await counter.read(pod, 0)
    metrics["/checkout", 500] = 1
    assert (await counter.read(pod, 1)).endpoints == (("/checkout", 1, 1),)


async def test_an_endpoint_that_enters_a_full_set_does_not_bring_its_history():
    pages = [(f"/page{one % 50}/part{one // 50}", 200) for one in range(500)]
    metrics = Metrics(dict.fromkeys(pages, 1000) | {("/checkout", 200): 300})
    counter, pod = PodCounter(metrics), MeasuredPod("web", ())
    for second in range(5):
        metrics["/checkout", 500] = second
        for page in pages[100 * second :][:100]:
            metrics[page] += second
        found = await counter.read(pod, second)
    assert ("/checkout", 3, 3) in found.endpoints
    assert max(one.requests for one in found.endpoints) < 10
    assert len(counter.last.endpoints) == MAX_ENDPOINTS


@pytest.mark.parametrize(
    ("code", "harm"),
    [(503, Harm.FAILED), (499, Harm.ABANDONED), (403, Harm.REFUSED), (302, Harm.REFUSED), (304, None), (429, None)],
)
async def test_new_requests_are_counted_by_status(code, harm):
    metrics = Metrics({("/cart", 200): 5, ("/cart", code): 1})
    counter, pod = PodCounter(metrics), MeasuredPod("web", ())
    await counter.read(pod, 0)
    metrics["/cart", code] = 4
    found = await counter.read(pod, 1)
    assert found.statuses == found.endpoints[0].statuses == (((str(code), harm), 3),)
