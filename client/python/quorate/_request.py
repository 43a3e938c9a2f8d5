# SPDX-License-Identifier: Apache-2.0
"""The state of a request, and its encoding. Nothing here does I/O or reads a clock."""
from __future__ import annotations

import functools
import struct
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Any

from quorate._link import REQUEST, Link, Node, Outcome
from quorate._msgpack import pack

if TYPE_CHECKING:
    import asyncio

    from quorate._cluster import Cluster

KEYED = {"get", "put", "delete", "expire", "add", "group"}
TIMED = KEYED | {"bucket_set", "bucket_show"}
WRITES = {"put", "delete", "expire", "add", "bucket_set"}
FIRST_OPTIONS = ("w", "context", "blind", "if", "ttl_ms")  # as node/wire/quick_put.c reads them
REUSED_OPTIONS = {"r", "w", "pr", "pw", "strict", "latest", "blind", "if", "ttl_ms"}
SURVEYS_MAX = 3
SHORT, LONG = struct.Struct(">BH").pack, struct.Struct(">BI").pack


class Form:
    """What does not depend on the key or the value. Requests and threads can share one."""

    def __init__(self, method: str, bucket: bytes, options: dict[str, Any], timeout: float) -> None:
        self.method, self.bucket, self.timeout = method, bucket, timeout
        self.is_read, self.is_keyed = method not in WRITES, method in KEYED
        head = bytearray()
        pack(head, method)
        head.append(0x91 + bool(bucket) + self.is_keyed + (method == "put"))
        if bucket:
            pack(head, bucket)
        self.head = bytes(head) + b"\xc5" * self.is_keyed
        self.start = struct.Struct(f">3sI{len(self.head)}sH").pack  # up to the size of the key
        if len(options) > 1:
            options = {name: options[name] for name in FIRST_OPTIONS if name in options} | options
        self.options = bytearray()
        pack(self.options, options)
        self.tails: dict[str, bytes] = {}  # with the whole timeout, by the option `owners`

    def tail(self, left: float, owners: str = "", relay_to: str = "") -> bytes:
        """The options of an attempt. The node is told how much time is left."""
        out = self.options.copy()
        if relay_to:
            out[0] += 1
            pack(out, "node")
            pack(out, relay_to)
        if relay_to or self.method in TIMED:
            out[0] += 1
            out += b"\xaatimeout_ms\xce" + max(1, round(left * 1000)).to_bytes(4)
        if owners:
            out[0] += 1
            out += b"\xa6owners%c%b" % (0xA0 | len(owners), owners.encode())
        return bytes(out)

    def frames(self, asks: Sequence[Ask], now: float) -> list[bytes]:
        """The parts of the messages for attempts that begin together. Only the first may differ in
        its option `owners`."""
        first, last, start, head = asks[0], asks[-1], self.start, self.head
        if not self.is_keyed:
            tail = self.tail(first.deadline - now, "", first.member if first.is_relayed() else "")
            return [REQUEST, first.id.to_bytes(4), head, tail]
        parts: list[bytes] = []
        tail = self._tail_of(first, now)
        others = tail if first.owners == last.owners else self._tail_of(last, now)
        for ask in asks:
            key, value = ask.key, ask.value
            if value is None:
                parts += start(REQUEST, ask.id, head, len(key)), key, tail
            else:
                value = b"" if ask.owners == "check" else value
                size = len(value)  # A node's fast decoder expects a short size.
                parts += (start(REQUEST, ask.id, head, len(key)), key,
                          SHORT(0xC5, size) if size < 1 << 16 else LONG(0xC6, size), value, tail)
            tail = others
        return parts

    def _tail_of(self, ask: Ask, now: float) -> bytes:
        if now != ask.started_at:
            return self.tail(ask.deadline - now, ask.owners)
        if ask.owners not in self.tails:
            self.tails[ask.owners] = self.tail(self.timeout, ask.owners)
        return self.tails[ask.owners]


@functools.lru_cache(256)
def reused_form(method: str, bucket: bytes, timeout: float, *options: tuple[str, Any]) -> Form:
    return Form(method, bucket, dict(options), timeout)


def form_of(method: str, bucket: bytes, options: dict[str, Any], timeout: float) -> Form:
    if REUSED_OPTIONS.issuperset(options):
        return reused_form(method, bucket, timeout, *options.items())
    return Form(method, bucket, options, timeout)


class Ask:
    """One request, through all of its attempts. `Cluster` moves it from state to state."""

    __slots__ = ("form", "key", "value", "cluster", "notify", "index", "queued_at", "started_at",
                 "number", "only", "member", "source", "tried", "searched", "previous", "hedges",
                 "has_surveyed", "surveys_left", "task", "is_done", "result", "failure", "link",
                 "id", "sent_at", "look_at", "position", "owners", "seeks", "has_overtaken",
                 "until", "future")
    cluster: Cluster
    notify: Callable[[Ask], object]  # is called once, unless the request is cancelled
    index: int  # in its batch
    started_at: float  # when it left the queue
    # The present attempt.
    link: Link
    sent_at: float
    look_at: float  # when it counts as late
    position: int  # later attempts have higher positions; 0 in a survey or a search
    seeks: bool  # it may still move to a node that reaches more owners

    def __init__(self, form: Form, key: bytes = b"", value: bytes | None = None) -> None:
        self.form, self.key, self.value = form, key, value
        self.queued_at = 0.0  # if it found the queue full
        self.number = 0  # later requests have higher numbers
        self.only: Node | None = None
        self.member = ""  # the id of the node that must answer; any other node relays to it
        # A put prefers this node. A get sets it if the reply is not that of the last attempt.
        self.source: Node | None = None
        self.tried: tuple[Node, ...] = ()  # by the attempts that have ended
        self.searched: tuple[Node, ...] = ()  # the node that caused a search, and those it asked
        self.previous: tuple[Node, str | None] | None = None  # the last attempt, and its error
        self.hedges, self.has_surveyed, self.surveys_left = 0, False, SURVEYS_MAX
        self.task: asyncio.Task[None] | None = None  # while it waits for anything but a reply
        self.is_done = False
        self.result: Any = None
        self.failure: BaseException | None = None  # the last one
        # The present attempt.
        self.id = -1  # on its link
        # The protocol's option. Once it is sent, "first" and "next" mean that the node may yet
        # decline the request, and "check" that the node will not execute it.
        self.owners = ""
        self.has_overtaken = False  # a read that was sent behind a declined write
        self.until = 0.0  # if set, it times out at this time, and is not hedged
        self.future: asyncio.Future[Outcome] | None = None  # of a survey or a search

    @property
    def deadline(self) -> float:
        return self.started_at + self.form.timeout

    @property
    def half_time(self) -> float:
        return self.started_at + self.form.timeout / 2

    @property
    def place(self) -> tuple[bytes, bytes]:
        return self.form.bucket, self.key

    def is_relayed(self) -> bool:
        return self.member not in ("", self.link.node_id)

    # What a link calls.

    def done(self) -> bool:
        return False

    def look(self, now: float) -> None:
        self.cluster.look(self, now)

    def answer(self, error: str | None, result: Any, sent: bool | None) -> None:
        self.cluster.answer(self, error, result, sent)

    def outcome(self) -> Any:
        """The result of a request that has ended. Raises its failure."""
        failure, self.failure = self.failure, None  # An exception must not refer to itself.
        try:
            if failure:
                raise failure
            return self.result
        finally:
            del failure


def is_usual(error: str | None, reply: Any) -> bool:
    """The request has succeeded at the key's owners, with no sign of a newer topology."""
    return error is None and (type(reply) is tuple or type(reply) is dict and not (
        "fallbacks" in reply or "fallback_only" in reply or "epoch" in reply))
