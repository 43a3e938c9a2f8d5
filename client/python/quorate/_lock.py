# SPDX-License-Identifier: Apache-2.0
"""Lease locks. client/quorate_lock.h describes the stored format, which all clients share."""
from __future__ import annotations

import asyncio
import contextlib
import math
import random
import re
import secrets
import time
from collections.abc import Callable, Coroutine
from typing import TYPE_CHECKING, Any

from quorate._errors import OF_NODE, WRONG, Error
from quorate._update import Update, expiry_of, now_ms
from quorate._words import Bytes, Duration, Entry, seconds

if TYPE_CHECKING:
    from quorate._async import AsyncClient

SECONDS_MAX = 1 << 30
OUTAGE = 20.0  # how long failures are retried when the caller has set no limit
CLAIM_MIN = 1 << 43  # claims are expiry times from the year 2248 on


def lease_of(entry: Entry) -> tuple[int, int]:
    """A lock's value is "FENCE UNTIL_MS". The key is never deleted, so the fence keeps growing."""
    value = entry.value
    found = re.fullmatch(rb"([0-9]{1,19}) ([0-9]{1,19})", b"0 0" if value is None else value)
    if not found:
        raise Error("INVALID", "lock: the key holds a value that is not a lock")
    return int(found[1]), int(found[2])


async def pause() -> None:
    await asyncio.sleep(random.uniform(0.05, 0.15))


class AsyncLease:
    """A held lock of an `AsyncClient`. See `Lease`."""

    def __init__(self, client: AsyncClient, key: Bytes, ttl: Duration,
                 timeout: Duration | None) -> None:
        self.fence = 0
        self._client = client
        self._ttl = max(0.001, seconds("the lock's ttl", ttl, SECONDS_MAX))
        self._update = Update(client, key, ttl=0, only_if="unchanged", timeout=timeout)
        self._until_ms = 0
        self._is_given_up = False  # by `release` or a cancellation; a write may be in flight
        self._is_released = False
        self._keeper: asyncio.Task[None] | None = None

    def __repr__(self) -> str:
        return f"<Lease {self._update.key!r} fence={self.fence} held={self.held}>"

    @property
    def held(self) -> bool:
        return self._left() > 0

    def _left(self) -> float:
        return 0.0 if self._is_given_up else (self._until_ms - now_ms()) / 1000

    def _is_transient(self, error: Error) -> bool:
        return error.code not in WRONG - OF_NODE and not self._client._clusters.is_closed

    async def _store(self, entry: Entry, ttl: float, claim: int = 0) -> bool:
        """Returns False if another write came first."""
        until_ms = now_ms() + round(ttl * 1000) if ttl else 0
        try:
            await self._update.write(entry, b"%d %d" % (self.fence, until_ms), claim)
        except Error as error:
            if error.entry is None:
                raise
            return False
        self._until_ms = until_ms
        return True

    async def _shield(self, work: Coroutine[Any, Any, None]) -> None:
        """If the caller is cancelled, the work ends in the background and leaves the lock free."""
        async def clean_up() -> None:
            with contextlib.suppress(Error):
                await task
                if self._until_ms:
                    await self._hold(0, min(self._ttl, OUTAGE))

        task, cleanups = asyncio.create_task(work), self._client._clusters.cleanups
        try:
            await asyncio.shield(task)
        except asyncio.CancelledError:
            self._is_given_up = True
            if not task.cancelling():  # Otherwise, the loop is ending.
                cleanups.add(cleanup := asyncio.create_task(clean_up()))
                cleanup.add_done_callback(cleanups.discard)
            raise

    async def _acquire(self, wait: Duration | None) -> None:
        """Two clients can write identical values, so a random expiry time, the claim, identifies
        the writes of this call after an unknown outcome."""
        claim = CLAIM_MIN + secrets.randbelow(CLAIM_MIN)
        answered = time.monotonic()
        end = math.inf if wait is None else answered + seconds("wait", wait, SECONDS_MAX)
        resolve_by = 0.0  # set while a write of this call may hold the lock
        while resolve_by or not self._is_given_up:
            try:
                entry = await self._update.read()
                fence, until_ms = lease_of(entry)
                is_ours = expiry_of(entry) == claim
                if is_ours or until_ms <= now_ms() and not self._is_given_up:
                    self.fence = fence if is_ours else fence + 1
                    if await self._store(entry, self._ttl, claim):
                        return
                    continue
            except Error as error:
                if error.unknown and not resolve_by:
                    resolve_by = time.monotonic() + min(self._ttl, OUTAGE)
                limit = max(answered + OUTAGE if wait is None else end, resolve_by)
                if not self._is_transient(error) or time.monotonic() >= limit:
                    error.unknown = bool(resolve_by)
                    raise
            else:
                answered, resolve_by = time.monotonic(), 0.0
                if answered >= end:
                    raise Error("PRECONDITION", "lock: another client holds the lock")
            await pause()

    async def _hold(self, ttl: float, patience: float) -> None:
        """Renews the lease, or releases it if `ttl` is 0. Both can be repeated safely."""
        end = time.monotonic() + patience
        unknown = False
        while True:
            try:
                entry = await self._update.read()
                fence, until_ms = lease_of(entry)
                if fence != self.fence or not until_ms or ttl and self._is_given_up:
                    break
                if await self._store(entry, ttl):
                    return
            except Error as error:
                unknown = error.unknown = unknown or error.unknown
                if not self._is_transient(error) or time.monotonic() >= end:
                    raise
                await pause()
        self._until_ms = 0
        # The next holder may already have followed a release whose answer was lost.
        if ttl or fence != self.fence and not unknown:
            why = "was released" if fence == self.fence else "ended: another client took the lock"
            raise Error("PRECONDITION", f"lock: lease {self.fence} {why}")

    async def _keep(self, renew: bool, on_lost: Callable[[], object] | None) -> None:
        try:
            while self.held:
                await asyncio.sleep(min(self._ttl / 3, self._left()))
                if renew and self.held:
                    with contextlib.suppress(Error, TimeoutError):
                        async with asyncio.timeout(self._left()):
                            await self._hold(self._ttl, math.inf)
        finally:
            if self._keeper:  # `release` has not been called
                self._until_ms = 0
                if on_lost:
                    asyncio.get_running_loop().call_soon(on_lost)

    async def renew(self) -> None:
        await self._hold(self._ttl, min(self._left(), OUTAGE))

    async def release(self) -> None:
        keeper, self._keeper = self._keeper, None
        if keeper:
            keeper.cancel()
        if not self._is_released:
            patience, self._is_given_up = min(self._left(), OUTAGE), True
            await self._shield(self._hold(0, patience))
            self._is_released = True

    async def __aenter__(self) -> AsyncLease:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.release()
