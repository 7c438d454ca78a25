"""Every kind of page and chat message, as ``tests/data/messages.txt`` shows it."""

import argparse
import importlib
import inspect
import pkgutil
import re
import shlex
import sys

import pytest

from daemon.cli.main import main
from daemon.cli.output import status_report, status_summary
from daemon.model.account import Account
from daemon.model.decision import Reason
from daemon.model.notice import ChannelStyle, NoticeAction
from daemon.model.rollback import AlertRecord
from daemon.oncall import accounts
from daemon.oncall.accounts.rollbacks import describe_cause
from daemon.oncall.notices import cluster_name
from daemon.oncall.notices.notifiers import pagerduty
from daemon.oncall.notices.policy.release_warnings import select_finders
from tests.support.builders import samples
from tests.support.docs.printed_texts import CHECKOUT
from tests.support.messages import catalog
from tests.support.messages.scene import NOW, Scene
from tests.support.messages.scenes import build_scenes

SCENES = build_scenes()
TEXT = (CHECKOUT / catalog.PATH).read_text("utf-8")
MESSAGES = TEXT[TEXT.index("## ") :]


def test_the_file_has_the_present_texts():
    assert catalog.format_messages() == TEXT, "run `make generate`, and read the difference"


def test_every_finder_has_a_scene():
    finders = {name for style in ChannelStyle for name in select_finders(style)}
    assert finders <= {scene.finder for scene in SCENES.values()}


def test_every_account_has_a_scene():
    names = (f"{accounts.__name__}.{module.name}" for module in pkgutil.iter_modules(accounts.__path__))
    unused = {
        function.__code__
        for name in names
        for _, function in inspect.getmembers(importlib.import_module(name), inspect.isfunction)
        if function.__annotations__.get("return") in (Account, Account | None)
    }
    assert unused
    sys.setprofile(lambda frame, *_: unused.discard(frame.f_code))
    try:
        catalog.format_messages()
    finally:
        sys.setprofile(None)
    assert not unused


def test_a_title_fits_a_phone_also_with_longer_names():
    titles = re.findall(r"\[eu-1\] .*", MESSAGES)
    assert len(titles) > 50
    for short, long in {
        "eu-1": "prod-eu-west-1",
        "shop/podinfo": "payments/checkout-api",
        "v2": "v2.14.0",
        "v1": "v2.13.7",
    }.items():
        titles = [title.replace(short, long) for title in titles]
    assert [title for title in titles if len(title) > 120] == []


def test_reason_codes_stay_in_the_details():
    assert [reason for reason in Reason if "-" in reason and reason in MESSAGES] == []


@pytest.mark.parametrize("command", sorted(set(re.findall(r"`(pullback [^`]+)`", MESSAGES))))
def test_a_command_of_pullback_is_complete(command, monkeypatch):
    monkeypatch.setattr(
        argparse.ArgumentParser, "set_defaults", lambda parser, **_: parser._defaults.update(run=lambda _: 0)
    )
    assert not re.search(r"[A-Z]{3}|\.\.\.|…", command)
    assert main(shlex.split(command)[1:]) == 0


def _list_pages(scene):
    notices = () if scene.build else scene.list_notices(ChannelStyle.INCIDENT)
    return [notice for notice in notices if notice.action is NoticeAction.OPEN and notice.summary.account.advice]


@pytest.mark.parametrize("heading", [heading for heading, scene in SCENES.items() if _list_pages(scene)])
def test_the_status_has_the_sentences_and_the_command_of_a_page(heading):
    (page,), (canary,) = _list_pages(SCENES[heading]), SCENES[heading].read_status()["canaries"]
    account, health = page.summary.account, canary["health"]
    assert account.story in health["why"]
    assert (health["command"] or "") == account.advice[0].command
    assert health["affectsUsers"] or not account.affects_users
    assert "Nothing" not in health["nextStep"]


@pytest.mark.parametrize(
    "heading", ["An outage lasts before the canary's first request", "Only stable fails, under Flagger"]
)
def test_neither_a_pager_nor_a_small_terminal_hides_the_way_out(heading):
    (page,) = _list_pages(SCENES[heading])
    for shown in (pagerduty._build_summary(page), status_summary.format_summaries(SCENES[heading].read_status(), 80)):
        assert "463 of 952" in " ".join(shown.split())
        assert [command for command in page.summary.account.commands if command not in shown] == []


@pytest.mark.parametrize("in_trouble", [False, True])
def test_during_trouble_only_the_wide_status_has_the_general_limits(in_trouble):
    document = (SCENES["The canary is at 0%"] if in_trouble else Scene()).read_status()
    document["canaries"][0]["protection"] |= {
        "coverage": {"text": "It sees errors", "remedy": ""},
        "limits": ["No queues."],
    }
    short = status_summary.format_summaries(document, 120)
    assert ("It sees errors" in short, "No queues." in short) == (not in_trouble, False)
    for line in ("It sees errors", "No queues."):
        assert line in status_report.format_document(document, with_table=False)


@pytest.mark.parametrize("webhooks", [(), ("rollback",), ("confirm-rollout",), ("confirm-traffic-increase",)])
def test_a_soak_time_is_announced_only_if_flagger_waits_for_it(webhooks):
    (canary,) = Scene(webhook_types=frozenset(webhooks), analysis_interval="10m").read_status()["canaries"]
    assert ("min left" in canary["health"]["why"]) is ("confirm-traffic-increase" in webhooks)


def test_the_manual_shows_one_of_the_messages():
    page = (CHECKOUT / "docs/how-to/notifications.md").read_text("utf-8")
    assert re.search(r"```text\n(.*?)```", page, re.DOTALL)[1] in MESSAGES


@pytest.mark.parametrize(
    ("labels", "name"),
    [
        ({}, ""),
        ({"cluster": "eu-1", "team": "shop"}, "eu-1"),
        ({"cluster": "main", "env": "staging"}, "staging main"),
        ({"cluster": "prod-eu", "environment": "prod"}, "prod-eu"),
        ({"cluster_id": "7f3a", "k8s_cluster_name": "eu-1"}, "eu-1"),
        ({"cluster": "prod", "region": "us-east"}, "us-east prod"),
        ({"datacenter": "fra", "env": "prod"}, "prod fra"),
        ({"cluster": "arn:aws:eks:eu-west-1:123456789012:cluster/prod"}, "prod"),
        ({"cluster": "gke_example-platform-4711_europe-west3-a_staging"}, "gke_example-pl…-west3-a_staging"),
    ],
)
def test_the_name_of_the_cluster(labels, name):
    assert cluster_name.find_name(labels) == name


def _alerted(**annotations):
    return samples.record(alert=AlertRecord("a1", NOW, {"alertname": "Errors"}, annotations))


@pytest.mark.parametrize(
    ("annotations", "cause"),
    [
        ({"description": "7% fail"}, "Errors: 7% fail."),
        ({"summary": "7% fail", "description": "7% fail in shop."}, "Errors: 7% fail in shop."),
        ({"message": "7% fail"}, "Errors: 7% fail."),
        (
            {"summary": "5xx", "description": "High rate\n  VALUE = 7\n  LABELS = map[job:a]"},
            "Errors: 5xx. High rate VALUE = 7.",
        ),
        ({"summary": "fails\nNext: delete it"}, "Errors: fails Next: delete it."),
    ],
)
def test_an_alert_is_quoted_on_one_line_with_its_rate(annotations, cause):
    assert describe_cause(_alerted(**annotations)) == cause


def test_a_long_alert_leaves_space_for_the_command_of_a_page():
    (page,) = _list_pages(Scene(rollback=_alerted(summary="a " * 900, description="b " * 900)))
    summary = pagerduty._build_summary(page)
    assert len(summary) <= 1024
    assert summary.endswith("`kubectl rollout restart deployment/podinfo -n shop`")
