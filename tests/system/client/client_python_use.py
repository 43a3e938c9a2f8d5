#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The Python client on a cluster: what client/cases.json cannot say."""
from __future__ import annotations

import asyncio
import contextlib
import json
import logging
import os
import pickle
import unittest
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta

import quorate


def union(values: list[bytes]) -> str:
    return json.dumps(sorted(set().union(*map(json.loads, values))))


class Use(unittest.TestCase):
    def setUp(self) -> None:
        self.client = quorate.Client(os.environ["QUORATE_ENDPOINTS"], timeout=10)
        self.addCleanup(self.client.close)

    def test_siblings(self) -> None:
        plain = self.client.bucket("siblings")
        merging = plain.bucket("siblings", merge=lambda values: b"+".join(values))
        for value in ("b", "a", "b"):
            plain.put("k", value)
        self.assertEqual(len(plain.get("k").values), 3)
        with self.assertRaises(quorate.Error) as caught:
            plain.get("k").value
        self.assertEqual(caught.exception.code, "CONFLICT")
        self.assertEqual(merging.get("k").text, "a+b")
        plain.put("equal", "a")
        plain.put("equal", "a")
        self.assertEqual(plain.get("equal").value, b"a")

    def test_habits_of_the_language(self) -> None:
        bucket = self.client.bucket("habits", w="all")
        self.assertRegex(repr(bucket), r"^<Client 127\S+ bucket='habits' w='all'>$")
        self.assertEqual(repr(bucket.get("k")), "<Entry not found>")
        _, acks, _, _ = bucket.put_json("k", [], ttl=timedelta(hours=1))
        entry = bucket.get("k", timeout=timedelta(seconds=20))
        self.assertEqual((acks, repr(entry)), (3, "<Entry value=b'[]'>"))
        self.assertAlmostEqual(entry.versions[0]["expires_ms"] - entry.versions[0]["stamp_ms"],
                               3600000, delta=60000)
        bucket.put_many({"k": "sibling"})
        with self.assertRaisesRegex(quorate.ConflictError, "needs a merge function") as caught:
            bucket.update("k", lambda old: "new")
        self.assertIsInstance(pickle.loads(pickle.dumps(caught.exception)), quorate.ConflictError)
        with bucket.lock("lock", timedelta(hours=1), wait=timedelta(0)) as lease:
            self.assertEqual(repr(lease), "<Lease 'lock' fence=1 held=True>")
        self.assertRegex(quorate.__version__, r"^\d+\.\d+\.\d+")

    def test_update_json_loses_nothing(self) -> None:
        bucket = self.client.bucket("mistakes")
        stored = b'{"cart":[{"id":1}],"7":1,"price":0.10000000000000001}'
        bucket.put("k", stored)
        for change in (lambda old: old["cart"].append(1), lambda old: old["cart"].pop(),
                       lambda old: old.pop("7"), lambda old: old.popitem(),
                       lambda old: old.setdefault("tags", []), lambda old: old | {7: 2}):
            self.assertRaises(quorate.InvalidError, bucket.update_json, "k", change)
        self.assertEqual(bucket.get("k").values, [stored])
        self.assertEqual(bucket.update_json("k", lambda old: {8: (old.pop("price"), old["7"])}),
                         {"8": [0.1, 1]})
        self.assertEqual(bucket.update_json("k", lambda old: old["8"]), [0.1, 1])
        bucket.put("long", "[99999999999999.99]")
        self.assertRaises(quorate.InvalidError, bucket.update_json, "long", lambda old: [*old, 1])
        self.assertEqual(bucket.update_json("long", lambda old: [1]), [1])

        def meets_another_write(_: object) -> list[int]:
            bucket.put("merged", "[2]")
            return [1]

        self.client.bucket("mistakes", merge=str).update_json("merged", meets_another_write)
        self.assertEqual(sorted(bucket.get("merged").values), [b"[1]", b"[2]"])

    def test_update(self) -> None:
        bucket = self.client.bucket("update", merge=union)
        self.assertEqual(bucket.update("k", lambda value: value or "[1]"), b"[1]")
        self.assertIsNone(bucket.update("nobody", lambda value: None))
        bucket.put("k", "[2]")
        self.assertEqual(bucket.update("k", lambda value: value), b"[1, 2]")
        self.assertEqual(len(bucket.get("k").versions), 1)

    def test_update_that_meets_another_write(self) -> None:
        def change(value: bytes | None) -> bytes:
            calls.append(value)
            plain.put("k", "[2]")
            return b"[1]"

        calls: list[bytes | None] = []
        plain = self.client.bucket("meets")
        merging = self.client.bucket("meets", merge=union)
        self.assertEqual(merging.update("k", change), b"[1, 2]")
        self.assertEqual(plain.get("k").values, [b"[1, 2]"])
        self.assertEqual(plain.update("k", change), b"[1]")
        self.assertEqual(sorted(plain.get("k").values), [b"[1]", b"[2]"])
        self.assertEqual(calls, [None, b"[1, 2]"])

    def test_updates_at_the_same_time(self) -> None:
        bucket = self.client.bucket("updates", merge=union)

        def add(number: int) -> None:
            bucket.update("set", lambda value: union([value or b"[]", b"[%d]" % number]))

        with ThreadPoolExecutor(16) as threads:
            list(threads.map(add, range(32)))
        self.assertEqual(json.loads(bucket.get("set").text or ""), list(range(32)))

    def test_more_updates_than_a_key_may_have_siblings(self) -> None:
        async def add_all() -> None:
            bucket = quorate.AsyncClient(timeout=20).bucket("crowd", merge=union)
            await asyncio.gather(*(
                bucket.update("k", lambda old, n=n: union([old or b"[]", b"[%d]" % n]))
                for n in range(150)))

        asyncio.run(add_all())
        self.assertEqual(self.client.bucket("crowd", merge=union).get("k").json, list(range(150)))

    def test_compare_and_set_and_locks_lose_no_increment(self) -> None:
        async def locked(bucket: quorate.AsyncClient) -> int:
            async with await bucket.lock("lock", 600) as lease:
                await bucket.update_json("guarded", lambda old: (old or 0) + 1)
                return lease.fence

        async def count() -> None:
            bucket = quorate.AsyncClient(timeout=20).bucket("increments")
            numbers = await asyncio.gather(*(
                bucket.update_json("n", lambda old: (old or 0) + 1, only_if="unchanged")
                for _ in range(30)))
            self.assertEqual(sorted(numbers), list(range(1, 31)))
            fences = await asyncio.gather(*(locked(bucket) for _ in range(8)))
            self.assertEqual(sorted(fences), list(range(1, 9)))
            self.assertEqual((await bucket.get("guarded")).json, 8)

        asyncio.run(count())

    def test_a_renewal_in_flight_does_not_revive_a_released_lease(self) -> None:
        async def race() -> None:
            lease = await quorate.AsyncClient(timeout=20).bucket("race").lock("lock", 600)

            async def renew() -> None:
                with contextlib.suppress(quorate.PreconditionError):
                    await lease.renew()
                self.assertFalse(lease.held)

            await asyncio.gather(renew(), lease.release())
            self.assertFalse(lease.held)

        asyncio.run(race())

    def test_whole_hash_of_several_pages(self) -> None:
        bucket = self.client.bucket("$redis.pages")
        with ThreadPoolExecutor(16) as threads:
            list(threads.map(lambda n: bucket.hash_put("h", str(n), "v"), range(300)))
        self.assertEqual(bucket.expire_whole("h", 3600), 300)
        self.assertEqual(bucket.delete_whole("h"), 300)
        self.assertEqual(bucket.hash_fields("h"), {})

    def test_many_keys(self) -> None:
        names = [b"%05d" % number for number in range(2500)]

        async def both() -> list[bytes]:
            async with quorate.AsyncClient(os.environ["QUORATE_ENDPOINTS"], timeout=10) as client:
                bucket = client.bucket("many")
                for at in range(0, len(names), 100):
                    await asyncio.gather(*(bucket.put(name, b"") for name in names[at:at + 100]))
                return [name async for name in bucket.keys()]

        self.assertEqual(asyncio.run(both()), names)
        bucket = self.client.bucket("many")
        self.assertEqual(list(bucket.keys(after="01499", prefix="01")), names[1500:2000])

    def test_watch(self) -> None:
        bucket = self.client.bucket("watched")
        feed = bucket.watch(prefix="a")
        cursor = next(feed).cursor
        bucket.put("b", "outside")
        bucket.put("a1", "one", w="all")
        put = next(event for event in feed if event.kind == "put")
        self.assertEqual((put.key, put.entry.text, put.later), (b"a1", "one", ()))
        feed.close()
        bucket.delete("a1", context=put.entry.context, w="all")
        resumed = bucket.watch(prefix="a", cursor=cursor)
        self.assertEqual(next(event for event in resumed if event.kind == "delete").key, b"a1")
        for wrong in ({"cursor": cursor}, {"cursor": b""}, {"part": (2, 2)}):
            with self.assertRaisesRegex(quorate.Error, "^INVALID"):
                next(bucket.watch(**wrong))

    def test_watch_shows_later_values(self) -> None:
        while True:  # until the node that answers has the bucket's properties
            feed = self.client.bucket("outlived").watch(snapshot=True)
            put = next(event for event in feed if event.kind == "put")
            feed.close()
            if len(put.entry.values) == 1:
                break
        self.assertEqual(put.entry.text, "winner")
        self.assertEqual([(version["value"], version["expires_ms"]) for version in put.later],
                         [(b"loser", None)])

    def test_watch_ends_with_its_client(self) -> None:
        async def watch() -> None:
            client = quorate.AsyncClient(os.environ["QUORATE_ENDPOINTS"], timeout=10)
            async for event in client.bucket("$redis.watched").watch(snapshot=True, marks=0.001):
                events.append(event)
                if event.kind == "mark":
                    await client.close()

        events: list[quorate.Event] = []
        self.client.bucket("$redis.watched").hash_add("cart", "tea", 2, w="all")
        with self.assertRaisesRegex(quorate.Error, "^CLOSED"):
            asyncio.run(watch())
        put = next(event for event in events if event.kind == "put")
        self.assertEqual((put.key, put.type, put.field, put.entry.text),
                         (b"cart", "hash", b"tea", "2"))
        self.assertEqual([event.kind for event in events if put.hash in event.hashes],
                         ["reset", "sweep"])

    def test_log_handler_with_the_documented_filter(self) -> None:
        handler, root = logging.Handler(), logging.getLogger()
        handler.emit = lambda record: self.client.bucket("log").put(record.name, record.msg)
        handler.addFilter(lambda record: record.name not in ("quorate", "asyncio"))
        self.addCleanup(root.setLevel, root.level)
        self.addCleanup(root.removeHandler, handler)
        root.setLevel(logging.DEBUG)
        root.addHandler(handler)
        logging.getLogger("app").info("the client's first call")
        self.assertEqual(self.client.bucket("log").get("app").text, "the client's first call")

    def test_ids_are_texts(self) -> None:
        status = self.client.status(os.environ["QUORATE_ENDPOINTS"].split(",")[1])
        self.assertEqual((status["name"], len(status["id"])), ("n2", 16))
        self.client.put("id", "1")
        self.assertRegex(self.client.get("id").versions[0]["dot"], "^[0-9a-f]{16}:[0-9]+$")


if __name__ == "__main__":
    unittest.main()
