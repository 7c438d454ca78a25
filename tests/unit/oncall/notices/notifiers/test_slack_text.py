"""Slack limits the text of a message in bytes."""

import dataclasses
import re

import pytest

from daemon.oncall.notices.notifiers import slack_blocks
from tests.support.servers.notifier_setup import SUMMARY


@pytest.mark.parametrize("shift", range(5))
def test_the_text_has_less_than_4000_bytes_and_only_complete_entities(shift):
    summary = dataclasses.replace(SUMMARY, description="障" * 1200 + "x" * shift + "&" * 300)
    text = slack_blocks.build_message(summary, mention="").text
    assert 3990 < len(text.encode()) < 4000
    assert not re.search("&(?!amp;)", text)
