# SPDX-License-Identifier: Apache-2.0
"""The shortcut of `get_many`: first attempts without a task, a future or a timer for each key.

It sends the request that `Cluster` would send, on the same connection, and accepts only the usual
reply. Otherwise `Cluster.resume` takes over the attempt, so no value is fetched twice."""
from __future__ import annotations

import asyncio
import itertools
from collections import defaultdict
from collections.abc import Callable, Coroutine, Iterable
from typing import Any

from quorate._cluster import GRACE, Cluster, is_usual
from quorate._link import Attempt, Link, Outcome
from quorate._msgpack import get_request

MANY = 128  # requests at once for one call
SHORTCUTS_MAX = 256  # in flight for all calls; they bypass the cluster's queue
Reply = dict[str, Any]
Read = tuple[int, bytes]  # a key's position in the call, and the key


class Batch:
    def __init__(self, cluster: Cluster, bucket: bytes, options: dict[str, Any],
                 timeout: float) -> None:
        self.cluster, self.bucket, self.options, self.timeout = cluster, bucket, options, timeout
        self.waves: set[Wave] = set()
        self.tasks: dict[int, asyncio.Task[Reply]] = {}  # on the general path, by position
        self.ended: list[int] = []  # of those tasks
        self.replies: dict[int, Reply] = {}  # not yet returned
        self.has_more = True  # keys may be left to send
        self.changed = asyncio.Event()

    async def read(self, keys: Iterable[bytes], convert: Callable[[Reply], Any]) -> list[Any]:
        """Returns the converted replies in order. Stops at the first exception."""
        rest = enumerate(keys)
        results: dict[int, Any] = {}
        await asyncio.sleep(0)  # A `put_many` that was called earlier starts its writes first.
        try:
            while self.has_more or self.waves or self.tasks:
                room = MANY - len(self.tasks) - sum(len(wave.reads) for wave in self.waves)
                if reads := list(itertools.islice(rest, room)):
                    self._send(reads)
                self.has_more = len(reads) == room
                if self.waves or self.tasks:
                    await self.changed.wait()
                self.changed.clear()
                self.replies.update((at, self.tasks.pop(at).result()) for at in self.ended)
                results.update(zip(self.replies, map(convert, self.replies.values())))
                self.replies, self.ended = {}, []
            return [results[at] for at in range(len(results))]
        finally:
            for wave in list(self.waves):
                wave.split(is_wanted=False)
            for task in self.tasks.values():
                task.cancel()

    def _send(self, reads: list[Read]) -> None:
        cluster, bucket, now = self.cluster, self.bucket, asyncio.get_running_loop().time()
        cluster.refresh_if_due()
        has_room = cluster.shortcuts + len(reads) <= SHORTCUTS_MAX and not cluster.slots.locked()
        topology = has_room and not self.options.get("explain") and cluster.healthy_topology()
        is_quiet = not cluster.writes and not cluster.lines
        by_owners: dict[tuple[str, ...], list[Read]] = defaultdict(list)
        by_link: dict[Link, list[Read]] = defaultdict(list)
        for read in reads:
            if topology and (is_quiet or cluster.is_settled(bucket, read[1])):
                by_owners[topology.owners(bucket, read[1])].append(read)
            else:
                by_owners[()].append(read)
        for owners, some in by_owners.items():
            node = cluster.directory.choose(owners, [], now)
            if node and node.link and not node.link.is_in_doubt:
                by_link[node.link] += some
                continue
            for at, key in some:
                self.follow(at, cluster.request("get", [bucket, key, self.options], self.timeout))
        self.waves.update(Wave(self, link, some) for link, some in by_link.items())

    def follow(self, at: int, request: Coroutine[Any, Any, Reply]) -> asyncio.Task[Reply]:
        def end(task: asyncio.Task[Reply]) -> None:
            if not task.cancelled():
                task.exception()  # Only the first one is raised, and asyncio would log the others.
            self.ended.append(at)
            self.changed.set()

        self.tasks[at] = task = asyncio.create_task(request)
        task.add_done_callback(end)
        return task


class Wave:
    """The reads that a batch has sent together to one node. The link takes it for their waiter."""

    def __init__(self, batch: Batch, link: Link, reads: list[Read]) -> None:
        now = link.loop.time()
        head, tail = get_request(batch.bucket, batch.timeout, **batch.options)
        numbers = link.ask_all(head, [key for _, key in reads], tail, self)
        self.batch, self.link, self.sent_at, self.heard = batch, link, now, link.heard
        self.reads = dict(zip(numbers, reads))  # unanswered
        self.successes = 0
        self.timer = link.loop.call_at(now + batch.cluster.patience(batch.timeout), self.split)
        batch.cluster.shortcuts += len(reads)

    def done(self) -> bool:
        return False

    def answer(self, number: int, outcome: Outcome) -> None:
        if is_usual(outcome):
            self.batch.replies[self.reads.pop(number)[0]] = outcome[1]
            self.successes += 1
        else:
            self._hand_over(number, is_wanted=True).set_result(outcome)
        if not self.reads:
            self.split()

    def split(self, is_wanted: bool = True) -> None:
        """Ends the wave. Each unanswered read gets its own waiter."""
        for number in list(self.reads):
            self.link.waiting[number] = self._hand_over(number, is_wanted)
        self.timer.cancel()
        self.batch.waves.remove(self)
        if self.batch.has_more or not self.batch.waves:
            self.batch.changed.set()
        self.batch.cluster.shortcuts -= self.successes
        if self.successes:
            self.batch.cluster.note_reads(self.successes, self.sent_at, self.link.heard)

    def _hand_over(self, number: int, is_wanted: bool) -> Attempt:
        def end(_: object = None) -> None:
            batch.cluster.shortcuts -= 1
            if attempt.cancel():
                self.link.abandon(number, self.sent_at + batch.timeout + GRACE)

        batch, (at, key) = self.batch, self.reads.pop(number)
        attempt = Attempt.of(self.link, number, self.sent_at, self.heard)
        if is_wanted:
            params = [batch.bucket, key, batch.options]
            request = batch.cluster.resume(params, batch.timeout, attempt)
            batch.follow(at, request).add_done_callback(end)
        else:
            end()
        return attempt
