# SPDX-License-Identifier: Apache-2.0
"""adapter.py Client|AsyncClient: the Python adapter of clients.py."""
import asyncio
import contextlib
import inspect
import itertools
import os
import sys
import threading
import time

import quorate

IS_ASYNC = sys.argv[1] == "AsyncClient"
IS_BUSY = bool(os.environ.get("ADAPTER_BUSY"))  # from its start, rather than its tenth call


async def done(result):
    return await result if inspect.isawaitable(result) else result


async def first(items):
    return await anext(items, None) if IS_ASYNC else next(items, None)


def increment(old):
    return str(int(old or 0) + 1)


def judge(is_right):
    return "ok" if is_right else "wrong"


def judge_entry(entry):
    return "fallback" if entry.fallback_only else judge(entry.text == "100")


async def update(bucket, key):
    outcomes = ["ok"]
    await done(bucket.update(key, increment, on_fallback=lambda: outcomes.append("fallback")))
    return outcomes[-1]


async def who(bucket, key):
    written = await done(bucket.put(key, "101"))
    return f"ok {written.fallbacks} {(await done(bucket.get(key))).fallbacks}"


async def burst(bucket, key):
    outcomes = await asyncio.gather(*(outcome_of(call("add", bucket, key)) for _ in range(1500)))
    return "".join(" ".join(outcome.split()[:2]) + " ; " for outcome in outcomes)


async def call(command, bucket, key):
    start, *judges = {
        "get": [lambda: bucket.get(key), judge_entry],
        "get_strict": [lambda: bucket.get(key, strict=True), judge_entry],
        "get_pr0": [lambda: bucket.get(key, pr=0), judge_entry],
        "get_latest": [lambda: bucket.get(key, latest=True), judge_entry],
        "get_many": [lambda: bucket.get_many([key] * 8),
                     lambda entries: min(map(judge_entry, entries), key="ok".__eq__)],
        "counter_get": [lambda: bucket.counter_get(key), lambda total: judge(total == 100)],
        "members": [lambda: bucket.set_members(key), lambda all: judge(all == {b"100"})],
        "keys": [lambda: first(bucket.keys(prefix=key)), lambda one: judge(one == key.encode())],
        "watch": [lambda: first(bucket.watch(prefix=key)), judge],
        "where": [lambda: bucket.get(key, explain=True), lambda one: one.explain["coordinator"]],
        "put": [lambda: bucket.put(key, "101")],
        "put_strict": [lambda: bucket.put(key, "101", strict=True)],
        "put_many": [lambda: bucket.put_many({key: "101"})],
        "delete": [lambda: bucket.delete(key, strict=True)],
        "expire": [lambda: bucket.expire(key, 3600)],
        "create": [lambda: bucket.put(key, "101", only_if="absent")],
        "update": [lambda: update(bucket, key), str],
        "cas": [lambda: bucket.update(key, increment, only_if="unchanged")],
        "add": [lambda: bucket.add(key)],
        "set_add": [lambda: bucket.set_add(key, "101")],
        "hash_add": [lambda: bucket.hash_add(key, "f")],
        "delete_whole": [lambda: bucket.delete_whole(key)],
        "lock": [lambda: bucket.lock(key, 3600, wait=0)],
        "who": [lambda: who(bucket, key), str],
        "burst": [lambda: burst(bucket, key), str],
    }[command]
    result = await done(start())
    return judges[0](result) if judges else "ok"


def union(values):
    return bytes(sorted(set(b"".join(values))))


async def call_with_value(command, bucket, key, value):
    def change(old):
        results[:] = [old or b""]
        return value if command == "swap" else union([old or b"", value.encode()])

    outcome, results = "ok", []
    result = await done({
        "read": lambda: bucket.get(key),
        "latest": lambda: bucket.get(key, latest=True),
        "write": lambda: bucket.put(key, value, blind="overwrite"),
        "claim": lambda: bucket.put(key, value, only_if="absent"),
        "remove": lambda: bucket.delete(key),
        "append": lambda: bucket.update(key, change),
        "swap": lambda: bucket.update(key, change, only_if="unchanged"),
        "count": lambda: bucket.add(key),
    }[command]())
    if command in ("read", "latest"):
        outcome, results = "fallback" if result.fallback_only else "ok", result.values
    return f"{outcome} {result if command == 'count' else b' '.join(results).decode()}"


async def outcome_of(work):
    try:
        return await work
    except quorate.Error as error:
        return f"{'unknown' if error.unknown else 'refused'} {error}"
    except TimeoutError:
        return "unknown TIMEOUT cancelled"


def keep_reading(adapter, client):
    """A blocking client has extra connections only while it is busy, so this reads other keys."""
    for number in itertools.takewhile(lambda _: adapter.client is client, itertools.count()):
        with contextlib.suppress(quorate.Error):
            client.bucket("background").get(str(number % 64))
        time.sleep(0.02)


def trace_attempts():
    """Adds a letter to the file `attempts` for each request of a case that borrows an extra
    connection: y if it succeeded in the calling thread, and n if the loop took it over."""
    def attempt(*args):
        has_succeeded = original(*args)
        if threading.current_thread() is threading.main_thread():
            trace.write(b"y" if has_succeeded else b"n")
        return has_succeeded

    trace = open(os.path.join(os.environ["TMPDIR"], "attempts"), "ab", buffering=0)
    extra = quorate._blocking.Extra
    original, extra.attempt = extra.attempt, attempt


class Adapter:
    client = cancel = None
    calls = 0

    async def open(self, endpoints, timeout, cancel, discover, secrets, password):
        await done(self.client and self.client.close())
        self.cancel, self.calls, self.discovers = int(cancel) / 1000 or None, 0, discover == "1"
        self.client = getattr(quorate, sys.argv[1])(
            endpoints, timeout=not IS_ASYNC and self.cancel or int(timeout) / 1000,
            discover=discover == "1", login=None if password == "-" else ("app", password),
            **{} if secrets == "-" else {"secrets": secrets})
        if IS_BUSY:
            self.get_busy()
        return "ok"

    def get_busy(self):
        if self.discovers and not IS_ASYNC:
            threading.Thread(target=keep_reading, args=(self, self.client), daemon=True).start()

    async def obey(self, command, *words):
        if command == "open":
            return await self.open(*words)
        self.calls += 1
        if self.calls == 10 and not IS_BUSY:
            self.get_busy()
        async with asyncio.timeout(self.cancel):
            if len(words) == 3:
                bucket = self.client.bucket(words[0], merge=union)
                return await call_with_value(command, bucket, *words[1:])
            return await call(command, self.client.bucket(words[0], merge=max), words[1])

    async def serve(self):
        while line := await asyncio.to_thread(sys.stdin.readline):
            print(await outcome_of(self.obey(*line.split())), flush=True)


if hasattr(quorate, "_pool"):  # since 1.0
    quorate._pool.MISSES = 1
if hasattr(quorate, "_blocking") and not IS_ASYNC:  # since 2.0
    trace_attempts()
asyncio.run(Adapter().serve())
