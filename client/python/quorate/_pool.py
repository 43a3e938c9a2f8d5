# SPDX-License-Identifier: Apache-2.0
"""The extra connections to one node, which the threads of a blocking client use for reads."""
from __future__ import annotations

import _thread
import contextlib
import socket
import threading
import time
import weakref
from collections.abc import Callable

SOCKETS_MAX = 4
MISSES = 16  # reads that found no idle connection, before one is opened
IDLE_MAX = 10.0  # A firewall may forget a connection that is unused for long.
RETRY = 30.0  # after one could not be opened


class Pool:
    """Thread-safe. It ends with the `Link` that owns it."""

    def __init__(self) -> None:
        self.idle: list[tuple[float, socket.socket]] = []  # with their last use, oldest first
        # A signal handler's exception can keep a caller from returning its connection.
        self.all: weakref.WeakSet[socket.socket] = weakref.WeakSet()
        self.lock = threading.RLock()
        self.misses = 0
        self.open_at = 0.0  # no connection is opened before this time
        self.heard = 0.0  # when one last received something
        self.is_closed = False

    def take(self, dial: Callable[[], socket.socket]) -> socket.socket | None:
        """Never waits. `dial` runs in another thread, for later calls."""
        try:
            return self.idle.pop()[1]
        except IndexError:
            self.misses += 1
        with self.lock, contextlib.suppress(RuntimeError):  # no thread can be started
            now = time.monotonic()
            if self.misses >= MISSES and len(self.all) < SOCKETS_MAX and now >= self.open_at:
                self.misses, self.open_at = 0, now + RETRY
                # `Thread.start` turns an exception from a signal handler into a KeyError.
                _thread.start_new_thread(self._open, (dial,))
        return None

    def _open(self, dial: Callable[[], socket.socket]) -> None:
        with contextlib.suppress(OSError):
            sock = dial()
            with self.lock:
                self.all.add(sock)
                self.open_at = 0
            self.give(sock)

    def give(self, sock: socket.socket) -> None:
        self.idle.append((self.heard, sock))
        if self.is_closed:
            self.close()

    def drop(self, sock: socket.socket) -> None:
        with self.lock:
            self.all.discard(sock)
            sock.close()

    def expire(self) -> None:
        with contextlib.suppress(IndexError):
            while self.idle[0][0] < time.monotonic() - IDLE_MAX:
                self.drop(self.idle.pop(0)[1])

    def close(self, interrupts: bool = False) -> None:
        """A connection that is in use is closed when its read has ended."""
        self.is_closed = True
        with self.lock, contextlib.suppress(IndexError):
            for sock in self.all if interrupts else ():
                with contextlib.suppress(OSError):
                    socket.socket.shutdown(sock, socket.SHUT_RDWR)  # SSLSocket's is not thread-safe
            while True:
                self.drop(self.idle.pop()[1])
