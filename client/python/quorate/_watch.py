# SPDX-License-Identifier: Apache-2.0
"""The change feed."""
from __future__ import annotations

import asyncio
import contextlib
import struct
from typing import Any, NamedTuple

from quorate._cluster import Cluster
from quorate._errors import Error
from quorate._words import Bytes, Duration, Entry, Merge, bytes_of, seconds

WAIT = 5.0  # for an event, in one request
RETRY = 0.25
PATCH_STEP = struct.Struct("<III")
TRANSIENT = {"UNAVAILABLE", "TIMEOUT", "OVERLOADED", "NO_CLUSTER", "NOT_SERVING", "SHUTDOWN",
             "CONNECT", "CLOSED", "DAMAGED", "PRECONDITION"}


class Event(NamedTuple):
    """One event of `Client.watch`. Its `kind` says which other fields are set:

    put     `key` now has the values in `entry`. `hash` is constant for a key.
    delete  `key` now has no value
    reset   the keys whose `hash` is in `hashes` are about to be sent again, for `reason`
    sweep   remove the keys in `hashes` that have had no put since their reset
    mark    every write that a strict quorum read would have seen at `time_ms` has been delivered
    cursor  `cursor` continues the feed after the events so far

    In a typed bucket, `type` is "string", "hash", "set" or "zset", and `field` names the field or
    member.
    There and in a last-write-wins bucket, `later` has the versions that concurrent writes leave
    when the value expires. Each is the key's value from the expiry of the one before it.
    """

    kind: str
    key: bytes = b""
    entry: Entry | None = None
    hash: int = 0
    type: str | None = None
    field: bytes = b""
    hashes: range = range(0)
    reason: str | None = None
    time_ms: int = 0
    cursor: bytes = b""
    later: tuple[dict[str, Any], ...] = ()


def event_of(event: dict[str, Any], merge: Merge | None) -> Event:
    kind = event["event"]
    if kind == "mark":
        return Event(kind, time_ms=event["time_ms"])
    if kind in ("reset", "sweep"):
        return Event(kind, hashes=range(event["first"], event["last"] + 1),
                     reason=event.get("reason"))
    one_replica = {"replies": 1, "r": 1, "unanimous": True}
    return Event(kind, event["key"], Entry(event | one_replica, merge) if kind == "put" else None,
                 event["hash"], event.get("type"), event.get("field", b""),
                 later=tuple(event.get("later", ())))


def feed_options(prefix: Bytes, cursor: bytes | None, snapshot: bool, resync: bool,
                 part: tuple[int, int], marks: Duration | None) -> dict[str, Any]:
    if not (isinstance(part, tuple) and len(part) == 2 and all(type(n) is int for n in part)
            and 0 <= part[0] < part[1]):
        raise Error("INVALID", f"part is {part!r}: expected (i, n) with i from 0 to n - 1")
    return {"prefix": bytes_of("prefix", prefix, 2048),
            "cursor": b"" if cursor is None else bytes_of("cursor", cursor, least=1),
            "from": "snapshot" if snapshot else "now", "resync": bool(resync),
            "part": part[0], "parts": part[1],
            "mark_ms": 0 if marks is None else max(round(seconds("marks", marks, 86400) * 1000), 1)}


def patched(base: bytes, patch: bytes) -> bytes:
    parts = []
    at = 0
    while at < len(patch):
        offset, kept, added = PATCH_STEP.unpack_from(patch, at)
        at += PATCH_STEP.size + added
        parts += [base[offset:offset + kept], patch[at - added:at]]
    return b"".join(parts)


class Feed:
    """A feed has its own connections, because a request that waits for events would make a shared
    connection look stalled."""

    def __init__(self, parent: Cluster, bucket: bytes, options: dict[str, Any],
                 merge: Merge | None) -> None:
        self._loop = asyncio.get_running_loop()
        self._parent = parent
        self._cluster = parent.branch()
        self._bucket = bucket
        self._options: dict[str, Any] = options | {"wait_ms": 0}
        self._handle = b""
        self._merge = merge
        parent.feeds.add(self._cluster)

    def close(self) -> None:
        """May be called from any thread."""
        with contextlib.suppress(RuntimeError):  # the loop has ended
            self._loop.call_soon_threadsafe(self._parent.feeds.discard, self._cluster)
            self._loop.call_soon_threadsafe(self._cluster.close)

    async def _ask(self, timeout: float) -> Any:
        """A handle stands for the cursor at the node that served the last page, which answers with
        a patch."""
        handle, self._handle = self._handle, b""
        if handle:
            try:
                reply = await self._cluster.request(
                    "changes", [self._bucket, self._options | {"cursor": handle}], timeout)
                return reply | {"cursor": patched(self._options["cursor"], reply["cursor"])}
            except Error as error:
                if error.code != "NOT_FOUND":
                    raise
        return await self._cluster.request("changes", [self._bucket, self._options], timeout)

    async def page(self) -> list[Event]:
        """The next events, ending with a cursor. Transient errors are retried, except for the
        first page."""
        timeout = min(self._cluster.timeout + WAIT, 60)
        while True:
            try:
                reply = await self._ask(timeout)
                break
            except Error as error:
                if (error.code not in TRANSIENT or not self._options["wait_ms"]
                        or self._cluster.is_closed):
                    raise
            await asyncio.sleep(RETRY)
        self._handle = reply.get("handle", b"")
        self._options |= {"cursor": reply["cursor"], "wait_ms": round(WAIT * 1000)}
        return [*(event_of(event, self._merge) for event in reply["events"]),
                Event("cursor", cursor=reply["cursor"])]
