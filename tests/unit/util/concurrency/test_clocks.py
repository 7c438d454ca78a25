"""Pullback works by the time of the API server, and no single wrong clock moves it."""

import itertools
import math

import pytest

from daemon.util.concurrency.clocks import ClusterClock, Reading
from tests.support.builders import samples

INTERVAL = 30.3


class Node:
    """``seconds`` is the true time, ``error`` that of the local clock, and ``suspended`` what monotonic time lacks."""

    def __init__(self, error):
        self.seconds = 0.25
        self.error = error
        self.suspended = 0
        self.clock = ClusterClock(self, self.monotonic)

    def now(self):
        return samples.after(self.seconds + self.error)

    def monotonic(self):
        return self.seconds - self.suspended

    def read_error(self):
        return round((self.clock.now() - samples.after(self.seconds)).total_seconds(), 4)

    def ask(self, server_errors=(0,), delay=0.01):
        """Returns the error of the clock just before the next reading."""
        sent_at = self.monotonic()
        stated = [math.floor(samples.after(self.seconds + error).timestamp()) for error in server_errors]
        self.seconds += delay
        self.clock.follow([Reading(one, sent_at, self.monotonic()) for one in stated])
        self.seconds += INTERVAL
        return self.read_error()


@pytest.mark.parametrize("delay", [0.001, 30])
def test_a_right_clock_stays_exactly_as_it_is(delay):
    node = Node(0)
    assert {node.ask(delay=delay) for _ in range(20)} == {0}


@pytest.mark.parametrize("error", [-3600, -120, -3, 3, 120])
def test_the_first_reading_corrects_a_wrong_clock(error):
    node = Node(error)
    assert node.read_error() == error
    assert abs(node.ask()) < 1.1
    assert abs([node.ask() for _ in range(20)][-1]) < 0.2


@pytest.mark.parametrize("error", [-120, 120])
def test_one_wrong_api_server_of_several_changes_nothing(error):
    node = Node(0)
    assert node.ask([error, 0, error]) == 0
    assert {node.ask([error]) for _ in range(60)} == {0}


@pytest.mark.parametrize(("before", "after"), [(0, 120), (0, -120), (120, 0), (-120, 0)])
def test_a_jump_of_the_local_clock_changes_nothing(before, after):
    node = Node(before)
    node.ask()
    node.error = after
    assert max(abs(error) for error in (node.read_error(), node.ask(), node.ask())) < 1.1


@pytest.mark.parametrize("error", [-120, 120])
def test_it_leaves_the_time_of_a_wrong_api_server_without_a_jump(error):
    node = Node(0)
    errors = [node.ask([error]), *(node.ask() for _ in range(25))]
    assert abs(errors[0] - error) < 1.1
    assert max(abs(later - earlier) for earlier, later in itertools.pairwise(errors)) < INTERVAL / 4
    assert errors[-1] == 0


@pytest.mark.parametrize("error", [0, -120, 120])
def test_it_follows_at_once_after_the_machine_was_suspended(error):
    node = Node(error)
    node.ask()
    node.seconds += 8 * 3600
    node.suspended = 8 * 3600
    assert abs(node.ask()) < 1.1
