"""Limits how many tasks work for one key, such as a namespace. Nothing is kept for a key that no task uses."""

import asyncio
from collections.abc import Hashable
from weakref import WeakValueDictionary


class Turns:
    def __init__(self, at_once: int = 1) -> None:
        self._at_once = at_once
        self._semaphores: WeakValueDictionary[Hashable, asyncio.Semaphore] = WeakValueDictionary()

    def __getitem__(self, key: Hashable) -> asyncio.Semaphore:
        """The semaphore of this key. Use it in ``async with``, which keeps it alive."""
        return self._semaphores.setdefault(key, asyncio.Semaphore(self._at_once))
