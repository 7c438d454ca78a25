"""Random objects of Traefik and Contour. The tests compute who gets requests without the code under test."""

import random

import pytest

from daemon.traffic.routing import routes
from tests.support.builders.backends import parse
from tests.support.builders.route_samples import backends

CANARY, STABLE, OTHER = "podinfo-canary", "podinfo-primary", "other"


def random_services(draw):
    names = draw.choices([CANARY, STABLE, OTHER], k=draw.randint(1, 4))
    weights = draw.choices([{}, {"weight": 0}, {"weight": 3}, {"weight": 90}], k=len(names))
    return [{"name": name, "port": 80, **weight} for name, weight in zip(names, weights, strict=True)]


def shares(kind, services):
    """The part of the requests of each Service, with those that are mirrored."""
    entries = [one for one in services if not one.get("mirror")]
    weights = [one.get("weight", 0 if kind == "HTTPProxy" else 1) for one in entries]
    if (kind == "HTTPProxy" and not any(weights)) or (kind == "IngressRoute" and len(entries) == 1):
        weights = [1] * len(entries)
    found = dict.fromkeys([CANARY, STABLE, OTHER], 0.0)
    for entry, weight in zip(entries, weights, strict=True):
        found[entry["name"]] += weight / (sum(weights) or 1)
    return found, {one["name"] for one in services if one.get("mirror")}


def build(kind, spec, **more):
    return {"kind": kind, "metadata": {"namespace": "shop", "name": "web", "generation": 2}, "spec": spec, **more}


def zero(document):
    patch = routes.inspect(parse(document), backends("shop")).zero
    return (routes.apply_patch(document, patch.operations), patch.originals) if patch else (document, ())


def services_of(document):
    return (document["spec"].get("weighted") or document["spec"]["routes"][0])["services"]


@pytest.mark.parametrize("kind", ["TraefikService", "IngressRoute", "HTTPProxy"])
def test_stable_takes_the_requests_of_the_canary_and_others_keep_theirs(kind):
    draw = random.Random(1)
    for _ in range(500):
        services = random_services(draw)
        if kind == "HTTPProxy" and draw.random() < 0.5:
            services.insert(draw.randint(0, len(services)), {**random_services(draw)[0], "mirror": True})
        rule = {"services": services}
        document = build(kind, {"weighted": rule} if kind == "TraefikService" else {"routes": [rule]})
        before, mirrors = shares(kind, services)

        written, originals = zero(document)

        expected = {CANARY: 0, STABLE: before[STABLE] + before[CANARY], OTHER: before[OTHER]}
        assert shares(kind, services_of(written)) == (pytest.approx(expected), mirrors - {CANARY}), services
        assert zero(written)[0] == written
        restore = routes.plan_restore(parse(written), backends("shop"), originals)
        restored = routes.apply_patch(written, restore.operations) if restore else written
        after, restored_mirrors = shares(kind, services_of(restored))
        assert (after[OTHER], restored_mirrors) == (pytest.approx(before[OTHER]), mirrors), services


@pytest.mark.parametrize(
    ("kind", "spec"),
    [
        ("HTTPProxy", lambda entry: {"tcpproxy": {"services": [entry]}}),
        ("TraefikService", lambda entry: {"mirroring": entry}),
        ("TraefikService", lambda entry: {"highestRandomWeight": {"services": [entry]}}),
        ("TraefikService", lambda entry: {"failover": {"service": entry, "fallback": dict(entry)}}),
    ],
)
def test_every_section_that_leads_to_the_canary_is_closed(kind, spec):
    written, _ = zero(build(kind, spec({"name": CANARY, "port": 80})))
    assert written["spec"] == spec({"name": STABLE, "port": 80})


@pytest.mark.parametrize(
    ("observed", "status", "is_pending"), [(2, "True", False), (1, "True", True), (2, "False", True)]
)
def test_contour_must_report_the_written_generation_as_valid(observed, status, is_pending):
    conditions = [{"type": "Valid", "status": status, "observedGeneration": observed}]
    assert bool(routes.pending_reason(parse(build("HTTPProxy", {}, status={"conditions": conditions})))) == is_pending
