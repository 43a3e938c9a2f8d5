#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The Python client's batches and extra connections, on fake nodes. The first leads every key."""
import asyncio
import contextlib
import gc
import itertools
import os
import signal
import select
import sys
import threading
import time
import unittest
import warnings
from concurrent.futures import ThreadPoolExecutor
from unittest.mock import patch

import quorate
from client_python_trouble import DONE, FOUND, Fake, answer, hang_up, refuse, say_nothing
from quorate import _blocking, _cluster, _link, _pool
from quorate._directory import Directory
from quorate._msgpack import Short, expanded, pack, unpack, unpack_reply
from quorate._request import MANY, Form

READS = {"get": lambda db, key: db.get(key), "get_many": lambda db, key: db.get_many([key])[0]}


def until(condition):
    for _ in range(6000):
        if condition():
            return
        time.sleep(0.01)
    raise AssertionError("the condition never held")


class Paths(unittest.TestCase):
    def start(self, count=2, patience=20, silence=600, **options):
        """`self.handlers` treats the key "k" at the first node. A long patience prevents hedges."""
        def handle(fake, guest, number, method):
            if method == "topology":
                ids = [one.address for one in fakes]
                return answer(guest, number, None, {
                    "epoch": 1, "cluster": "c1", "seed": "1", "replicas": count, "ids": ids,
                    "owners": b"".join(bytes([at, 0]) for at in range(count)),
                    "members": [{"client_address": one, "id": one, "owner": True, "state": "alive"}
                                for one in ids]})
            if fake.params[1:2] == [b"k"]:
                seen.append((fakes.index(fake), method, guest is not fake.guests[0]))
                if fake is fakes[0] and method in self.handlers:
                    return self.handlers[method](fake, guest, number, method)
            answer(guest, number, None, FOUND if method == "get" else DONE)

        for module, name, value in ((_cluster, "PATIENCE", patience), (_link, "PING_INTERVAL", 600),
                                    (_link, "SILENCE", silence), (_cluster, "SILENCE", silence),
                                    (_blocking, "SILENCE", silence)):
            self.enterContext(patch.object(module, name, value))
        self.handlers = {}
        self.seen = seen = []  # node, method, and whether on an extra connection
        self.fakes = fakes = [Fake(handle) for _ in range(count)]
        for fake in fakes:
            fake.has_topology = True
            self.addCleanup(fake.close)
        self.db = self.enterContext(quorate.Client([one.address for one in fakes], timeout=60,
                                                   **options))
        until(lambda: self.db.get("other") and self.link() and self.link().pool.idle
              and all(node.link for node in self.cluster().directory.nodes))
        self.cluster().budget = 50

    def cluster(self):
        return self.db._calls._clusters.newest

    def link(self):
        return self.cluster().directory.endpoints[0].link

    def each_read(self, **options):
        for name, read in READS.items():
            with self.subTest(name):
                self.start(**options)
                self.is_extra = name == "get"
                yield lambda: read(self.db, "k")
                self.doCleanups()

    def test_healthy_call_stays_in_its_thread(self):
        self.start()
        with patch.object(_blocking.Driver, "_start", side_effect=AssertionError):
            self.db.get("k"), self.db.get("k", latest=True), self.db.put("k", "1")
            self.db.update("k", lambda old: old, ttl=1), self.db.delete("k")
        self.assertEqual([is_extra for _, _, is_extra in self.seen], [True] * 6)

    def test_healthy_request_of_the_loop_makes_no_task(self):
        self.start()
        with patch.object(_cluster.Cluster, "_continue", side_effect=AssertionError):
            self.db.get_many(["k"]), self.db.put_many({"k": "1"}), self.db.put("k", bytes(100000))
        self.assertEqual([is_extra for _, _, is_extra in self.seen], [False] * 3)

    def test_write_is_repeated_only_if_it_had_no_effect(self):
        for failure, code in ((hang_up, "CLOSED"), (refuse("OVERLOADED", acks=1), "OVERLOADED"),
                              (say_nothing, "TIMEOUT"), (refuse("DAMAGED"), None),
                              (lambda _, guest, *__: guest.sendall(b"\xc1"), "PROTOCOL")):
            self.start()
            self.handlers["put"] = failure
            try:
                outcome = self.db.put("k", "1", timeout=0.5) and None
            except quorate.Error as error:
                outcome = error.unknown and error.code
            self.assertEqual(outcome, code)
            self.assertEqual(self.seen, [(0, "put", True)] + [(1, "put", False)] * (not code))
            self.assertFalse(self.cluster().claims)

    def test_write_avoids_a_connection_that_the_node_has_closed(self):
        self.start()
        hang_up(None, self.fakes[0].guests[1], 0, "")
        select.select([self.link().pool.idle[0].sock], [], [], 20)
        self.db.put("k", "1")
        self.assertEqual(self.seen, [(0, "put", False)])

    def test_refusal_keeps_the_extra_connection(self):
        self.start()
        self.handlers["put"], extra = refuse("SIBLINGS"), self.link().pool.idle[0]
        self.assertRaises(quorate.Error, self.db.put, "k", "1")
        until(lambda: self.link().pool.idle == [extra])

    def test_node_that_owes_a_write_loses_its_preference(self):
        self.start(silence=0.1)
        self.handlers["put"] = say_nothing
        with ThreadPoolExecutor() as threads:
            waiting = threads.submit(self.db.put, "k", "1")
            until(lambda: self.link().is_silent(time.monotonic()))
            self.db.put("k", "2")
            self.db.close()
        self.assertEqual([node for node, _, _ in self.seen], [0, 1])
        self.assertEqual((waiting.exception().code, waiting.exception().unknown), ("CLOSED", True))

    def test_write_of_another_thread_is_not_overtaken(self):
        self.start()
        values, held = [], []

        def hold_first(fake, guest, number, _method):
            values.append(fake.params[2])
            held.append((guest, number)) if not held else answer(guest, number, None, DONE)

        self.handlers["put"] = hold_first
        with ThreadPoolExecutor() as threads:
            calls = [threads.submit(self.db.put, "k", "1")]
            until(lambda: held)
            calls.append(threads.submit(self.db.put_many, [("k", "2"), ("k", "3")]))
            until(lambda: self.cluster().parked or len(values) > 1)
            with self.assertRaises(quorate.RequestTimeoutError) as caught:
                self.db.put("k", "never", timeout=0.2)
            self.assertEqual((caught.exception.unknown, values), (False, [b"1"]))
            answer(*held[0], None, DONE)
            [call.result() for call in calls]
        self.assertEqual(values, [b"1", b"2", b"3"])

    def at_each_step(self, call, action):
        """Repeats `call`, and runs `action` at its next point at which a signal handler can run."""
        def profile(frame, event, _argument):
            is_finalizer = "weakref" in frame.f_code.co_filename  # Python ignores its exceptions.
            if event in ("call", "c_return") and not is_finalizer and next(steps) == step:
                sys.setprofile(None)
                reached.append(step)
                action()

        self.enterContext(patch.object(_pool, "MISSES", 1))
        gc.disable()
        self.addCleanup(gc.enable)
        self.enterContext(warnings.catch_warnings(action="ignore"))
        for step in itertools.count():
            until(lambda: self.db.get("other") and not self.cluster().writes and (
                self.link().pool.idle and not self.cluster().extras))
            steps, reached, failure = itertools.count(), [], None
            try:
                sys.setprofile(profile)
                call()
            except BaseException as caught:
                failure = caught.with_traceback(None)
            finally:
                sys.setprofile(None)
            if not reached:
                return self.assertGreater(step, 20)
            yield failure

    def store_slowly(self, silence):
        """The node takes a while for the value 1, and meanwhile serves other connections."""
        def store(fake, guest, number, _method):
            if (value := fake.params[2]) == b"1":
                time.sleep(0.02)
            stored.append(value)
            answer(guest, number, None, DONE)

        self.start(1, silence=silence)
        stored, self.handlers["put"] = [], store
        return stored

    def test_write_that_is_interrupted_anywhere_is_not_overtaken_or_repeated(self):
        def interrupt():
            raise next(kinds)("from the handler")

        stored = self.store_slowly(600)
        kinds = itertools.cycle([KeyboardInterrupt, TimeoutError, ValueError])
        for failure in self.at_each_step(lambda: self.db.put("k", "1", timeout=0.2), interrupt):
            self.assertEqual(str(failure), "from the handler")
            self.db.put("k", "2")
            time.sleep(0.03)
            self.assertIn(stored, ([b"2"], [b"1", b"2"]))
            self.assertEqual(self.db.get("k").value, b"1")
            stored.clear()
        until(lambda: not self.cluster().in_flight and not self.cluster().claims)

    def test_signal_handler_can_call_the_client_anywhere(self):
        stored = self.store_slowly(0.02)
        for failure in self.at_each_step(lambda: self.db.put("k", "1"),
                                         lambda: self.db.put("k", "2")):
            self.assertIsNone(failure)
            self.assertEqual(sorted(stored), [b"1", b"2"])
            stored.clear()

    def test_exception_of_a_signal_handler_survives_the_waking_of_the_loop(self):
        def interrupt():
            raise TimeoutError("from the handler")

        self.start()
        with patch.object(_blocking, "SEND_MAX", 0):
            for call in lambda: self.db.get("k"), lambda: self.db.get_many(["k"]):
                failures = [str(one) for one in self.at_each_step(call, interrupt)]
                self.assertEqual(set(failures), {"from the handler"})

    def test_failed_node_counts_as_tried(self):
        for failure in hang_up, refuse("DAMAGED"), lambda _, guest, *__: guest.sendall(b"\xc1"):
            for read in self.each_read():
                self.handlers["get"] = failure
                self.assertEqual(read().value, b"1")
                self.assertEqual(self.seen, [(0, "get", self.is_extra), (1, "get", False)])

    def test_final_error_is_not_requested_again(self):
        for read in self.each_read():
            self.handlers["get"] = refuse("DENIED")
            self.assertRaises(quorate.DeniedError, read)
            self.assertEqual(self.seen, [(0, "get", self.is_extra)])

    def test_silent_node_is_hedged_and_left(self):
        for read in self.each_read(patience=0.5):
            self.handlers["get"], link = say_nothing, self.link()
            self.assertEqual(read().value, b"1")
            self.assertEqual(self.seen, [(0, "get", self.is_extra), (1, "get", False)])
            self.assertTrue(link.is_left)
            until(lambda: not link.pool.all and not self.cluster().in_flight)

    def test_only_node_has_the_whole_timeout_once(self):
        self.start(1, patience=0.05)
        self.handlers["get"] = say_nothing
        self.assertRaises(quorate.RequestTimeoutError, self.db.get, "k", timeout=0.5)
        self.assertEqual(self.seen, [(0, "get", True)])

    def test_only_reachable_node_keeps_its_connection(self):
        self.start(1, patience=0.05)
        self.addCleanup((mute := Fake(say_nothing)).close)
        self.cluster().directory.nodes.append(_link.Node(mute.address))
        self.fakes[0].greet = mute.greet = lambda *_: None
        self.handlers["get"] = say_nothing
        self.assertRaises(quorate.RequestTimeoutError, self.db.get, "k", timeout=2)
        self.assertEqual(self.seen[0], (0, "get", True))

    def test_unfinished_reconnection_has_an_error_code(self):
        self.start(1)
        self.fakes[0].greet, self.handlers["get"] = lambda *_: None, say_nothing
        self.assertRaises(quorate.RequestTimeoutError, self.db.get, "k", timeout=0.2)
        self.assertRaisesRegex(quorate.NetworkError, "CONNECT", self.db.get, "k", timeout=0.2)

    def test_arriving_value_is_fetched_once(self):
        def trickle(fake, guest, number, method):
            out = bytearray(b"\x94\x01\xce" + number.to_bytes(4) + b"\xc0")
            pack(out, FOUND | {"values": [{"value": bytes(100000)}]})
            for at in range(0, len(out), 10000):
                guest.sendall(out[at:at + 10000])
                time.sleep(0.1)

        for read in self.each_read(patience=0.5):
            self.handlers["get"] = trickle
            self.assertEqual(read().value, bytes(100000))
            self.assertEqual(self.seen, [(0, "get", self.is_extra)])

    def test_large_values_outlive_the_buffer_of_their_connection(self):
        self.start()
        values = [os.urandom(size) for size in (60000, 70000, 1 << 20, 300000, 5 << 20, 10)]
        rest = iter(values)
        self.handlers["get"] = lambda _, guest, number, __: answer(
            guest, number, None, FOUND | {"values": [{"value": next(rest)}]})
        entries = [self.db.get("k") for _ in values]
        self.assertTrue(all(type(entry.value) is bytes and entry.value == value
                            for entry, value in zip(entries, values)))
        self.assertEqual(self.seen[:5], [(0, "get", True)] * 5)

    def test_read_follows_an_unanswered_write(self):
        self.start()
        self.handlers["put"] = say_nothing

        async def cancel():
            put = asyncio.create_task(self.db._calls.put("k", "1"))
            await asyncio.to_thread(until, lambda: self.seen)
            await asyncio.to_thread(self.db.get, "k")
            put.cancel()
            await asyncio.wait([put])

        self.db._wait(cancel())
        self.db.get("k")
        self.assertEqual(self.seen, [(0, "put", False), (0, "get", False), (0, "get", False)])

    def test_batch_follows_earlier_writes(self):
        async def calls(db):
            await asyncio.gather(db.put("k", "1"), db.get_many(["k"]))
            await asyncio.gather(db.put_many({"k": "1"}), db.get_many(["k"]))

        self.start()
        self.db._wait(calls(self.db._calls))
        self.assertEqual([method for _, method, _ in self.seen], ["put", "get"] * 2)

    def test_exception_of_a_signal_handler_reaches_the_caller(self):
        def interrupt(*_):
            raise kind("from the handler")

        def send_signal(*_):
            until(lambda: sys._current_frames()[main].f_code.co_name == "exchange")
            signal.pthread_kill(main, signal.SIGUSR1)

        self.addCleanup(signal.signal, signal.SIGUSR1, signal.signal(signal.SIGUSR1, interrupt))
        main = threading.get_ident()
        for kind in TimeoutError, InterruptedError, KeyboardInterrupt:
            self.start()
            self.handlers["get"] = send_signal
            self.assertRaisesRegex(kind, "from the handler", self.db.get, "k")
            self.assertEqual(self.seen, [(0, "get", True)])
            self.assertFalse(self.link().pool.idle)  # Its late reply would answer the next get.
        self.start()
        kind = ValueError
        with patch("quorate._msgpack.HEAD", lambda *args: interrupt() if (
                threading.get_ident() == main) else None):
            self.assertRaisesRegex(kind, "from the handler", self.db.get, "k")

    def test_read_waits_while_a_call_looks_for_owners(self):
        for read in self.each_read():
            self.cluster().lines.join((b"default", b"k"), -1)
            with patch.object(_cluster.Cluster, "_wait_in_line", side_effect=LookupError):
                self.assertRaises(LookupError, read)
            self.assertEqual(self.seen, [])

    def test_reply_of_fallback_nodes_starts_a_search(self):
        for read in self.each_read():
            self.handlers["get"] = lambda _, guest, number, __: answer(
                guest, number, None, FOUND | {"values": [], "fallbacks": 2, "fallback_only": True})
            self.assertEqual(read().value, b"1")
            self.assertEqual(self.seen, [(0, "get", self.is_extra), (1, "get", False)])

    def test_batch_that_ends_early_leaves_nothing(self):
        self.start()
        self.handlers["get"] = say_nothing
        self.assertRaises(quorate.InvalidError, self.db.get_many, [*["a"] * 500, 5])
        self.assertRaises(TimeoutError, self.db._wait,
                          asyncio.wait_for(self.db._calls.get_many(["k"] * 300), 0.1))
        self.assertEqual(len(self.db.get_many(["a"] * 512)), 512)
        self.assertEqual(self.cluster().in_flight, 0)

    def test_close_ends_a_waiting_read(self):
        for read in self.each_read(silence=1):
            self.handlers["get"], pool = say_nothing, self.link().pool
            with ThreadPoolExecutor() as threads:
                waiting = threads.submit(read)
                until(lambda: self.seen)
                self.db.close()
                self.assertEqual(waiting.exception(15).code, "CLOSED")
            until(lambda: not pool.all)

    def test_close_leaves_a_long_batch_its_results(self):
        self.start()
        self.handlers["put"] = say_nothing
        with ThreadPoolExecutor() as pool:
            batch = pool.submit(self.db.put_many, [("k", "1")] * 30000)
            until(lambda: len(self.seen) == MANY)
            self.db.close()
            self.assertEqual([one.unknown for one in batch.exception().results],
                             [True] * MANY + [False] * (30000 - MANY))

    def test_batch_opens_nothing_after_close(self):
        async def calls(db):
            cluster, batch = db._cluster, asyncio.create_task(db.get_many(["k"]))
            await asyncio.sleep(0)
            cluster.close()
            with patch.object(_link.Node, "open", side_effect=AssertionError):
                await batch

        self.start()
        self.assertRaises(quorate.NetworkError, self.db._wait, calls(self.db._calls))

    def test_extra_connections_are_bounded_and_expire(self):
        self.start()
        self.handlers["get"] = lambda *args: time.sleep(0.01) or answer(*args[1:3], None, FOUND)
        with ThreadPoolExecutor(16) as threads, patch.object(_pool, "MISSES", 1):
            list(threads.map(self.db.get, ["k"] * 200))
        self.assertIn(len(self.fakes[0].guests), range(3, 2 + _pool.SOCKETS_MAX))
        with patch.object(_pool, "IDLE_MAX", 0):
            until(lambda: not self.link().pool.all)

    def test_refused_connection_is_optional(self):
        for greeting in ("OVERLOADED no room", {}), (None, {"cluster": "c1", "id": "another"}):
            self.start(login=("u", "p"))
            fake, pool = self.fakes[0], self.link().pool
            fake.greet = lambda guest, number: answer(guest, number, *greeting)
            pool.drop(pool.idle.pop())
            before = len(fake.guests), fake.asked.count("login")
            until(lambda: self.db.get("k") and len(fake.guests) > before[0])
            for _ in range(100):
                self.db.get("k")
            self.assertEqual((len(fake.guests) - 1, fake.asked.count("login")), before)

    def test_forked_process_leaves_the_extra_connection_alone(self):
        self.start()
        if not (child := os.fork()):
            with contextlib.suppress(quorate.Error):
                self.db.get("k")
                self.db.close()
            os._exit(0)
        os.waitpid(child, 0)
        self.assertEqual(len(self.seen), 1)
        heard = self.link().pool.idle[0].heard
        self.db.get("k")
        self.assertGreater(self.link().pool.idle[0].heard, heard)
        self.assertGreater(sum(len(fake.guests) for fake in self.fakes), 3)


class Codec(unittest.TestCase):
    def test_usual_replies_decode_as_any_other(self):
        def binary(size):
            head = b"\xc4%c" % size if size < 256 else b"\xc5" + size.to_bytes(2)
            return head + (b"\xa3dot\n" * size)[:size]

        dot, stamp = b"\xa3dot\xb200000000000000ab:7", b"\xcf" + bytes(range(3, 11))
        for number, size, expiry in (b"\n", 0, b"\xc0"), (b"\xcd\n\1", 300, stamp):
            context = b"\xa7context" + binary(size % 200 + 10)
            got = (b"\x86\xa5found\xc3\xa6values\x91\x85\xa5value" + binary(size) + dot
                   + b"\xa5stamp\xb00123456789abcdef\xa8stamp_ms" + stamp + b"\xaaexpires_ms"
                   + expiry + context + b"\xa7replies\3\xa1r\2\xa9unanimous\xc2")
            missing = b"\x86\xa5found\xc2\xa6values\x90" + context + got[-23:]
            for result in got, missing, b"\x84" + dot + context + b"\xa4acks\3\xa1w\2":
                data = b"x\x94\x01" + number + b"\xc0" + result
                (_, *wanted), size = unpack(data, 1)
                with patch("quorate._msgpack.unpack", side_effect=AssertionError):
                    reply = unpack_reply(data + b"\x94", 1)
                self.assertEqual([*map(expanded, reply)], [*wanted, size])
                for end in range(1, len(data)):
                    self.assertRaises((IndexError, Short), unpack_reply, data[:end], 1)

    def test_options_have_the_order_of_the_fast_decoder(self):
        options = {"ttl_ms": 1, "if": "present", "blind": "siblings", "context": b"c", "w": 2}
        tail = Form("put", b"b", options, 2).tail(2, "next")
        self.assertEqual(list(unpack(tail, 0)[0].items()),
                         [*reversed(options.items()), ("timeout_ms", 2000), ("owners", "next")])

    def test_endpoint_without_a_port_is_the_members_node(self):
        directory = Directory(["127.0.0.1"], _link.Way(), "")
        self.assertIs(directory.node("127.0.0.1:7400"), directory.endpoints[0])


if __name__ == "__main__":
    unittest.main(warnings="ignore")
