"""The clocks of the machines differ from that of the API server (invariant 23)."""

import datetime
import random

_ERRORS = (-170, -40, 0, 40, 170)
"""Seconds."""


class WrongClock:
    """Implements ``system.Clock``. The seed of the run and the name of the machine determine its error."""

    def __init__(self, loop, machine):
        self._loop = loop
        self._error = datetime.timedelta(seconds=random.Random(f"{loop.seed} {machine}").choice(_ERRORS))

    def now(self):
        return self._loop.now() + self._error
