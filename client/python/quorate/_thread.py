# SPDX-License-Identifier: Apache-2.0
"""The event loop of a blocking client, which runs in another thread.

gevent replaces threads with greenlets, but the loop needs a real thread: otherwise asyncio and
Django would regard the whole application as asynchronous code."""
from __future__ import annotations

import asyncio
import contextlib
import importlib
import os
import socket
import sys
import threading
import weakref
from collections import deque
from collections.abc import Callable, Coroutine
from typing import Any, TypeVar

from quorate._errors import Error

T = TypeVar("T")
Close = Callable[[], Coroutine[Any, Any, None]]


def _gevent() -> Any:
    """The gevent package if it has patched this process, or else None."""
    monkey = sys.modules.get("gevent.monkey")
    if monkey and any(map(monkey.is_module_patched, ("threading", "socket"))):
        return __import__("gevent.event")
    return None


def unpatched(module: str, name: str) -> Any:
    if gevent := _gevent():
        return gevent.monkey.get_original(module, name)
    return getattr(importlib.import_module(module), name)


def for_caller(callback: Callable[[], object]) -> Callable[..., object]:
    """Wraps a callback for the loop's thread. Under gevent, it runs in the calling thread."""
    if gevent := _gevent():
        hub = gevent.get_hub()
        return lambda *_: hub.loop.run_callback_threadsafe(gevent.spawn, callback)
    return lambda *_: callback()


def _signal() -> tuple[Callable[..., bool], Callable[..., object]]:
    """A function for the caller to wait in, and one with which the loop's thread wakes it once."""
    if gevent := _gevent():
        event = gevent.event.Event()
        return event.wait, for_caller(event.set)
    lock = threading.Lock()  # much cheaper than an Event
    lock.acquire()
    return lock.acquire, lambda _: lock.release()


class Inbox(deque[Callable[[], object]]):
    """Work for a loop. `call_soon_threadsafe` would discard an OSError that a signal handler raises
    while it wakes the loop. A callback stays here until it has run."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self.loop, self.pipe = loop, os.pipe() if os.name == "posix" else ()
        for end in self.pipe:  # Another thread may post until it drops its last reference.
            weakref.finalize(self, os.close, end).atexit = False
        if self.pipe:
            loop.add_reader(self.pipe[0], self._run)

    def post(self, callback: Callable[[], object]) -> None:
        self.append(callback)
        if self.pipe:
            os.write(self.pipe[1], b"x")
        else:
            with contextlib.suppress(RuntimeError):  # the loop has ended
                self.loop.call_soon_threadsafe(self._run)

    def _run(self) -> None:
        if self.pipe:
            os.read(self.pipe[0], 4096)
        while self:
            try:
                self[0]()
            finally:
                self.popleft()


class Thread:
    """A loop in a thread of its own, from the first call until the client or the program ends. A
    forked process has none of its parent's threads, and starts its own."""

    def __init__(self, close: Close) -> None:
        self._close = close
        self._locks: dict[int, Any] = {}  # by process, because a fork can copy a held lock
        self._process = 0
        self._inbox: Inbox | None = None
        self._end: Callable[[], object] = int
        self._is_closed = False

    def post(self, callback: Callable[[], object]) -> None:
        if (inbox := self._inbox) is not None and self._process == os.getpid():
            inbox.post(callback)

    def wait_for(self, start: Callable[[Callable[[Any], object]], object]) -> None:
        """Runs `start` in the loop, and returns once its argument is called or the loop ends."""
        if self._process != os.getpid() and not self._is_closed:
            self._begin()
        if (inbox := self._inbox) is not None and not self._is_closed:
            wait, wake = _signal()
            inbox.post(lambda: start(wake))
            while not wait(timeout=1) and not inbox.loop.is_closed():
                pass

    def wait(self, call: Coroutine[Any, Any, T]) -> T:
        def start(wake: Callable[[Any], object]) -> None:
            tasks.append(asyncio.create_task(call))
            tasks[0].add_done_callback(wake)

        tasks: list[asyncio.Task[T]] = []
        try:
            self.wait_for(start)
        except BaseException:  # such as KeyboardInterrupt or gevent.Timeout
            self.post(lambda: tasks[0].cancel() if tasks else call.close())
            if self._inbox is None:
                call.close()
            raise
        if not tasks:
            call.close()
        if not tasks or not tasks[0].done() or tasks[0].cancelled():
            raise Error("CLOSED", "the client was closed", unknown=bool(tasks))
        return tasks.pop().result()  # An exception must not refer to itself through this frame.

    def loop_if_idle(self) -> asyncio.AbstractEventLoop | None:
        """This process's loop, if it has seen all earlier calls and the caller may block in `poll`,
        which it may not under gevent or eventlet."""
        inbox = self._inbox
        if inbox is None or inbox or self._process != os.getpid() or self._is_closed:
            return None
        is_native = inbox.pipe and socket.socket.__module__ == "socket"
        return inbox.loop if is_native and not _gevent() else None

    def close(self) -> None:
        self._is_closed = True
        self._end()
        self._inbox = None

    def _begin(self) -> None:
        with self._locks.setdefault(os.getpid(), unpatched("_thread", "allocate_lock")()):
            if self._process == os.getpid():
                return
            reports = unpatched("queue", "SimpleQueue")()
            if _gevent():
                unpatched("_thread", "start_new_thread")(_serve, (reports, self._close))
            else:
                threading.Thread(target=_serve, args=(reports, self._close), name="quorate",
                                 daemon=True).start()
            if isinstance(started := reports.get(), Exception):
                raise Error("CONNECT", f"cannot start the event loop: {started}") from started
            self._inbox, self._process = started[0], os.getpid()
            end = weakref.finalize(self, _end, self._process, reports, *started)
            end.atexit = False  # at exit, other threads may still be calling
            self._end = end


def _serve(reports: Any, close: Close) -> None:
    """Puts its start or its failure into the queue `reports`, and later its end."""
    async def main() -> None:
        stop = asyncio.Event()
        inbox = Inbox(asyncio.get_running_loop())
        reports.put((inbox, stop, unpatched("_thread", "get_ident")()))
        await stop.wait()
        await close()
        calls = asyncio.all_tasks() - {asyncio.current_task()}
        if calls:
            await asyncio.wait(calls, timeout=1)

    try:
        asyncio.run(main())
        if gevent := _gevent():
            gevent.get_hub().destroy()  # this thread's own, which holds file descriptors
        reports.put(None)
    except Exception as failure:
        reports.put(failure)


def _end(process: int, reports: Any, inbox: Inbox, stop: asyncio.Event, thread: int) -> None:
    if process == os.getpid():
        inbox.post(stop.set)
        with contextlib.suppress(unpatched("queue", "Empty")):
            reports.get(block=thread != unpatched("_thread", "get_ident")(), timeout=2)
