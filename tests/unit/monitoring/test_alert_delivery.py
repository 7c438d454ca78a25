"""Which polled alerts are meant for this Pullback."""

import dataclasses
import datetime

import pytest
import yaml

from daemon.model.alert import AlertAction, find_rule
from daemon.monitoring.alertmanager.alert_delivery import PollSelection
from daemon.settings import Settings
from tests.support.builders import samples

FRIDAY_EVENING = datetime.datetime(2026, 7, 31, 22, 30, tzinfo=datetime.UTC)


def is_selected(config, receiver, senders=()):
    alert = dataclasses.replace(samples.alert(), receivers=(receiver,))
    return PollSelection().build_filter(config, senders, FRIDAY_EVENING)(alert)


def with_receivers(*names, url="<secret>"):
    return {"receivers": [{"name": name, "webhook_configs": [{"url": url}]} for name in names]}


def test_the_own_receiver_is_found_by_its_url_or_its_name():
    assert is_selected(with_receivers("brake", url="http://x/webhooks/alertmanager"), "brake")
    assert is_selected(
        with_receivers("ops/pullback/pullback", "ops/pullback/pullback-watchdog"), "ops/pullback/pullback"
    )
    assert not is_selected(with_receivers("pullback", "team"), "team")


def test_among_the_receivers_of_several_clusters_a_webhook_decides():
    config = with_receivers("pullback", "pullback-eu")
    assert not is_selected(config, "pullback")
    assert not is_selected(config, "pullback", {"pullback-eu-watchdog"})
    assert is_selected(config, "pullback-eu", {"pullback-eu-watchdog"})


@pytest.mark.parametrize("field", ["mute_time_intervals", "active_time_intervals"])
@pytest.mark.parametrize(
    ("interval", "contains"),
    [
        ("weekdays: ['monday:friday']", True),
        ("{weekdays: ['monday:friday'], location: Europe/Berlin}", False),
        ("times: [{start_time: 22:30, end_time: '24:00'}]", True),
        ("times: [{start_time: '09:00', end_time: 22:30}]", False),
        ("{days_of_month: [-1], months: [July]}", True),
        ("{days_of_month: ['1:-2']}", False),
        ("{months: ['6:8'], years: [2025]}", False),
    ],
)
def test_time_intervals(field, interval, contains):
    config = with_receivers("pullback") | {
        "route": {"routes": [{"receiver": "pullback", field: ["x"]}]},
        "time_intervals": [{"name": "x", "time_intervals": [yaml.safe_load(interval)]}],
    }
    assert is_selected(config, "pullback") is (contains == field.startswith("active"))


def test_only_a_drill_can_hide_its_severity():
    labels, rules = {"severity": "none", "drill_severity": "critical"}, Settings().rules
    assert find_rule(rules, {**labels, "alertname": "PullbackDrill"}).action is AlertAction.ROLLBACK
    assert find_rule(rules, {**labels, "alertname": "CanaryErrors"}) is None
