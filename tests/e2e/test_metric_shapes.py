"""The shipped rules and panels with the metrics of different controllers and meshes, evaluated by promtool."""

import pytest
import yaml

from tests.e2e.dashboard import questions
from tests.support.servers.promtool import RULES, run

pytestmark = pytest.mark.e2e

HASH, OLD, NEW = "rollouts_pod_template_hash", "5b6f4d9c8", "7c9d8f6b5"
ROLLOUT = {"workload": "web", "stable_workload": "web", "canary_hash": NEW, "stable_hash": OLD}


def mesh(workload, version, reporter="destination", **more):
    return {"reporter": reporter, "destination_workload_namespace": "shop", "destination_workload": workload,
            "destination_version": version, **more}  # fmt: skip


def pod(name, version):
    return {"namespace": "shop", "pod": f"{name}-x2x7q", "version": version}


SHAPES = {
    "sidecar": (mesh("web-primary", "v1"), mesh("web", "v2"), None),
    "ambient": (mesh("web-stable", "v1", "waypoint"), mesh("web-canary", "v2", "waypoint"), None),
    "rollout": (mesh("web", "unknown", **{HASH: OLD}), mesh("web", "unknown", **{HASH: NEW}), ROLLOUT),
    "rollout in ambient": (mesh("web", "v1", "waypoint"), mesh("web", "v2", "waypoint"), ROLLOUT),
    "other names": (mesh("blue", "v1"), mesh("green", "v2"), {"workload": "green", "stable_workload": "blue"}),
    "application": (pod(f"web-primary-{OLD}", "v1"), pod(f"web-{NEW}", "v2"), None),
    "application of a rollout": (pod(f"web-{OLD}", "v1"), pod(f"web-{NEW}", "v2"), ROLLOUT),
}
"""The labels of the stable pods, of the canary pods, and of ``pullback_canary_active``."""
ONLY_VERSIONS = ({"version": "v1"}, {"version": "v2"}, {"workload": "web-canary", "stable_workload": "web-stable"})


def series(name, labels, values):
    return {
        "series": name + "{" + ",".join(f'{key}="{value}"' for key, value in labels.items()) + "}",
        "values": values,
    }


def build_series(shape, *, bad):
    """The stable pods get 90% of the requests. The ``bad`` sides fail all of them, and are slow."""
    stable, canary, release = shape
    for side, labels, count in (("stable", stable, 900), ("canary", canary, 100)):
        requests, status, buckets, unit = "http_requests_total", "status", "http_request_duration_seconds_bucket", 1
        if "reporter" in labels:
            requests, status = "istio_requests_total", "response_code"
            buckets, unit = "istio_request_duration_milliseconds_bucket", 1000
        yield series(requests, {**labels, status: 500 if side in bad else 200}, f"0+{count}x12")
        for limit, step in ((0.5 * unit, 0 if side in bad else count), (unit, count), ("+Inf", count)):
            yield series(buckets, {**labels, "le": limit}, f"0+{step}x12")
    for replica in ("a", "b") if release else ():
        labels = {"namespace": "shop", "canary": "web", "canary_version": "v2", "stable_version": "v1", **release}
        yield series("pullback_canary_active", {**labels, "instance": replica}, "1x12")


def build_case(name, shape, bad, expected):
    checks = [
        {"expr": f"round({query}) or vector(-1)", "eval_time": "2m", "exp_samples": [{"labels": "{}", "value": value}]}
        for query, value in expected.items()
    ]
    inputs = list(build_series(shape, bad=bad))
    return {"name": f"{name}, bad: {bad}", "interval": "15s", "input_series": inputs, "promql_expr_test": checks}


def evaluate(binaries, folder, cases):
    files = [str(path) for path in RULES if path.stem in {"canary-rules", "application-rules"}]
    path = folder / "test.yaml"
    path.write_text(yaml.safe_dump({"rule_files": files, "evaluation_interval": "15s", "tests": cases}))
    assert "SUCCESS" in run(binaries.promtool, "test", "rules", path)


def test_all_three_alerts_fire_only_if_the_canary_is_worse(alerting_binaries, tmp_path):
    firing = 'count(ALERTS{alertstate="firing"})'
    cases = [
        build_case(name, shape, bad, {firing: 3 if bad == ["canary"] else -1})
        for name, shape in SHAPES.items()
        for bad in (["canary"], ["stable"], ["stable", "canary"])
    ]
    of_canary = f'count(ALERTS{{alertstate="firing", {HASH}="{NEW}", namespace="shop", workload="web"}})'
    cases.append(
        build_case("rollout, Pullback not scraped", (*SHAPES["rollout"][:2], None), ["canary"], {of_canary: 3})
    )
    versions, other = (mesh("web", "v1"), mesh("web", "v2")), {"workload": "cart", "stable_workload": "cart-primary"}
    cases.append(build_case("rolling update", (*versions, other), ["canary"], {firing: -1}))
    cases.append(build_case("perhaps a rollout, Pullback not scraped", (*versions, None), ["canary"], {firing: 3}))
    evaluate(alerting_binaries, tmp_path, cases)


def test_the_panels_show_both_versions(alerting_binaries, tmp_path):
    query = {
        name: text.replace("$__rate_interval", "1m").replace("$namespace", "shop").replace("$canary", "web")
        for name, text in questions()
    }
    expected = {
        query["Traffic distribution A"]: 90,
        query["Traffic distribution B"]: 10,
        f"max({query['Error rates A']})": 100,
        f"min({query['Error rates A']})": 0,
        f"max({query['Request volume A']})": 60,
        f"max({query['Latency P50, P95, P99 A']})": 750,
    }
    markers = {f"count({query['annotation Alerts']})": 3}
    cases = [build_case(name, shape, ["canary"], expected | markers) for name, shape in SHAPES.items()]
    evaluate(alerting_binaries, tmp_path, [*cases, build_case("only versions", ONLY_VERSIONS, ["canary"], expected)])


def test_the_share_of_failed_releases_counts_two_replicas_once(alerting_binaries, tmp_path):
    counts = {"web": {"promoted": 6, "rolled-back": 1, "reverted": 1}, "idle": {"promoted": 0, "rolled-back": 0}}
    series = [
        {
            "series": f'pullback_releases{{pod="{pod}",namespace="shop",canary="{name}",ending="{ending}"}}',
            "values": f"{count}x10",
        }
        for pod in "ab"
        for name, endings in counts.items()
        for ending, count in endings.items()
    ]
    query, labels = dict(questions()), '{namespace="shop",canary="web"}'
    checks = [
        {
            "expr": query[f"Failed releases {target}"],
            "eval_time": "2m",
            "exp_samples": [{"labels": labels, "value": value}],
        }
        for target, value in (("A", 25), ("B", 8))
    ]
    evaluate(alerting_binaries, tmp_path, [{"interval": "15s", "input_series": series, "promql_expr_test": checks}])
