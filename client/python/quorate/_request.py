# SPDX-License-Identifier: Apache-2.0
"""The state of requests, and their encoding. Nothing here does I/O or reads a clock."""
from __future__ import annotations

import functools
import itertools
import struct
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Any

from quorate._link import REQUEST, Link, Node, Outcome
from quorate._msgpack import expanded, pack

if TYPE_CHECKING:
    import asyncio

    from quorate._cluster import Cluster

KEYED = {"get", "put", "delete", "expire", "add", "group"}
TIMED = KEYED | {"bucket_set", "bucket_show"}
WRITES = {"put", "delete", "expire", "add", "bucket_set"}
FIRST_OPTIONS = ("w", "context", "blind", "if", "ttl_ms")  # as node/wire/quick_put.c reads them
REUSED_OPTIONS = {"r", "w", "pr", "pw", "strict", "latest", "blind", "if", "ttl_ms"}
SURVEYS_MAX = 3
MANY = 128  # requests at once for one call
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
        return self.tails.get(ask.owners) or self.tails.setdefault(
            ask.owners, self.tail(self.timeout, ask.owners))


@functools.lru_cache(256)
def reused_form(method: str, bucket: bytes, timeout: float, *options: tuple[str, Any]) -> Form:
    return Form(method, bucket, dict(options), timeout)


def form_of(method: str, bucket: bytes, options: dict[str, Any], timeout: float) -> Form:
    if REUSED_OPTIONS.issuperset(options):
        return reused_form(method, bucket, timeout, *options.items())
    return Form(method, bucket, options, timeout)


class Job:
    """What a driver starts and waits for."""

    __slots__ = ("cluster", "notify", "is_done", "result", "failure")
    cluster: Cluster
    notify: Callable[[Any], object]  # is called once with the job, unless that is cancelled
    is_done: bool
    result: Any
    failure: BaseException | None

    def start(self, at_once: bool) -> None:
        raise NotImplementedError

    def cancel(self) -> None:
        raise NotImplementedError

    def outcome(self) -> Any:
        failure, self.failure = self.failure, None
        try:
            if failure:
                raise failure
            return self.result
        finally:
            del failure  # An exception must not refer to itself through this frame.


class Ask(Job):
    """One request, through all of its attempts. `Cluster` moves it from state to state."""

    __slots__ = ("form", "key", "value", "queued_at", "started_at", "number", "only", "member",
                 "source", "tried", "searched", "previous", "hedges", "has_surveyed",
                 "surveys_left", "task", "link", "id", "sent_at", "look_at", "position", "owners",
                 "seeks", "has_overtaken", "until", "future")
    started_at: float  # when it left the queue
    # The present attempt.
    link: Link
    sent_at: float
    look_at: float  # when it counts as late
    position: int  # later attempts have higher positions
    seeks: bool  # it may still move to a node that reaches more owners

    def __init__(self, form: Form, key: bytes = b"", value: bytes | None = None) -> None:
        self.form = form
        self.key, self.value = key, value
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
        self.is_done, self.result, self.failure = False, None, None  # of the last attempt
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

    def start(self, at_once: bool) -> None:
        self.cluster.submit([self])

    def cancel(self) -> None:
        self.cluster.cancel(self)

    # What a link calls.

    def done(self) -> bool:
        return False

    def look(self, now: float) -> None:
        self.cluster.look(self, now)

    def answer(self, error: str | None, result: Any, sent: bool | None) -> None:
        """The present attempt has ended."""
        cluster = self.cluster
        if sent is None and self.link.heard != cluster.answered_at:  # once for all that arrive
            cluster.note_reply(self, self.link.heard)
        if self.future or type(result) is not tuple and not (
                self.form.is_keyed and is_usual(error, result)):
            cluster.examine(self, error, expanded(result), sent)
        else:
            self.result = result
            cluster.end(self, None)


class Batch(Job):
    """A request for each item, up to MANY at once. An error of a class that is `caught` becomes the
    item's result. Any other exception ends the batch."""

    def __init__(self, items: list[Any], ask_of: Callable[[Any], Ask],
                 caught: tuple[type[Exception], ...] = ()) -> None:
        self.rest, self.ask_of, self.caught = enumerate(items), ask_of, caught
        self.result, self.failure = [None] * len(items), None
        self.pending: dict[Ask, int] = {}  # with their positions
        self.is_due = self.is_done = self.has_sent_all = False

    def start(self, at_once: bool = False) -> None:
        """Also runs again after each turn of the loop in which requests have ended."""
        asks, pending, ask_of, take, self.is_due = [], self.pending, self.ask_of, self._take, False
        limit = MANY + len(self.result) * self.cluster.is_closed  # Then all fail at once.
        while len(pending) < limit and not (self.failure or self.has_sent_all or self.is_done):
            index = len(self.result) - 1
            for index, item in itertools.islice(self.rest, limit - len(pending)):
                try:
                    ask = ask_of(item)
                    ask.notify, pending[ask] = take, index
                    asks.append(ask)
                except Exception as failure:
                    self._fail(index, failure)
            self.has_sent_all = index == len(self.result) - 1
        if asks:
            self.cluster.submit(asks, at_once and not self.failure)
        if (self.failure or not pending and not self.is_due) and not self.is_done:
            self.cancel()
            self.notify(self)

    def _fail(self, index: int, failure: BaseException) -> None:
        self.result[index] = failure
        if not self.failure and not isinstance(failure, self.caught):
            self.failure = failure

    def _take(self, ask: Ask) -> None:
        if ask.failure:
            self._fail(self.pending.pop(ask), ask.failure)
        else:
            self.result[self.pending.pop(ask)] = ask.result
        if self.failure or not self.has_sent_all:
            if not self.is_due:
                self.is_due = True
                self.cluster.loop.call_soon(self.start)
        elif not self.pending:
            self.is_done = True
            self.notify(self)

    def cancel(self) -> None:
        self.is_done = True
        while self.pending:
            self.cluster.cancel(self.pending.popitem()[0])


def is_usual(error: str | None, reply: Any) -> bool:
    """The request has succeeded at the key's owners, with no sign of a newer topology."""
    return error is None and (type(reply) is tuple or type(reply) is dict and not (
        "fallbacks" in reply or "fallback_only" in reply or "epoch" in reply))
