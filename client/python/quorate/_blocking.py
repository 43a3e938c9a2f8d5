# SPDX-License-Identifier: Apache-2.0
"""Drives the requests of a blocking call.

Two hand-overs between threads would cost more than the rest of the call, so the caller's thread
borrows an extra connection and makes the attempt itself. If the reply is late or unusual, the loop
takes over the request with its connection. A signal handler can interrupt the caller anywhere, or
call the client again, so the caller holds no lock and leaves all repairs to the loop."""
from __future__ import annotations

import functools
import select
import socket
import ssl
import time
import traceback
from collections.abc import Callable
from typing import Any

from quorate._cluster import Cluster, Clusters
from quorate._errors import Error
from quorate._link import CONNECT, LOGIN, MALFORMED, PING, READ_MAX, REQUEST, SILENCE, Link
from quorate._msgpack import Short, unpack_reply
from quorate._request import Ask, Job, is_usual
from quorate._thread import Thread

TLS_RECORD = 16 << 10  # `poll` would not report the rest of one that is partly read
ID = 1  # An extra connection has one request at a time, so all have the same number.
SEND_MAX = 12 << 10  # of a value and options, which an idle connection accepts without waiting
BUFFER_MAX = 4 << 20  # A buffer is reused, because new pages cost more than reading into them.
NOT_YET = BlockingIOError, ssl.SSLWantReadError, ssl.SSLWantWriteError


def is_foreign(failure: Exception) -> bool:
    """It comes from a signal handler, which also runs in the caller's thread. Its type does not
    tell: a handler for SIGALRM often raises TimeoutError."""
    *_, (frame, _) = traceback.walk_tb(failure.__traceback__)
    return frame.f_globals.get("__name__") not in (__name__, unpack_reply.__module__, "ssl")


class Extra(Link):
    """Belongs to the pool, to one caller, or to the loop, for which it is its own transport."""

    def __init__(self, cluster: Cluster, main: Link, sock: socket.socket) -> None:
        super().__init__(main.node, main)
        self.cluster, self.sock = cluster, sock
        sock.setblocking(False)
        self.poller = select.poll()
        self.poller.register(sock, select.POLLIN)
        self.buffer = memoryview(bytearray(READ_MAX))
        self.received: int | None = None  # bytes in `buffer`, once a reply has begun
        self.why = ""  # the connection has failed
        self.request: Ask | None = None  # from just before it is sent

    def close(self) -> None:
        self.sock.close()

    # In the caller's thread.

    def attempt(self, ask: Ask, now: float) -> bool:
        """Returns whether the request has succeeded."""
        cluster, is_read = self.cluster, ask.form.is_read
        ask.link, ask.sent_at, ask.seeks = self, now, True
        # A write must not meet a connection that the node has closed, or another write of its key.
        if not is_read and (self.poller.poll(0)
                            or cluster.claims.setdefault(ask.key, ask) is not ask):
            return False
        cluster.admit((ask,), now)
        ask.id, ask.owners, self.heard = ID, cluster.owners_rule(ask, self), now
        ask.look_at = cluster.look_at(ask, now)
        frame = b"".join(ask.form.frames((ask,), now))
        reply = self.exchange(frame, min(ask.look_at, now + SILENCE), ask)
        if not reply or not is_usual(*reply):
            return False
        ask.result = reply[1]
        cluster.note_reply(ask, self.heard)
        if not is_read:  # A node that is cut off still answers some reads.
            self.main.heard = self.heard
            cluster.unclaim(ask)
        self.request = self.received = None
        return True

    def exchange(self, frame: bytes, until: float, ask: Ask | None) -> tuple[Any, Any] | None:
        """Returns the error and the result, if a whole reply arrives in time."""
        wanted, now = 1, self.heard
        # `request` must imply a send, but a signal handler can raise early in `SSLSocket.send`.
        send = tls.write if (tls := getattr(self.sock, "_sslobj", None)) else self.sock.send
        try:
            self.request = ask
            if send(frame) < len(frame):
                self.held.append(ID)
                raise BrokenPipeError("it accepts no data")
            while now < until and self.poller.poll((until - now) * 1000):
                size = self.received = self.received or 0
                if max(wanted, size + TLS_RECORD) > len(self.buffer):
                    if max(wanted, size) > BUFFER_MAX:
                        break
                    room = max(wanted - size, size) + READ_MAX
                    self.buffer = memoryview(bytearray(self.buffer[:size]) + bytes(room))
                try:
                    if not (count := self.sock.recv_into(self.buffer[size:])):
                        raise ConnectionResetError("closed by the node")
                    self.received, self.heard = size + count, (now := time.monotonic())
                    if self.received >= wanted:
                        data: Any = self.buffer[:self.received]  # A view suits only long replies.
                        return unpack_reply(data if len(data) > 2 * READ_MAX else bytes(data),
                                            0)[1:3]
                except (Short, IndexError, *NOT_YET) as short:
                    if is_foreign(short):
                        raise
                    wanted, now = getattr(short, "size", wanted), time.monotonic()
        except (OSError, *MALFORMED) as failure:
            if is_foreign(failure):
                raise
            if isinstance(failure, OSError):  # The loop finds any other fault again.
                self.why = f"the connection ended: {failure}"
        return None

    # In the loop's thread.

    def take_over(self, ask: Ask) -> None:
        """Continues the attempt that the caller has sent."""
        received, self.received, self.transport = self.received, None, self
        self.waiting[ID] = ask
        if not self.main.waiting and not self.main.extras:  # It has owed nothing until then.
            self.main.heard = max(self.main.heard, ask.sent_at)
        self.main.extras += (self,)
        self.cluster.adopt(ask)
        self.watch(ask.look_at)
        self.loop.add_reader(self.sock.fileno(), self._read)
        if self.why or self.cluster.is_closed:
            self.end("CLOSED", self.why or "the client was closed")
        elif received:
            self.data_received(self.buffer[:received])

    def _read(self) -> None:
        try:
            data = self.sock.recv(READ_MAX)
        except NOT_YET:
            return
        except OSError as failure:
            return self.connection_lost(failure)
        self.data_received(data) if data else self.connection_lost(None)

    def data_received(self, data: bytes | memoryview) -> None:
        super().data_received(data)
        if self.request and not self.waiting:
            if not self.request.form.is_read:
                self.main.heard = self.heard
            self.release(is_sound=not self.size)

    def forget(self, number: int) -> None:
        """The late reply would answer the next request."""
        self.waiting.clear()
        self.abort()

    def abort(self) -> None:
        self.release(is_sound=False)

    def release(self, is_sound: bool) -> None:
        ask, self.request = self.request, None
        if ask:
            self.cluster.unclaim(ask)
        if self in self.cluster.extras:
            self.loop.remove_reader(self.sock.fileno())
            self.watch(float("inf"))
            self.cluster.extras.remove(self)
            self.main.extras = tuple(one for one in self.main.extras if one is not self)
        (self.main.pool.give if is_sound else self.main.pool.drop)(self)


def dial(cluster: Cluster, link: Link) -> Extra:
    """Another connection to the link's node. Only that node receives the password."""
    def ask(body: bytes) -> Any:
        extra.heard = now = time.monotonic()
        reply = extra.exchange(REQUEST + ID.to_bytes(4) + body, now + LOGIN, None)
        if not reply or reply[0]:
            raise ConnectionRefusedError
        extra.received = None
        return reply[1]

    way = link.node.way
    sock = socket.create_connection(link.peer[:2], CONNECT)
    try:
        sock.settimeout(LOGIN)
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if tls := way.context():
            sock = tls.wrap_socket(sock, server_hostname=link.node.host)
        extra = Extra(cluster, link, sock)
        if not isinstance(hello := ask(PING), dict) or hello.get("id") != link.node_id:
            raise ConnectionRefusedError
        if way.login:
            ask(bytes(way.login))
        return extra
    except BaseException:
        sock.close()
        raise


class Driver:
    def __init__(self, thread: Thread, clusters: Clusters) -> None:
        self.thread, self.clusters = thread, clusters

    async def perform(self, job: Job) -> Any:
        """Blocks, and so never suspends the coroutine that awaits it."""
        link = extra = None
        try:
            if isinstance(job, Ask) and (loop := self.thread.loop_if_idle()) and (
                    len(job.value or b"") + len(job.form.options) <= SEND_MAX):
                now, cluster = time.monotonic(), self.clusters.by_loop.get(loop)
                link = cluster.link_for_caller(job, now) if cluster else None
                if link and (extra := link.pool.take()) and extra.attempt(job, now):
                    used, extra = extra, None
                    link.pool.give(used)
                    return job.result
            self.thread.wait_for(functools.partial(self._start, job, link, extra))
        except BaseException:  # such as KeyboardInterrupt or gevent.Timeout
            self.thread.post(functools.partial(self._cancel, job, extra))
            raise
        if job.is_done:
            return job.outcome()
        if extra:
            extra.main.pool.drop(extra)
        is_read = isinstance(job, Ask) and job.form.is_read
        raise Error("CLOSED", "the client was closed", hasattr(job, "cluster") and not is_read)

    # In the loop's thread.

    def _start(self, job: Job, link: Link | None, extra: Extra | None,
               wake: Callable[[Any], object]) -> None:
        job.notify = wake
        if extra and extra.request:
            return extra.take_over(extra.request)
        if extra:
            extra.release(is_sound=not extra.poller.poll(0))
        try:
            job.cluster = self.clusters.current()
        except Error as error:
            job.is_done, job.failure = True, error
            wake(job)
            return
        if link and not extra and hasattr(select, "poll"):  # eventlet removes it
            link.pool.grow(functools.partial(dial, job.cluster, link))
        job.start(True)

    def _cancel(self, job: Job, extra: Extra | None) -> None:
        """An unanswered write keeps its connection, so that later calls can wait for its reply."""
        if not hasattr(job, "notify"):
            if not extra or not isinstance(job, Ask):
                return
            if not extra.request or extra.received is not None:  # Some of the reply may be lost.
                extra.cluster.unclaim(job)
                return extra.abort()
            self._start(job, None, extra, id)
        if not job.is_done:
            job.cancel()
