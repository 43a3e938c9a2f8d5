# SPDX-License-Identifier: Apache-2.0
"""Requests: whom to ask, when, and again."""
from __future__ import annotations

import asyncio
import contextlib
import random
import threading
from collections.abc import AsyncIterator
from typing import Any

from quorate._errors import LASTING, OF_NODE, Error, judge
from quorate._link import Link, Member, Node, Outcome, Way
from quorate._msgpack import pack
from quorate._words import seconds

GRACE = 0.1       # a node's TIMEOUT, which can tell more, comes before ours
PATIENCE = 0.05   # a node has at least so long before another is asked
ATTEMPTS_MAX = 6  # of those that are followed by a pause
IN_FLIGHT_MAX = 1024  # further requests wait in a queue
TIMED = {"get", "put", "delete", "expire", "add", "group"}
ELSEWHERE = "ELSEWHERE"  # no failure: another node is likely to answer sooner


class Ask:
    """One request, through all of its attempts."""

    def __init__(self, method: str, params: list[Any], nodes: list[Node], member: str = "") -> None:
        self.method = method
        self.params = params
        self.nodes = nodes
        self.member = member  # the id of the node that must answer; any other node relays to it
        self.half_time = self.deadline = 0.0  # set when the request leaves the queue
        self.is_read = method not in ("put", "delete", "expire", "add")
        self.tried: list[Node] = []
        self.failure: Error | None = None  # the last one
        # of the present attempt
        self.link: Link
        self.heard = 0.0  # when the node had last said something
        self.future: asyncio.Future[Outcome]
        self.timer: asyncio.TimerHandle

    def is_relayed(self) -> bool:
        return self.member not in ("", self.link.node_id)

    def body(self, now: float) -> bytes:
        """The node is told how much time is left."""
        params = self.params
        if self.is_relayed():
            params = [*params[:-1], params[-1] | {"node": self.member}]
        if self.method in TIMED or self.is_relayed():
            left = {"timeout_ms": max(1, round((self.deadline - now) * 1000))}
            params = [*params[:-1], params[-1] | left]
        out = bytearray()
        pack(out, self.method)
        pack(out, params)
        return out


class Clusters:
    """One `Cluster` for each event loop, because connections belong to the loop that made them."""

    def __init__(self, endpoints: str, timeout: float, way: Way) -> None:
        self.settings = endpoints, timeout, way
        Cluster(*self.settings)  # reports bad arguments now rather than at the first request
        self.by_loop: dict[asyncio.AbstractEventLoop, Cluster] = {}
        self.lock = threading.Lock()
        self.is_closed = False

    def current(self) -> Cluster:
        loop = asyncio.get_running_loop()
        if self.is_closed:
            raise Error("CLOSED", "the client was closed")
        if loop not in self.by_loop:
            with self.lock:
                live = {one: its for one, its in self.by_loop.items() if not one.is_closed()}
                self.by_loop = live | {loop: Cluster(*self.settings)}
        return self.by_loop[loop]

    def close(self) -> None:
        self.is_closed = True
        for loop, cluster in self.by_loop.items():
            if loop is asyncio.get_running_loop():
                cluster.close()
            else:
                with contextlib.suppress(RuntimeError):  # that loop has ended
                    loop.call_soon_threadsafe(cluster.close)


class Cluster:
    """The nodes, and whom to ask what, when and again: the rules of the C library."""

    def __init__(self, endpoints: str, timeout: float, way: Way) -> None:
        self.way = way
        self.nodes = [Node(address, way) for address in endpoints.replace(",", " ").split()]
        if not self.nodes:
            raise Error("INVALID", "no endpoint was given: use host:port,host:port")
        self.others: dict[str | Member, Node] = {}  # asked by their address
        self.feeds: set[Cluster] = set()  # they close with this one
        self.timeout = seconds("timeout", timeout, 60)
        self.slots = asyncio.Semaphore(IN_FLIGHT_MAX)
        self.answered_at = 0.0  # when a node last answered a request
        self.closer: AsyncIterator[None] | None = None
        self.is_closed = False
        self.budget = 10.0  # attempts that may still be repeated: a tenth of all requests
        self.mean = self.deviation = 0.0  # of the time that reads take; 0: not known

    def close(self) -> None:
        """Requests under way end with CLOSED."""
        self.is_closed = True
        for feed in self.feeds:
            feed.close()
        for node in [*self.nodes, *self.others.values()]:
            if node.opening:
                node.opening.cancel()
            if node.link:
                node.link.end("CLOSED", "the client was closed")

    async def _close_with_loop(self) -> AsyncIterator[None]:
        """asyncio has no hook for the end of a loop, but it finalizes open generators then."""
        try:
            yield
        finally:
            for node in [*self.nodes, *self.others.values()]:
                if node.link and not node.link.waiting:
                    node.link.end("CLOSED", "the event loop has ended")

    def _node(self, address: str, member: Member | None = None) -> Node:
        for node in self.nodes:
            if node.address == address:
                return node
        return self.others.setdefault(member or address, Node(address, self.way, member))

    async def request(self, method: str, params: list[Any], timeout: float | None = None,
                      address: str | None = None) -> Any:
        """The answer of any node, or of the one at `address`. The last of `params` are the options.
        Error."""
        nodes = [self._node(address)] if address else self.nodes
        return await self._queue(Ask(method, params, nodes), timeout)

    async def request_member(self, method: str, params: list[Any], timeout: float | None,
                             member: Member) -> Any:
        """The answer of one member, from its own address or relayed by an endpoint. An address
        that has failed is tried last."""
        own = self._node(member.address, member)
        first, second = (self.nodes, [own]) if own.failures else ([own], self.nodes)
        try:
            return await self._queue(Ask(method, params, first, member.id), timeout)
        except Error as error:
            if error.code not in ("CONNECT", "CLOSED", "TIMEOUT", "PROTOCOL") or first == second:
                raise
        return await self._queue(Ask(method, params, second, member.id), timeout)

    async def _queue(self, ask: Ask, timeout: float | None) -> Any:
        """A request's timeout starts when it leaves the queue. It may wait there for as long as
        the nodes keep answering other requests."""
        left = self.timeout if timeout is None else seconds("timeout", timeout, 60)
        clock = asyncio.get_running_loop().time
        if not self.closer:
            self.closer = self._close_with_loop()
            await anext(self.closer)
        queued_at = clock() if self.slots.locked() else None
        async with self.slots:
            if queued_at and clock() > max(queued_at, self.answered_at) + left:
                raise Error("TIMEOUT", f"{ask.method}: the nodes do not answer the requests queued "
                                       "before this one; nothing was sent")
            await asyncio.sleep(0)  # The caller may be starting thousands of other tasks.
            ask.half_time, ask.deadline = clock() + left / 2, clock() + left
            return await self._run(ask)

    async def _run(self, ask: Ask) -> Any:
        self.budget = min(self.budget + 0.1, 50)
        while True:
            error, result, sent = await self._attempt(ask, await self._choose(ask))
            if error is None:
                return result
            if error != ELSEWHERE and not await self._may_repeat(ask, error, result, sent):
                assert ask.failure
                raise ask.failure

    async def _may_repeat(self, ask: Ask, error: str, result: Any, sent: bool | None) -> bool:
        """Each other node is asked once, at once and for free: that multiplies nothing. Else there
        is a pause, and a budget."""
        code, _, text = error.partition(" ")
        if code == "DENIED" and text.endswith("log in again") and self.way.login:
            ask.link.leave()  # The next connection logs in. The node did nothing.
            if len(ask.tried) <= len(ask.nodes):
                return True
        if code == "INVALID" and ask.is_relayed() and ": no option " in text:
            code, text = "CLOSED", f"{ask.link.node.address} runs a release that cannot relay"
        cannot_relay = code == "CLOSED" and ask.is_relayed()
        acks = result.get("acks", 0) if isinstance(result, dict) else 0
        unknown, is_repeatable = judge(ask.is_read, code, acks, sent)
        ask.failure = Error(code, text, unknown)
        ask.failure.result = result
        if code == "SHUTDOWN":
            ask.link.leave()  # what is sent to it now may meet a closed connection
        if not is_repeatable:
            return False
        others = [node for node in ask.nodes if node.link or node.opening]
        is_of_node = sent is not None or code in OF_NODE or cannot_relay
        if is_of_node and not set(others) <= set(ask.tried):
            return True
        pause = random.uniform(0.001, min(0.01 * 2 ** len(ask.tried), 0.4))
        if (code in LASTING or cannot_relay or len(ask.tried) >= ATTEMPTS_MAX
                or asyncio.get_running_loop().time() + pause >= ask.deadline or not self._spend()):
            return False
        await asyncio.sleep(pause)
        return True

    def _spend(self) -> bool:
        if self.budget < 1:
            return False
        self.budget -= 1
        return True

    # Whom.

    async def _choose(self, ask: Ask) -> Node:
        """A node that is connected, if possible one that was not asked yet and is not silent. Where
        there is none it waits for those that are being connected."""
        if self.is_closed:
            raise Error("CLOSED", "the client was closed")
        start = now = asyncio.get_running_loop().time()
        ready = self._ready(ask)
        for node in ask.nodes:
            if not node.link and (now >= node.avoid_until or not ready and not node.is_denied(now)):
                node.open()
        fresh = [node for node in ready if node not in ask.tried]
        while not fresh:
            until = start + (ask.deadline - start) / (8 if ready else 1)
            opening = [node.opening for node in ask.nodes if node.opening]
            if not opening or now >= until:
                break
            await asyncio.wait(opening, timeout=until - now, return_when=asyncio.FIRST_COMPLETED)
            now = asyncio.get_running_loop().time()
            ready = self._ready(ask)
            fresh = [node for node in ready if node not in ask.tried]
        if self.is_closed:
            raise Error("CLOSED", "the client was closed")
        if not ready:
            why = max((node.why for node in ask.nodes), key=lambda why: (why[0] == "DENIED", why))
            raise ask.failure if ask.failure and why[0] != "DENIED" else Error(*why)
        chosen = min(fresh or ready, key=lambda node: (silent(node, now), random.random()))
        ask.tried.append(chosen)
        return chosen

    def _ready(self, ask: Ask) -> list[Node]:
        """A client writes into one cluster."""
        ready = [node for node in ask.nodes if node.link]
        if len({node.cluster for node in ready if node.cluster}) > 1:
            names = " and ".join(node.address for node in ready)
            raise Error("WRONG_CLUSTER", f"{names} belong to different clusters: use only one")
        return ready

    # One attempt.

    async def _attempt(self, ask: Ask, node: Node) -> Outcome:
        loop = asyncio.get_running_loop()
        now = loop.time()
        assert node.link
        ask.link = link = node.link
        number, ask.future = link.ask(ask.body(now))
        ask.heard = link.heard
        ask.timer = loop.call_at(self._look_at(ask, now), self._look, ask)
        try:
            outcome = await ask.future
        finally:
            ask.timer.cancel()
            link.forget(number)
        if outcome[2] is None:
            self.answered_at = loop.time()
        if ask.is_read and outcome[2] is None:
            self._learn(loop.time() - now)
        return outcome

    def _learn(self, took: float) -> None:
        """As for a segment of TCP (RFC 6298, section 2)."""
        if not self.mean:
            self.mean, self.deviation = took, took / 2
        self.deviation += (abs(took - self.mean) - self.deviation) / 4
        self.mean += (took - self.mean) / 8

    def _look_at(self, ask: Ask, now: float) -> float:
        """When to look for an answer again: a read may be asked of another node meanwhile."""
        left = ask.deadline - now
        if not ask.is_read or ask.method == "changes" or len(ask.nodes) == 1 or left < 2 * PATIENCE:
            return ask.deadline + GRACE
        patience = self.mean + 4 * self.deviation if self.mean else left
        return now + min(max(patience, PATIENCE), left / 2)

    def _look(self, ask: Ask) -> None:
        now = ask.link.loop.time()
        is_late = now >= ask.deadline
        if not is_late and not self._is_better_elsewhere(ask, now):
            ask.timer = ask.link.loop.call_at(self._look_at(ask, now), self._look, ask)
            return
        if ask.link.heard == ask.heard:  # the other end may have gone without a word
            ask.link.leave()
        if not ask.future.done():
            text = f"TIMEOUT {ask.method}: no answer from {ask.link.node.address} in time"
            ask.future.set_result((text if is_late else ELSEWHERE, None, True))

    def _is_better_elsewhere(self, ask: Ask, now: float) -> bool:
        """A node that says nothing to anybody is no slow one: to pass it by needs no budget."""
        if not any(node.link and node not in ask.tried and not silent(node, now)
                   for node in ask.nodes):
            return False
        return now >= ask.half_time and ask.link.is_silent(now) or self._spend()


def silent(node: Node, now: float) -> bool:
    return node.link is not None and node.link.is_silent(now)
