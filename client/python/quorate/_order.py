# SPDX-License-Identifier: Apache-2.0
"""Keeps the calls of a key in order while one of them looks for the key's owners."""
from __future__ import annotations

import asyncio
import bisect
import contextlib
from collections.abc import Awaitable
from typing import TypeVar

from quorate._link import Node

Key = tuple[bytes, bytes]
T = TypeVar("T")


class Line:
    """The unsent calls of one key."""

    def __init__(self) -> None:
        self.numbers: list[int] = []  # oldest first
        self.node: Node | None = None  # that a check or survey has chosen for them all
        self.moved = asyncio.Event()
        self.searches: set[asyncio.Timeout] = set()

    async def search(self, step: Awaitable[T], default: T) -> T:
        """Awaits a check or survey. Returns `default` if it is interrupted."""
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(None) as timeout:
                self.searches.add(timeout)
                try:
                    return await step
                finally:
                    self.searches.remove(timeout)
        return default

    def interrupt(self) -> None:
        for timeout in self.searches:
            if not timeout.expired():
                timeout.reschedule(0)

    async def wait(self, number: int, until: float) -> None:
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout_at(until):
                while self.numbers[0] != number:
                    await self.moved.wait()


class Lines(dict[Key, Line]):
    """Empty on a healthy cluster."""

    def join(self, key: Key, number: int) -> Line:
        line = self.setdefault(key, Line())
        if number not in line.numbers:
            bisect.insort(line.numbers, number)
        return line

    def leave(self, key: Key, number: int) -> None:
        line = self.get(key)
        if line and number in line.numbers:
            line.numbers.remove(number)
            line.moved.set()
            line.moved = asyncio.Event()
            if not line.numbers:
                del self[key]
