"""Parses the page of a gateway in one piece, with the class that the daemon streams it into."""

import math

from daemon.detection.clients.gateway_counters import GatewayPage


def read_services(text, count_lost=None):
    page = GatewayPage()
    for _ in page.add("\n" + text):
        pass
    return dict(page.read(count_lost))


def count_slower(counters, limit):
    """How many requests took longer than this limit of the histogram, and how many it has."""
    by_limit = dict(counters.buckets)
    return round(by_limit[math.inf] - by_limit[limit]), round(by_limit[math.inf])
