"""Pullback works by the time of the API server."""

import datetime
import email.utils

import pytest

from daemon.util.concurrency.clocks import ClusterClock
from tests.support.builders import samples


class Node:
    """``seconds`` is the true time, and ``error`` that of the local clock."""

    def __init__(self, error):
        self.seconds, self.error = 0.25, error
        self.clock = ClusterClock(self)

    def now(self):
        return samples.after(self.seconds + self.error)

    def ask(self, *, server_error=0, delay=0.01):
        sent_at, stated = self.now(), samples.after(self.seconds + server_error)
        self.seconds += delay
        self.clock.follow(email.utils.format_datetime(stated, usegmt=True), sent_at)
        self.seconds += 1.3
        return (self.clock.now() - samples.after(self.seconds)) / datetime.timedelta(seconds=1)


@pytest.mark.parametrize("delay", [0.001, 30])
def test_a_right_clock_stays_exactly_as_it_is(delay):
    node = Node(0)
    assert {node.ask(delay=delay) for _ in range(20)} == {0}


@pytest.mark.parametrize("error", [-3600, -120, -3, 3, 120])
def test_the_first_answer_corrects_a_wrong_clock(error):
    node = Node(error)
    assert abs(node.ask()) < 1.1
    assert abs([node.ask() for _ in range(20)][-1]) < 0.2


def test_one_wrong_api_server_of_several_changes_nothing():
    node = Node(0)
    assert {node.ask(server_error=120 * (number % 3 == 2)) for number in range(60)} == {0}


@pytest.mark.parametrize("error", [-120, 120])
def test_it_follows_when_the_local_clock_is_set(error):
    node = Node(error)
    node.ask()
    node.error = 0
    assert abs([node.ask() for _ in range(10)][-1]) < 1.1


@pytest.mark.parametrize("date", ["", "yesterday", "Tue, 99 Jan 2027 03:55:31 GMT", "31 Dec 9999 23:59:59 GMT"])
def test_an_answer_without_a_time_changes_nothing(date):
    node = Node(120)
    node.clock.follow(date, node.now())
    assert node.clock.now() == node.now()
