# SPDX-License-Identifier: Apache-2.0
"""The extra connections to one node, which the threads of a blocking client borrow."""
from __future__ import annotations

import _thread
import contextlib
import time
import weakref
from collections.abc import Callable
from typing import Generic, Protocol, TypeVar

SOCKETS_MAX = 4
MISSES = 16  # calls that found no idle connection, before one is opened
IDLE_MAX = 10.0  # A firewall may forget a connection that is unused for long.
RETRY = 30.0  # after one could not be opened


class Connection(Protocol):
    heard: float

    def close(self) -> None: ...


T = TypeVar("T", bound=Connection)


class Pool(Generic[T]):
    """It ends with the `Link` that owns it, and takes no lock, which a signal could leave held."""

    def __init__(self) -> None:
        self.idle: list[T] = []  # the least recently used first
        # A signal handler's exception can keep a caller from returning its connection.
        self.all: weakref.WeakSet[T] = weakref.WeakSet()
        self.misses = 0
        self.open_at = 0.0  # no connection is opened before this time
        self.is_closed = False

    def take(self) -> T | None:
        try:
            return self.idle.pop() if self.idle else None
        except IndexError:  # Another thread was faster.
            return None

    def grow(self, dial: Callable[[], T]) -> None:
        """A call has found no idle connection. `dial` may run in another thread, for later calls.
        Only the loop's thread calls this."""
        now, self.misses = time.monotonic(), self.misses + 1
        if self.misses >= MISSES and len(self.all) < SOCKETS_MAX and now >= self.open_at:
            self.misses, self.open_at = 0, now + RETRY
            with contextlib.suppress(RuntimeError):  # no thread can be started
                _thread.start_new_thread(self._open, (dial,))

    def _open(self, dial: Callable[[], T]) -> None:
        with contextlib.suppress(OSError):
            connection = dial()
            self.all.add(connection)
            self.open_at = 0
            self.give(connection)

    def give(self, connection: T) -> None:
        self.idle.append(connection)
        if self.is_closed:
            self.close()

    def drop(self, connection: T) -> None:
        self.all.discard(connection)
        connection.close()

    def expire(self) -> None:
        with contextlib.suppress(IndexError):
            while self.idle[0].heard < time.monotonic() - IDLE_MAX:
                self.drop(self.idle.pop(0))

    def close(self) -> None:
        """A connection that is in use is closed when its request has ended."""
        self.is_closed = True
        with contextlib.suppress(IndexError):
            while True:
                self.drop(self.idle.pop())
