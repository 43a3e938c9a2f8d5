# SPDX-License-Identifier: Apache-2.0
"""The clients of conflicts.sh: conflicts.py healthy|partitioned|stale STRATEGY NAMESPACE"""
import asyncio
import contextlib
import ctypes
import itertools
import json
import os
import random
import subprocess
import sys
import time
from collections import Counter
from types import SimpleNamespace

import quorate

MODE, STRATEGY, MINORITY = sys.argv[1:]
CARTS, THINK_S, WARM_S, SECONDS = 50, 0.1, 2, 30
IDS = itertools.count()


async def arrivals(rate, seconds, act):
    """Starts act(is_measured) at random times, whether or not earlier calls have ended."""
    start, at, tasks = time.monotonic(), 0, []
    while (at := at + random.expovariate(rate)) < WARM_S + seconds:
        await asyncio.sleep(start + at - time.monotonic())
        tasks.append(asyncio.create_task(act(at >= WARM_S)))
    await asyncio.gather(*tasks)


async def announce(word, at):
    await asyncio.sleep(WARM_S + at)
    print(word)


def share(name, part, whole):
    return f"{name} {part / max(whole, 1):.1%} ({part})"


class Shop:
    def __init__(self, strategy):
        self.strategy, self.updates, self.claimed = strategy, {}, set()
        self.bucket = f"{'$redis.' * (strategy == 'set')}{strategy}-{MODE}"

    async def read(self, db, cart, r=None):
        """Returns the IDs of the versions, the union of their items, and the context."""
        if self.strategy == "set":
            return [], {int(item) for item in await db.set_members(cart, r=r)}, None
        entry = await db.get(cart, **{"latest": True} if self.strategy == "cas"
                             else {"r": r, "pr": 0})
        if entry.fallback_only and self.strategy != "union":
            raise quorate.Error("UNAVAILABLE", "no owner answered")
        values = [json.loads(value) for value in entry.values]
        items = {item for value in values for item in value[1:]}
        return [value[0] for value in values], items, entry.context if values else None

    async def write(self, db, cart, update, items, context):
        if self.strategy == "set":
            await (db.set_remove if update.removes else db.set_add)(cart, str(update.item))
            return
        items = items - {update.item} if update.removes else items | {update.item}
        condition = ("unchanged" if context else "absent") if self.strategy == "cas" else None
        await db.put(cart, json.dumps([update.id, *items]), context=context, only_if=condition)

    async def change(self, db, cart, update):
        update.parents, items, context = await self.read(db, cart)
        update.versions = len(update.parents)
        if (free := list(items - self.claimed)) and random.random() < 0.5:
            update.removes, update.item = True, random.choice(free)
            self.claimed.add(update.item)
        await asyncio.sleep(THINK_S)
        while True:
            try:
                return await self.write(db, cart, update, items, context)
            except quorate.Error as error:
                if error.code != "PRECONDITION" or update.retries == 99:
                    raise
            update.retries += 1
            await asyncio.sleep(random.uniform(1, min(10 << update.retries, 400)) / 1000)
            update.parents, items, context = await self.read(db, cart)

    async def serve(self):
        async def shopper(is_measured):
            number, start = next(IDS), time.monotonic()
            update = self.updates[number] = SimpleNamespace(
                id=number, item=number, is_measured=is_measured, removes=False, versions=0,
                retries=0, outcome="ok")
            try:
                await self.change(db.bucket(self.bucket), str(random.randrange(CARTS)), update)
            except quorate.Error as error:
                update.outcome = "unknown" if error.unknown else "refused"
                if not error.unknown:
                    self.claimed.discard(update.item)
            update.ms = 1000 * (time.monotonic() - start - THINK_S)

        async with quorate.AsyncClient() as db:
            await arrivals(10, SECONDS, shopper)

    async def report(self, db):
        stack, final, ancestors = [], set(), set()
        for cart in range(CARTS):
            versions, items, _ = await self.read(db.bucket(self.bucket), str(cart), "all")
            stack += versions
            final |= items
        while stack:
            if (number := stack.pop()) not in ancestors:
                ancestors.add(number)
                stack += self.updates[number].parents
        updates = [one for one in self.updates.values() if one.is_measured]
        outcomes = Counter(one.outcome for one in updates)
        done = [one for one in updates if one.outcome == "ok"]
        removed = [one.item for one in done if one.removes]
        reads = [one.versions for one in updates if one.versions]
        lost = sum(self.strategy != "set" and one.id not in ancestors or
                   one.item not in final and one.item not in self.claimed for one in done)
        print(self.strategy, share("lost", lost, len(done)),
              share("reappeared", len(final.intersection(removed)), len(removed)),
              *(share(name, outcomes[name], len(updates)) for name in ("refused", "unknown")),
              share("siblings", len(reads) - reads.count(1), len(reads)),
              share("retries", sum(one.retries for one in updates), len(updates)),
              f"median {sorted(one.ms for one in done)[len(done) // 2]:.1f} ms", sep=", ")


async def conflicts():
    async def side(clients):
        await asyncio.gather(*(shop.serve() for _ in range(clients)))

    def minority():
        with open(MINORITY, "rb") as namespace:  # only this thread enters it
            assert ctypes.CDLL(None).setns(namespace.fileno(), 0) == 0
        asyncio.run(side(2))

    shop = Shop(STRATEGY)
    with quorate.Client(timeout=30) as db:
        db.bucket(f"lww-{MODE}").set_properties(conflict="lww")
    await asyncio.gather(side(3), asyncio.to_thread(minority), announce("cut", 5),
                         announce("heal", 25))
    subprocess.run([f"{os.environ['QUORATE_BIN']}/quorate", "verify", "--wait=2m"], check=True,
                   stdout=subprocess.DEVNULL)
    async with quorate.AsyncClient(timeout=30) as db:
        await shop.report(db)


def dots_of(context):
    """Decodes a causal context; see node/data/key.h and node/data/clock.h."""
    def varint():
        byte = next(rest)
        return byte if byte < 128 else byte - 128 + 128 * varint()

    rest = iter(context[5:] if context else b"\0")
    for _ in range(varint()):
        actor, end = int.from_bytes(bytes(itertools.islice(rest, 8)), "little"), varint()
        counters = [*range(1, end + 1)]
        for _ in range(varint()):
            first = end + varint() + 2
            end = first + varint()
            counters += range(first, end + 1)
        yield from (f"{actor:016x}:{counter}" for counter in counters)


async def stale():
    """A read is stale if its context lacks a write that was acknowledged before it began."""
    async def request(is_measured):
        db, key = random.choice(clients), random.choice(list(written))
        with contextlib.suppress(quorate.Error):
            if random.random() < 0.5:
                written[key].append((await db.put(key, "x", blind="overwrite")).dot)
            elif is_measured:
                before, seen = written[key][:], set(dots_of((await db.get(key)).context))
                reads.append([dot not in seen for dot in before])

    async with contextlib.AsyncExitStack() as stack:
        clients = [await stack.enter_async_context(quorate.AsyncClient()) for _ in range(5)]
        written, reads = {str(key): [] for key in range(200)}, []
        for key in written:
            first = await clients[0].put(key, "x", w="all", timeout=30)
            assert first.dot in dots_of(first.context)
        await asyncio.gather(arrivals(100, 25, request), announce("cut", 0))
    print(share("reads", sum(map(any, reads)), len(reads)),
          share("miss the last", sum(any(one[-1:]) for one in reads), len(reads)), sep=", ")


asyncio.run(stale() if MODE == "stale" else conflicts())
