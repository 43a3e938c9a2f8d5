#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The Python client and nodes that are made up: they refuse, are silent, talk nonsense, hang up."""
from __future__ import annotations

import asyncio
import multiprocessing
import socket
import threading
import time
import unittest
import unittest.mock
from collections.abc import Callable
from typing import Any

import quorate
from quorate._errors import judge
from quorate._keys import Told, gather_enough, put_together
from quorate._link import Link, Node
from quorate._msgpack import Short, pack, unpack

DONE = {"dot": "1:1", "context": b"x", "acks": 2, "w": 2}
FOUND = {"values": [{"value": b"1"}], "context": b"x", "replies": 2, "r": 2, "unanimous": True}
Handler = Callable[["Fake", socket.socket, int, str], None]


def answer(guest: socket.socket, number: int, error: str | None, result: Any) -> None:
    out = bytearray(b"\x94\x01\xce" + number.to_bytes(4, "big"))
    if error:
        out += b"\xda" + len(error).to_bytes(2, "big") + error.encode()
    else:
        out.append(0xC0)
    pack(out, result)
    guest.sendall(out)


class Fake:
    """Answers the ping with which a connection begins; `handler` has all else."""

    def __init__(self, handler: Handler, cluster: str = "c1") -> None:
        self.handler = handler
        self.cluster = cluster
        self.has_topology = False  # `handler` also receives requests for the topology
        self.asked: list[str] = []
        self.guests: list[socket.socket] = []
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.address = f"127.0.0.1:{self.listener.getsockname()[1]}"
        threading.Thread(target=self.listen, daemon=True).start()

    def listen(self) -> None:
        while True:
            try:
                guest, _ = self.listener.accept()
            except OSError:
                return
            self.guests.append(guest)
            threading.Thread(target=self.serve, args=(guest,), daemon=True).start()

    def serve(self, guest: socket.socket) -> None:
        data = b""
        try:
            while more := guest.recv(1 << 16):
                data = self.take(guest, data + more)
        except OSError:
            pass

    def take(self, guest: socket.socket, data: bytes) -> bytes:
        try:
            while data:
                (_, number, method, self.params), end = unpack(data, 0)
                data = data[end:]
                if method == "ping":
                    self.greet(guest, number)
                elif method == "topology" and not self.has_topology:
                    answer(guest, number, "METHOD no method topology", {})
                else:
                    self.asked.append(method)
                    self.handler(self, guest, number, method)
        except (IndexError, Short):
            pass
        return data

    def greet(self, guest: socket.socket, number: int) -> None:
        answer(guest, number, None, {"cluster": self.cluster, "id": self.address})

    def close(self) -> None:
        self.listener.shutdown(socket.SHUT_RDWR)  # wakes the thread that accepts
        self.listener.close()
        for guest in self.guests:
            guest.close()


def serve(_fake: Fake, guest: socket.socket, number: int, method: str) -> None:
    answer(guest, number, None, FOUND if method == "get" else DONE)


def hang_up(_fake: Fake, guest: socket.socket, _number: int, _method: str) -> None:
    guest.shutdown(socket.SHUT_RDWR)


def say_nothing(_fake: Fake, _guest: socket.socket, _number: int, _method: str) -> None:
    pass


def refuse(code: str, acks: int = 0) -> Handler:
    def handler(_fake: Fake, guest: socket.socket, number: int, _method: str) -> None:
        answer(guest, number, f"{code} it says", {"acks": acks})
    return handler


class Trouble(unittest.TestCase):
    def nodes(self, *handlers: Handler) -> list[Fake]:
        fakes = [Fake(handler) for handler in handlers]
        for fake in fakes:
            self.addCleanup(fake.close)
        return fakes

    def client(self, fakes: list[Fake], **options: Any) -> quorate.Client:
        client = quorate.Client(",".join(fake.address for fake in fakes), **options)
        self.addCleanup(client.close)
        return client

    def fails(self, code: str, call: Callable[[], object], unknown: bool = False) -> None:
        with self.assertRaises(quorate.Error) as caught:
            call()
        self.assertEqual((caught.exception.code, caught.exception.unknown), (code, unknown))

    def test_write_without_an_answer_is_not_repeated(self) -> None:
        fakes = self.nodes(hang_up, hang_up, hang_up)
        client = self.client(fakes)
        self.fails("CLOSED", lambda: client.put("a", "1"), unknown=True)
        self.fails("CLOSED", lambda: client.delete("a"), unknown=True)
        self.assertEqual(sorted(sum((fake.asked for fake in fakes), [])), ["delete", "put"])

    def test_read_without_an_answer_is_repeated(self) -> None:
        fakes = self.nodes(hang_up, serve)
        client = self.client(fakes)
        while not fakes[0].asked:
            self.assertEqual(client.get("a").value, b"1")

    def test_refusal_of_a_node_goes_elsewhere(self) -> None:
        for code in ("DISK_FULL", "READ_ONLY", "DAMAGED", "NO_CLUSTER", "SHUTDOWN", "NOT_SERVING"):
            with self.subTest(code):
                fakes = self.nodes(refuse(code), serve)
                client = self.client(fakes)
                while not fakes[0].asked:
                    self.assertEqual(client.put("a", "1").acks, 2)

    def test_retries_and_hedges_are_logged(self) -> None:
        for handler, wanted in ((refuse("DAMAGED"), "get: retrying at {1} after DAMAGED from {0}"),
                                (say_nothing, "get: hedging at {1}, because {0} is slow")):
            fakes = self.nodes(handler, serve)
            with self.assertLogs("quorate", "DEBUG") as logs:
                client = self.client(fakes, timeout=4)
                while not fakes[0].asked:
                    client.get("private")
            self.assertEqual({record.levelname for record in logs.records}, {"DEBUG"})
            text = "\n".join(logs.output)
            self.assertIn(wanted.format(*(fake.address for fake in fakes)), text)
            self.assertIn(f"connected to {fakes[1].address}", text)
            self.assertNotRegex(text, "private|it says")

    def test_refusal_of_all_nodes_is_told(self) -> None:
        fakes = self.nodes(*[refuse("DISK_FULL")] * 3)
        self.fails("DISK_FULL", lambda: self.client(fakes).put("a", "1"))
        self.assertEqual([fake.asked for fake in fakes], [["put"]] * 3)

    def test_write_that_some_have_is_not_repeated(self) -> None:
        for code in ("SHUTDOWN", "OVERLOADED", "TIMEOUT"):
            with self.subTest(code):
                fakes = self.nodes(*[refuse(code, acks=1)] * 2)
                self.fails(code, lambda: self.client(fakes).put("a", "1"), unknown=True)
                self.assertEqual(len(fakes[0].asked + fakes[1].asked), 1)

    def test_repetitions_have_a_budget(self) -> None:
        fakes = self.nodes(refuse("OVERLOADED"))
        client = self.client(fakes)
        for _ in range(40):
            self.fails("OVERLOADED", lambda: client.get("a"))
        self.assertIn(len(fakes[0].asked), range(51, 55))  # 40, 10 and a tenth of 40

    def test_silent_node_costs_a_read_no_more_than_time(self) -> None:
        fakes = self.nodes(say_nothing, serve)
        client = self.client(fakes)
        while not fakes[0].asked:
            self.assertEqual(client.get("a").value, b"1")

    def test_node_that_failed_is_asked_nothing_until_it_greets(self) -> None:
        for failure in (say_nothing, refuse("SHUTDOWN")):
            def fail_for_good(fake: Fake, guest: socket.socket, number: int, method: str) -> None:
                fake.greet = lambda guest, number: None
                failure(fake, guest, number, method)

            with self.subTest(failure):
                fakes = self.nodes(fail_for_good, serve)
                client = self.client(fakes, discover=False)  # or the node would not be silent
                while not fakes[0].asked:
                    client.get("a")
                for _ in range(20):
                    client.get("a")
                self.assertEqual(len(fakes[0].asked), 1)

    def test_silent_node_is_not_preferred(self) -> None:
        async def puts() -> None:
            client = quorate.AsyncClient([fake.address for fake in fakes], discover=False)
            waiting = []
            while not fakes[0].asked:
                waiting.append(asyncio.create_task(client.put("a", "1", timeout=60)))
                await asyncio.sleep(0.01)
            link = client._cluster.directory.endpoints[0].link
            while not link.is_silent(link.loop.time()):
                await asyncio.sleep(0.01)
            count = len(fakes[0].asked)
            for _ in range(20):
                await client.put("a", "1")
            self.assertEqual(len(fakes[0].asked), count)
            await client.close()
            await asyncio.gather(*waiting, return_exceptions=True)

        fakes = self.nodes(say_nothing, serve)
        asyncio.run(puts())

    def test_silent_node_is_not_preferred_after_cancelled_calls(self) -> None:
        async def puts() -> None:
            async with quorate.AsyncClient([fake.address for fake in fakes], discover=False,
                                           timeout=60) as client:
                while not all(fake.asked for fake in fakes):
                    await asyncio.gather(asyncio.wait_for(client.put("a", "1"), 0.2),
                                         return_exceptions=True)
                await asyncio.sleep(0.2)
                for _ in range(20):
                    await client.put("a", "1", timeout=10)

        fakes = self.nodes(say_nothing, serve)
        asyncio.run(puts())

    def test_node_is_avoided_for_as_long_as_it_asks(self) -> None:
        fakes = self.nodes(serve, serve)
        client, avoided = self.client(fakes, discover=False, timeout=20), None
        for fake in fakes:
            fake.greet = lambda guest, number, fake=fake: answer(guest, number, None, {
                "cluster": "c1", "owners_option": True, "avoid": int(fake is avoided)})
        for avoided in fakes:
            for _ in range(100):
                avoided.asked.clear()
                client.put_many([("a", "1")] * 40)
                if not avoided.asked:
                    break
                time.sleep(0.2)
            self.assertEqual(avoided.asked, [])

    def sides(self, *reached: int, refusals: int = 0,
              degraded: bool = True) -> tuple[list[Fake], list[Any]]:
        """Nodes that reach so many owners, and a log of the calls that they serve."""
        def handler(fake: Fake, guest: socket.socket, number: int, method: str) -> None:
            nonlocal refusals
            owners, rule = reached[fakes.index(fake)], fake.params[-1].get("owners")
            if rule == "check" and owners == 3:  # This node never answers a check.
                return
            if rule == "check" or rule and owners < 2 and method == "put":
                time.sleep(0.1 if rule == "check" else 0.3 if fake.params[2] == b"22" else 0)
                answer(guest, number, "UNAVAILABLE declined",
                       {"owners_reachable": owners, "owners_needed": 2})
            elif refusals:
                refusals -= 1
                answer(guest, number, "OVERLOADED busy", {})
            else:
                served.append((owners, len(fake.params[2]) if method == "put" else method))
                serve(fake, guest, number, method)

        fakes, served = self.nodes(*[handler] * len(reached)), []
        for fake, owners in zip(fakes, reached, strict=True):
            def greet(guest: socket.socket, number: int, owners: int = owners) -> None:
                while owners > reached[0] and not fakes[0].asked:  # so that it is asked second
                    time.sleep(0.01)
                answer(guest, number, None,
                       {"cluster": "c1", "owners_option": True, "degraded": degraded})
            fake.greet = greet
        return fakes, served

    def test_owners_are_sought_again_after_a_refusal(self) -> None:
        fakes, served = self.sides(1, 2, refusals=1)
        self.client(fakes, timeout=20).put("k", "1")
        self.assertEqual(served, [(2, 1)])

    def test_owners_check_is_not_overtaken(self) -> None:
        async def calls() -> None:
            async with quorate.AsyncClient(fakes[0].address, timeout=20) as client:
                for _ in range(2):  # on a new connection, and on an open one
                    await asyncio.gather(client.put("k", bytes(100000)), client.get("k"),
                                         client.put("k", "1"), client.put("other", "22"))

        fakes, served = self.sides(2)
        asyncio.run(calls())
        self.assertEqual([call for _, call in served], [2, 100000, "get", 1] * 2)

    def test_owners_survey_is_not_overtaken(self) -> None:
        async def calls() -> None:
            async with quorate.AsyncClient([fake.address for fake in fakes], timeout=20) as client:
                declined = asyncio.gather(client.put("k", "1"), client.put("k", "22"))
                while not fakes[1].asked and not declined.done():
                    await asyncio.sleep(0.001)
                await asyncio.gather(declined, *(client.put("k", "x" * n) for n in range(3, 20)))

        fakes, served = self.sides(1, 2)
        asyncio.run(calls())
        self.assertEqual(served, [(2, n) for n in range(1, 20)])

    def test_owners_decline_is_not_overtaken_by_sent_calls(self) -> None:
        async def calls() -> None:
            async with quorate.AsyncClient(fakes[0].address, timeout=20) as client:
                await asyncio.gather(client.put("k", "1"), client.get("k"),
                                     client.put("k", "333", only_if="present"),
                                     client.put("k", bytes(100000)))

        fakes, served = self.sides(1, degraded=False)
        asyncio.run(calls())
        self.assertEqual([call for _, call in served], ["get", 1, "get", 3, 100000])

    def test_owners_are_not_checked_before_an_idle_large_put(self) -> None:
        fakes, _ = self.sides(2, degraded=False)
        client = self.client(fakes, timeout=20)
        client.get("k")
        time.sleep(1.1)
        client.put("k", bytes(100000))
        self.assertEqual(fakes[0].asked, ["get", "put"])

    def test_owners_search_ends_before_a_short_call_is_sent(self) -> None:
        async def calls() -> None:
            async with quorate.AsyncClient([one.address for one in fakes], timeout=20) as client:
                await asyncio.gather(client.put("k", bytes(100000)), client.put("k", "1"),
                                     client.put("k", "333", timeout=2))

        for reached in (3,), (1, 3):
            fakes, served = self.sides(*reached)
            asyncio.run(calls())
            self.assertEqual([call for _, call in served], [100000, 1, 3])

    def test_owners_change_waits_for_earlier_writes(self) -> None:
        def execute(guest: socket.socket, number: int, size: int) -> None:
            served.append(size)
            answer(guest, number, None, DONE)

        def handler(fake: Fake, guest: socket.socket, number: int, _method: str) -> None:
            size, rule = len(fake.params[2]), fake.params[-1].get("owners")
            if rule == "check" or rule and size == 2:
                answer(guest, number, "UNAVAILABLE declined",
                       {"owners_reachable": fakes.index(fake) + 1, "owners_needed": 2})
            elif size == 2 and fake is fakes[1]:
                moved.set()
                time.sleep(0.1)
                execute(guest, number, size)
            elif size == 1:
                threading.Timer(0.3, execute, (guest, number, size)).start()
            else:
                execute(guest, number, size)

        async def calls() -> None:
            async with quorate.AsyncClient([one.address for one in fakes], timeout=20) as client:
                first = asyncio.gather(client.put("k", "1"), client.put("k", "22"))
                self.assertTrue(await asyncio.to_thread(moved.wait, 20))
                await asyncio.gather(first, *(client.put("k", "333") for _ in range(10)))

        (fakes, served), moved = self.sides(1, 2), threading.Event()
        fakes[0].handler = fakes[1].handler = handler
        asyncio.run(calls())
        self.assertEqual(served, [1, 2] + [3] * 10)

    def test_owners_report_that_is_late_is_not_overtaken(self) -> None:
        def handler(fake: Fake, *others: Any) -> None:
            if fake.params[2] != b"22" or "owners" not in fake.params[-1]:
                usual(fake, *others)

        async def calls() -> None:
            async with quorate.AsyncClient(fakes[0].address, timeout=20) as client:
                await asyncio.gather(client.put("k", "1"), client.put("k", "22"),
                                     client.put("k", "333", timeout=2))

        fakes, served = self.sides(1)
        usual, fakes[0].handler = fakes[0].handler, handler
        asyncio.run(calls())
        self.assertEqual([call for _, call in served], [1, 2, 3])

    def test_owners_check_that_is_lost_is_repeated(self) -> None:
        fakes, served = self.sides(2)
        usual = fakes[0].handler
        fakes[0].handler = lambda *args: (usual if fakes[0].asked[1:] else hang_up)(*args)
        self.client(fakes, timeout=20).put("k", bytes(100000))
        self.assertEqual(served, [(2, 100000)])

    def test_cancelled_calls_leave_the_lock_free(self) -> None:
        def store(fake: Fake, guest: socket.socket, number: int, method: str) -> None:
            if method == "put":
                stored.update(value=fake.params[2], expires_ms=fake.params[3]["expires_ms"])
            if len(fake.asked) == step:
                cancel[0]()
            answer(guest, number, None, FOUND | DONE | {"values": [stored]})

        async def use() -> None:
            task = asyncio.current_task()
            cancel[:] = [lambda: task.get_loop().call_soon_threadsafe(task.cancel)]
            async with quorate.AsyncClient(self.nodes(store)[0].address, timeout=20) as client:
                async with await client.lock("a", 3600):
                    pass

        for step in 2, 3:  # the write that acquires the lock, and the read before its release
            stored, cancel = {"value": b"0 0", "expires_ms": 0}, []
            with self.subTest(step):
                self.assertRaises(asyncio.CancelledError, asyncio.run, use())
                self.assertEqual(stored["value"], b"1 0")

    def test_failed_start_of_the_loop_reaches_the_caller(self) -> None:
        client = self.client(self.nodes(serve))
        with unittest.mock.patch("selectors.DefaultSelector", side_effect=OSError("no files")):
            self.fails("CONNECT", lambda: client.get("a"))
        self.assertEqual(client.get("a").value, b"1")

    def test_amount_must_be_a_whole_number(self) -> None:
        client = self.client(self.nodes(serve))
        for amount in 1.5, None, 1 << 64:
            self.fails("INVALID", lambda: client.add("a", amount))

    def test_listed_key_of_which_no_copy_is_sure_is_read(self) -> None:
        def tell(fake: Fake, guest: socket.socket, number: int, method: str) -> None:
            member = {"client_address": fake.address, "id": fake.address, "shards": 1,
                      "state": "alive"}
            answer(guest, number, None, {
                "topology": {"epoch": 1, "cluster": "c1", "replicas": 1, "members": [member]},
                "keys": {"epoch": 1, "lacking": [], "more": False, "ordered": True,
                         "keys": [{"key": b"a", "dots": []}, {"key": b"b", "dots": ["1:1"]}]},
                "get": FOUND | {"values": []}}[method])

        fakes = self.nodes(tell)
        fakes[0].has_topology = True
        self.assertEqual(list(self.client(fakes, discover=False).keys()), [b"b"])
        self.assertEqual(fakes[0].asked, ["topology", "keys", "get"])

    def test_listing_waits_only_for_the_members_that_it_needs(self) -> None:
        async def answers(lacking: set[int], third_delay: float) -> int:
            asked = [asyncio.ensure_future(asyncio.sleep(delay, Told({}, False, shards)))
                     for delay, shards in ((0, set()), (0, lacking), (third_delay, set()))]
            return len(await gather_enough(asked, 2))

        self.assertEqual(asyncio.run(answers(set(), 30)), 2)
        self.assertEqual(asyncio.run(answers({1}, 0.3)), 3)

    def test_wrong_node_at_a_members_address_gets_no_password(self) -> None:
        def tell(fake: Fake, guest: socket.socket, number: int, method: str) -> None:
            member = {"client_address": stranger.address, "id": wanted, "shards": 1,
                      "state": "alive"}
            answer(guest, number, None, {
                "login": {},
                "topology": {"epoch": 1, "cluster": "c1", "replicas": 1, "members": [member]},
                "keys": {"epoch": 1, "lacking": [], "more": False, "ordered": True,
                         "keys": [{"key": b"a", "dots": ["1:1"]}]}}[method])

        endpoint, stranger = self.nodes(tell, serve)
        endpoint.has_topology = True
        for wanted, stranger.cluster in ("another", "c1"), (stranger.address, "c2"):
            self.assertEqual(list(self.client([endpoint], login=("u", "p")).keys()), [b"a"])
        self.assertEqual((len(stranger.guests), stranger.asked), (2, []))

    def test_requests_never_wait_for_a_discovered_address(self) -> None:
        def tell(fake: Fake, guest: socket.socket, number: int, method: str) -> None:
            member = {"client_address": hung.address, "id": "b1", "owner": True, "state": "alive"}
            answer(guest, number, None, DONE if method == "put" else {
                "epoch": 1, "cluster": "c1", "seed": "1", "replicas": 1, "ids": ["b1"],
                "owners": bytes(2), "members": [member]})

        endpoint, hung = self.nodes(tell, serve)
        endpoint.has_topology, hung.greet = True, lambda guest, number: None
        client = self.client([endpoint], timeout=60)
        while not hung.guests:
            client.put("a", "1")
        for _ in range(1000):  # would exceed the test's time limit if each one waited
            client.put("a", "1")
        self.assertEqual(hung.asked, [])

    def test_rejected_login_is_repeated_with_backoff(self) -> None:
        fakes = self.nodes(refuse("DENIED"))
        client = self.client(fakes, login=("u", "p"))
        for _ in range(100):
            self.fails("DENIED", lambda: client.put("a", "1"))
        self.assertLess(fakes[0].asked.count("login"), 20)

    def test_partly_deleted_hash_is_an_unknown_outcome(self) -> None:
        def delete_one(fake: Fake, guest: socket.socket, number: int, method: str) -> None:
            items = [{"key": b"\1ah%d" % field, "context": b"x"} for field in (1, 2)]
            answer(guest, number, "DISK_FULL no room" if len(fake.asked) > 2 else None,
                   {"items": items, "more": False} if method == "group" else {})

        bucket = self.client(self.nodes(delete_one)).bucket("$redis.0")
        self.fails("DISK_FULL", lambda: bucket.delete_whole("a"), unknown=True)

    def test_queued_calls_do_nothing_when_no_node_answers(self) -> None:
        async def puts() -> list[Any]:
            client = quorate.AsyncClient(fake.address, timeout=0.3)
            return await asyncio.gather(*(client.put("a", "1") for _ in range(2500)),
                                        return_exceptions=True)

        fake, = self.nodes(say_nothing)
        self.assertLessEqual(sum(error.unknown for error in asyncio.run(puts())), 1024)

    def test_silent_node_leaves_a_write_unknown(self) -> None:
        fakes = self.nodes(say_nothing)
        client = self.client(fakes, timeout=0.3)
        self.fails("TIMEOUT", lambda: client.put("a", "1"), unknown=True)
        self.fails("TIMEOUT", lambda: client.get("a"))

    def test_node_that_accepts_and_hangs_is_asked_nothing(self) -> None:
        fakes = self.nodes(serve, serve)
        fakes[0].greet = lambda guest, number: None
        client = self.client(fakes)
        for _ in range(50):
            client.put("a", "1")
        self.assertEqual((len(fakes[0].asked), len(fakes[1].asked)), (0, 50))

    def test_nobody_is_left_but_a_node_that_failed(self) -> None:
        def fail_once(fake: Fake, guest: socket.socket, number: int, method: str) -> None:
            (hang_up if len(fake.asked) == 1 else serve)(fake, guest, number, method)

        fakes = self.nodes(serve, fail_once)
        fakes[0].greet = lambda guest, number: None
        self.assertEqual(self.client(fakes).get("a").value, b"1")

    def test_connection_refused(self) -> None:
        with socket.socket() as nobody:
            nobody.bind(("127.0.0.1", 0))  # and does not listen
            address = f"127.0.0.1:{nobody.getsockname()[1]}"
            fake, = self.nodes(serve)
            with quorate.Client(f"{address},{fake.address}") as client:
                client.put("a", "1")
            with quorate.Client(address) as client:
                self.fails("CONNECT", lambda: client.put("a", "1"))

    def test_nonsense(self) -> None:
        for words in (b"HTTP/1.1 400 Bad Request\r\n\r\n", b"\x94\x01\xc1", b"\x91" * 5000,
                      b"\xc6\xff\xff\xff\xff", b"\x93\x01\x02\x03", b"\x94\x01\x80\xc0\xc0"):
            with self.subTest(words[:8]):
                fakes = self.nodes(lambda _fake, guest, _number, _method, words=words:
                                   guest.sendall(words))
                client = self.client(fakes)
                self.fails("PROTOCOL", lambda: client.put("a", "1"), unknown=True)

    def test_node_without_room(self) -> None:
        fakes = self.nodes(serve)
        fakes[0].greet = lambda guest, number: answer(
            guest, number, "OVERLOADED no room", {})
        self.fails("OVERLOADED", lambda: self.client(fakes).put("a", "1"))

    def test_nodes_of_two_clusters(self) -> None:
        fakes = self.nodes(serve, serve)
        fakes[1].cluster = "c2"
        client = self.client(fakes)
        with self.assertRaises(quorate.Error) as caught:
            for _ in range(10000):
                client.get("a")
        self.assertEqual(caught.exception.code, "WRONG_CLUSTER")

    def test_write_that_was_not_sent_is_repeated(self) -> None:
        """The node stops reading in the middle of a large value, and hangs up. What waits behind
        that value goes to the next connection."""
        closed = threading.Event()

        def stop_reading(fake: Fake, guest: socket.socket, number: int, method: str) -> None:
            serve(fake, guest, number, method)
            if guest is fake.guests[0]:
                closed.wait()

        async def both() -> list[Any]:
            client = quorate.AsyncClient(fake.address, discover=False)
            await client.get("a")
            link = client._cluster.directory.endpoints[0].link
            assert link
            large = asyncio.create_task(client.put("large", b"x" * (32 << 20), timeout=20))
            while not link.is_paused:
                await asyncio.sleep(0)
            small = asyncio.create_task(client.put("small", b"x", timeout=20))
            while not link.held:
                await asyncio.sleep(0)
            fake.guests[0].close()
            closed.set()
            results = await asyncio.gather(large, small, return_exceptions=True)
            await client.close()
            return results

        fake, = self.nodes(stop_reading)
        large, small = asyncio.run(both())
        self.assertTrue(isinstance(large, quorate.Error) and large.unknown, large)
        self.assertEqual(small.acks, 2)
        self.assertEqual(fake.asked, ["get", "put"])


class Use(unittest.TestCase):
    """How people use it."""

    def setUp(self) -> None:
        self.fake = Fake(serve)
        self.addCleanup(self.fake.close)

    def test_threads_share_a_client(self) -> None:
        with quorate.Client(self.fake.address) as client:
            threads = [threading.Thread(target=client.put, args=("a", "1")) for _ in range(20)]
            for thread in threads:
                thread.start()
            for thread in threads:
                thread.join()
        self.assertEqual(len(self.fake.asked), 20)
        self.assertEqual(len(self.fake.guests), 1)

    def test_forked_process_has_its_own_connection(self) -> None:
        with quorate.Client(self.fake.address) as client:
            client.put("a", "1")
            child = multiprocessing.get_context("fork").Process(target=client.put, args=("a", "1"))
            child.start()
            child.join()
            self.assertEqual(child.exitcode, 0)
            client.put("a", "1")
        self.assertEqual((len(self.fake.asked), len(self.fake.guests)), (3, 2))

    def test_loops_one_after_another(self) -> None:
        client = quorate.AsyncClient(self.fake.address)
        for _ in range(2):
            self.assertEqual(asyncio.run(client.get("a")).value, b"1")

    def test_each_loop_has_one_connection(self) -> None:
        async def reads() -> None:
            for _ in range(20):
                await client.get("a")
                await asyncio.to_thread(step.wait)
            links.append(client._cluster.directory.endpoints[0].link)

        client, step, links = quorate.AsyncClient(self.fake.address), threading.Barrier(3), []
        threads = [threading.Thread(target=asyncio.run, args=(reads(),)) for _ in range(3)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        self.assertEqual((len(self.fake.asked), len(self.fake.guests)), (60, 3))
        self.assertEqual([link.transport.is_closing() for link in links], [True] * 3)

    def test_many_calls_wait_in_a_queue(self) -> None:
        async def puts() -> None:
            client = quorate.AsyncClient(self.fake.address, timeout=20, discover=False)
            calls = asyncio.gather(*(client.put("a", "1") for _ in range(3000)))
            while not calls.done():
                link = client._cluster.directory.endpoints[0].link
                self.assertLessEqual(len(link.waiting) if link else 0, 1024)
                await asyncio.sleep(0)
            self.assertEqual(len(await calls), 3000)

        asyncio.run(puts())

    def test_closed_client(self) -> None:
        client = quorate.Client(self.fake.address)
        users = client.bucket("users")
        client.put("a", "1")
        client.close()
        client.close()
        for call in (client.get, users.get):
            with self.assertRaises(quorate.Error) as caught:
                call("a")
            self.assertEqual(caught.exception.code, "CLOSED")

    def test_closing_ends_what_is_under_way(self) -> None:
        self.fake.handler = say_nothing
        client = quorate.Client(self.fake.address, timeout=60)
        ended: list[quorate.Error] = []

        def put() -> None:
            try:
                client.put("a", "1")
            except quorate.Error as error:
                ended.append(error)

        thread = threading.Thread(target=put)
        thread.start()
        while not self.fake.asked:
            pass
        client.close()
        thread.join()
        self.assertEqual((ended[0].code, ended[0].unknown), ("CLOSED", True))

    def test_wrong_arguments_are_refused_before_anything_is_sent(self) -> None:
        client = quorate.Client(self.fake.address)
        wrong: list[Callable[[], object]] = [
            lambda: client.get(""), lambda: client.get(5), lambda: client.put("a", None),
            lambda: client.get("a", r=8), lambda: client.get("a", r="most"),
            lambda: client.get("a", r=True), lambda: client.get("a", timeout=0),
            lambda: client.get("a", timeout=2000), lambda: client.put("a", "1", ttl=-1),
            lambda: client.put("a", "1", blind="yes"), lambda: client.bucket(""),
            lambda: quorate.Client("127.0.0.1:0"), lambda: quorate.Client("7411"),
            lambda: client.get_many("abc"), lambda: client.delete_many(b"abc"),
            lambda: client.put_many(["ab"]), lambda: client.lock("a", 1, on_lost=5),
            lambda: quorate.Client([]), lambda: quorate.Client([7411]),
            lambda: quorate.Client(self.fake.address, region="eu", discover=False),
            lambda: quorate.Client(":7411"), lambda: quorate.Client(", ")]
        for number, call in enumerate(wrong):
            with self.subTest(number), self.assertRaises(quorate.Error) as caught:
                call()
            self.assertEqual(caught.exception.code, "INVALID")
        with self.assertRaisesRegex(quorate.Error, "use a number of replicas"):
            client.get("a", r="majority")
        client.close()
        self.assertEqual(self.fake.guests, [])


class Rules(unittest.TestCase):
    def test_judge(self) -> None:
        """(is_read, code, acks, sent): (unknown, is_repeatable), as libquorate's retry.c has it."""
        for given, wanted in {
            (False, "TIMEOUT", 1, None): (True, False), (True, "TIMEOUT", 0, None): (False, False),
            (False, "UNAVAILABLE", 0, None): (False, True),
            (False, "INTERNAL", 0, None): (True, False),
            (False, "CLOSED", 0, None): (True, False), (True, "CLOSED", 0, None): (False, True),
            (False, "CLOSED", 0, True): (True, False), (False, "CLOSED", 0, False): (False, True),
            (False, "INVALID", 0, None): (False, False),
            (False, "SIBLINGS", 0, None): (False, False),
            (False, "DISK_FULL", 1, None): (False, False), (False, "STALE", 0, None): (True, False),
        }.items():
            with self.subTest(given):
                self.assertEqual(judge(*given), wanted)

    def test_answers_in_pieces(self) -> None:
        async def read(size: int) -> Any:
            link = Link(Node("127.0.0.1:1"))
            number, future = link.ask(b"")
            out = bytearray(b"\x94\x01\xce" + number.to_bytes(4, "big") + b"\xc0")
            pack(out, wanted)
            link.is_paused = True
            for at in range(0, len(out), size):
                self.assertFalse(future.done())
                link.data_received(bytes(out[at:at + size]))
            return future.result()

        wanted = {"value": b"v" * 300, "many": [1, 1 << 40, True, "text"], "last": b"bytes"}
        for size in (1, 2, 3, 7, 100, 400):
            self.assertEqual(asyncio.run(read(size)), (None, wanted, None))

    def test_listing(self) -> None:
        """Three copies; `c` is known to two members, and of `d` one has another write."""
        all_have = {b"a": ("1:1",), b"b": ("1:2",), b"d": ("1:4",)}
        told = [Told(all_have, False, set()), Told(all_have | {b"c": ("1:3",)}, False, set()),
                Told(all_have | {b"c": ("1:3",), b"d": ("2:1",)}, True, set())]
        self.assertEqual(put_together(told, 3, 2), ([b"a", b"b", b"c", b"d"], [b"c", b"d"], b"d"))
        self.assertEqual(put_together(told[1:], 2, 2), ([b"a", b"b", b"c", b"d"], [b"d"], b"d"))
        cut = Told({b"a": ("1:1",)}, True, {5})
        self.assertEqual(put_together([told[0], cut, told[2]], 3, 2), ([b"a"], [], b"a"))
        self.assertIsNone(put_together([told[0], cut, told[2]], 3, 3))
        self.assertIsNone(put_together([told[0], cut, told[2]._replace(lacking={5})], 3, 2))


if __name__ == "__main__":
    unittest.main(warnings="ignore")
