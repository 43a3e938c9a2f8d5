# SPDX-License-Identifier: Apache-2.0
"""Opens a TCP connection, even if a name server or some addresses of the name are down."""
from __future__ import annotations

import asyncio
import contextlib
import socket
from collections.abc import Coroutine, Iterator
from typing import Any

from quorate._thread import unpatched

LOOKUP_PATIENCE = 1.0  # after this, the result of the previous lookup is used
ADDRESS_DELAY = 0.25  # before the next address is tried as well (RFC 8305)
Addresses = list[Any]  # from getaddrinfo


async def stagger(calls: Iterator[Coroutine[Any, Any, bool]], delay: float) -> None:
    """Starts each call when an earlier one has ended, or after `delay`, until one returns True."""
    pending: set[asyncio.Task[bool]] = set()
    try:
        while (call := next(calls, None)) or pending:
            if call:
                pending.add(asyncio.create_task(call))
            done, pending = await asyncio.wait(pending, timeout=delay if call else None,
                                               return_when=asyncio.FIRST_COMPLETED)
            if any(task.result() for task in done):
                break
    finally:
        for task in pending:
            task.cancel()


async def resolve(host: str, port: int, known: dict[tuple[str, int], Addresses]) -> Addresses:
    """Uses its own thread, because the loop's executor would delay the end of the program."""
    loop, getaddrinfo = asyncio.get_running_loop(), unpatched("socket", "getaddrinfo")
    ended: asyncio.Future[Exception | None] = loop.create_future()
    query = host, port, socket.AF_UNSPEC, socket.SOCK_STREAM  # eventlet uses other keywords

    def look_up() -> None:
        failure = None
        try:
            known[host, port] = getaddrinfo(*query)
        except (OSError, ValueError) as error:
            failure = error if isinstance(error, OSError) else OSError(str(error))
        with contextlib.suppress(RuntimeError):  # the loop has ended
            loop.call_soon_threadsafe(ended.set_result, failure)

    with contextlib.suppress(OSError, ValueError):
        return list(getaddrinfo(*query, 0, socket.AI_NUMERICHOST))
    unpatched("_thread", "start_new_thread")(look_up, ())
    await asyncio.wait([ended], timeout=LOOKUP_PATIENCE if (host, port) in known else None)
    if ended.done() and (failure := ended.result()):
        raise failure
    return known[host, port]


async def connect(addresses: Addresses, timeout: float) -> socket.socket:
    """Returns the first connection. Every address has at least `timeout`."""
    connected: list[socket.socket] = []
    failures: list[OSError] = []

    async def attempt(address: Any) -> bool:
        opened: list[socket.socket] = []
        try:
            opened.append(sock := socket.socket(*address[:3]))
            sock.setblocking(False)
            await asyncio.get_running_loop().sock_connect(sock, address[4])
            connected.append(opened.pop())
        except OSError as failure:
            failures.append(failure)
        finally:
            for unused in opened:
                unused.close()
        return bool(connected)

    try:
        async with asyncio.timeout(timeout + ADDRESS_DELAY * (len(addresses) - 1)):
            await stagger(map(attempt, addresses), ADDRESS_DELAY)
        if not connected:
            raise failures[-1]
        return connected.pop(0)
    finally:
        for unused in connected:
            unused.close()
