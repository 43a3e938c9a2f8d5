# SPDX-License-Identifier: Apache-2.0
"""Keeps the calls of a key in order while one of them looks for the key's owners: see
"Order of calls" in client/README.md."""
from __future__ import annotations

import asyncio
import bisect
import contextlib
from collections.abc import Awaitable

from quorate._link import Link, Node
from quorate._request import Ask

Key = tuple[bytes, bytes]


class Line:
    """The unsent calls of one key."""

    def __init__(self) -> None:
        self.numbers: list[int] = []  # oldest first
        self.node: Node | None = None  # that a check or survey has chosen for them all
        self.checks: set[Ask] = set()  # those that await a report from a node
        self.moved = asyncio.Event()
        self.anchors: dict[int, Link] = {}  # sent writes: until they end, use no other node
        self.hurried = -1  # the calls up to this number must be sent without delay
        self.surveys: dict[int, asyncio.Timeout] = {}

    async def survey(self, number: int, step: Awaitable[Node | None]) -> Node | None:
        """Awaits the survey of a call, until that is hurried."""
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(0 if number <= self.hurried else None) as timeout:
                self.surveys[number] = timeout
                try:
                    return await step
                finally:
                    del self.surveys[number]
        return None

    def hurry(self, number: int) -> None:
        self.hurried = max(self.hurried, number)
        for other, timeout in self.surveys.items():
            if other < number and not timeout.expired():
                timeout.reschedule(0)
        self.wake()

    def wake(self) -> None:
        self.moved.set()
        self.moved = asyncio.Event()

    def anchor_node(self, number: int) -> Node | None:
        """The only node to which the call may be sent now, or None if it may use any."""
        return next((link.node for other, link in self.anchors.items()
                     if other < number and link.node.link is link), None)

    def blocks(self, number: int, node: Node) -> bool:
        return self.numbers[0] != number or (
            number > self.hurried and self.anchor_node(number) not in (None, self.node or node))

    async def wait(self, number: int, node: Node, until: float) -> bool:
        """Returns whether it is the call's turn. `node` is its own choice."""
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout_at(until):
                while self.blocks(number, node):
                    await self.moved.wait()
        return not self.blocks(number, node)


class Lines(dict[Key, Line]):
    """Empty on a healthy cluster."""

    def join(self, key: Key, number: int) -> Line:
        line = self.setdefault(key, Line())
        if number not in line.numbers:
            bisect.insort(line.numbers, number)
        line.anchors.pop(number, None)
        return line

    def leave(self, key: Key, number: int, anchor: Link | None = None) -> None:
        """The call is being sent, or its attempt has ended."""
        if not (line := self.get(key)):
            return
        if number in line.numbers:
            line.numbers.remove(number)
            line.wake()
        if anchor:
            line.anchors[number] = anchor
        elif line.anchors.pop(number, None) and line.numbers and not line.anchor_node(
                line.numbers[0]):
            line.wake()
        if not line.numbers:
            line.node = None
            if not line.anchors:
                del self[key]
