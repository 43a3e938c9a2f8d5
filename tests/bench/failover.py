# SPDX-License-Identifier: Apache-2.0
"""The clients and the report of failover.sh.

    failover.py run KIND SWITCH NUMBER,HOST,PID...    writes $TMPDIR/result.json
    failover.py report CASE...                        reads $TMPDIR/CASE/result.json

A wait lasts from a client's first attempt until an attempt succeeds. Clients repeat a failed
request at the same node after 20 ms, and never use the sick node.
"""
import asyncio
import itertools
import json
import os
import random
import signal
import subprocess
import sys
import time
from collections import Counter, defaultdict
from pathlib import Path

import quorate

FOLDER = Path(os.environ["TMPDIR"])
FAULT_SECONDS = 2.8, 15  # shorter and longer than gossip needs to declare a node dead
AFTER_SECONDS = 3  # for which the clients continue after a fault
PATIENCE = 20  # seconds, after which a client gives up
CLIENTS, ITEMS, ROLLBACK_KEYS = 10, 60, 40
NUMBERS = itertools.count()
now = time.monotonic


class Failed(Exception):
    pass


class Node:
    """Keeps idle connections, so that each concurrent request has one of its own."""

    def __init__(self, word):
        self.number, self.host, pid = word.split(",")
        self.pid = int(pid)
        self.idle = defaultdict(list)
        self.native = quorate.AsyncClient(f"{self.host}:7400", discover=False)

    async def exchange(self, kind, request, read):
        """`kind` is "http", or the number of a Redis database."""
        if self.idle[kind]:
            reader, writer = self.idle[kind].pop()
        else:
            port = 7403 if kind == "http" else 6379
            reader, writer = await asyncio.open_connection(self.host, port)
            if port == 6379:
                writer.write(b"SELECT %d\r\n" % kind)
                await reader.readline()
        writer.write(request.encode())
        try:
            result = await read(reader)
        except BaseException:
            writer.close()
            raise
        self.idle[kind].append((reader, writer))
        return result

    async def redis(self, command, database=0):
        async def read(reader):
            line = (await reader.readuntil(b"\r\n")).decode().strip()
            if line[0] == "-":
                raise Failed(line)
            if line[0] != "$":
                return line[1:]
            return None if line == "$-1" else (await reader.readline()).decode().strip()

        return await self.exchange(database, command + "\r\n", read)

    async def dynamo(self, action, **fields):
        async def read(reader):
            head = (await reader.readuntil(b"\r\n\r\n")).lower()
            answer = await reader.readexactly(int(head.split(b"content-length:")[1].split()[0]))
            if head.split()[1] != b"200":
                raise Failed(answer.decode())
            return json.loads(answer)

        body = json.dumps({"TableName": "items", **fields})
        return await self.exchange("http", (
            f"POST / HTTP/1.1\r\nHost: {self.host}\r\nX-Amz-Target: DynamoDB_20120810.{action}\r\n"
            f"Content-Length: {len(body)}\r\n\r\n{body}"), read)

    async def put_item(self, key, value="v"):
        await self.dynamo("PutItem", Item={"k": {"S": key}, "v": {"S": value}})

    async def get_item(self, key, **more):
        answer = await self.dynamo("GetItem", Key={"k": {"S": key}}, **more)
        return answer.get("Item", {}).get("v", {}).get("S")

    async def put_if_absent(self, key):
        try:
            await self.native.put(key, "v", only_if="absent")
        except quorate.PreconditionError:
            pass  # an earlier attempt has taken effect

    async def get_native(self, key):
        entry = await self.native.bucket("lww").get(key)
        return entry.text if entry.found else None

    async def command(self, *words):
        process = await asyncio.create_subprocess_exec(
            os.environ["QUORATE_BIN"] + "/quorate", *words, "-e", f"{self.host}:7400",
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        output = (await process.communicate())[0].decode()
        if process.returncode:
            raise Failed(output)
        return output


REQUESTS = {
    "Redis SET": lambda node, key: node.redis(f"SET {key} v"),
    "Redis SET NX": lambda node, key: node.redis(f"SET {key} v NX"),
    "native put": lambda node, key: node.native.put(key, "v"),
    "native conditional put": Node.put_if_absent,
    "PutItem": Node.put_item,
    "GetItem": lambda node, key: node.get_item(f"item{int(key[1:]) % ITEMS}"),
}
CONDITIONAL = "Redis SET NX", "native conditional put", "PutItem"

# A write, a read, and the seconds over which the clients start. Database 1 is strict.
REGISTERS = {
    "Redis": (lambda node, key, value: node.redis(f"SET {key} {value}", 1),
              lambda node, key: node.redis(f"GET {key}", 1), 0),
    "native": (lambda node, key, value: node.native.bucket("lww").put(key, value),
               Node.get_native, 0.5),
    "DynamoDB": (Node.put_item, lambda node, key: node.get_item(key, ConsistentRead=True), 4),
}


def new_key():
    return f"k{next(NUMBERS)}"


async def repeat(call, *arguments, failures=None, patience=PATIENCE):
    """Returns the first result. Appends the time and the text of each failure to `failures`."""
    until = now() + patience
    while True:
        try:
            return await asyncio.wait_for(call(*arguments), patience)
        except (Failed, quorate.Error, OSError, EOFError, asyncio.TimeoutError) as error:
            if failures is not None:
                failures.append((now(), str(error)))
            if now() > until:
                raise Failed(f"no success in {patience} s: {error}") from None
        await asyncio.sleep(0.02)


class Traffic:
    """Light traffic of every kind. Each write has a new key, so that all shards are used."""

    def __init__(self, nodes, seconds):
        self.until, self.lag = now() + seconds, 0
        self.waits, self.failures = defaultdict(list), defaultdict(list)
        self.done = asyncio.gather(self.watch_self(), *(
            self.client(name, nodes[i % len(nodes)]) for i in range(CLIENTS) for name in REQUESTS))

    async def watch_self(self):
        while (began := now()) < self.until:
            await asyncio.sleep(0.02)
            self.lag = max(self.lag, now() - began - 0.02)

    async def client(self, name, node):
        while now() < self.until:
            began = now()
            try:
                await repeat(REQUESTS[name], node, new_key(), failures=self.failures[name])
            except Failed:
                pass  # the wait shows it
            self.waits[name].append(now() - began)
            await asyncio.sleep(random.uniform(0.2, 0.8))

    def result(self):
        return {"waits": {name: max(waits) for name, waits in self.waits.items()},
                "requests": sum(map(len, self.waits.values())), "lag": self.lag,
                "errors": [text for own in self.failures.values() for _, text in own]}


async def overwrite(api, node, key, delay):
    """Writes "old", then "new". Returns whether a read then shows "new"."""
    write, read, _ = REGISTERS[api]
    await asyncio.sleep(delay)
    try:
        await repeat(write, node, key, "old")
        await repeat(write, node, key, "new")
        return await repeat(read, node, key) == "new"
    except Failed:
        return False


def set_fault(kind, switch, node, is_on):
    disk = FOLDER / f"n{node.number}.disk"
    if kind == "pause":
        os.kill(node.pid, signal.SIGSTOP if is_on else signal.SIGCONT)
    elif kind == "cut":
        subprocess.run(["ip", "-n", switch, "link", "set", f"p{node.number}",
                        "master", "b1" if is_on else "b0"], check=True)
    elif is_on:
        disk.write_text("300" if kind == "slow" else "1000000000")
    else:
        disk.unlink()


async def settle(node):
    async def look():
        await asyncio.sleep(0.5)
        await node.command("cluster", "status")
        await node.command("verify", "--wait", "10s")

    await repeat(look, patience=90)


async def fault(kind, switch, sick, others, seconds):
    keys = [(api, others[i % len(others)], new_key(), spread * i / ROLLBACK_KEYS)
            for api, (_, _, spread) in REGISTERS.items() for i in range(ROLLBACK_KEYS)]
    await asyncio.gather(*(repeat(REGISTERS[api][0], node, key, "first")
                           for api, node, key, _ in keys))
    await Traffic([sick, *others], 1).done
    set_fault(kind, switch, sick, True)
    began = now()
    traffic = Traffic(others, seconds + AFTER_SECONDS)
    overwritten = asyncio.gather(*(overwrite(*key) for key in keys))
    await asyncio.sleep(seconds)
    await asyncio.to_thread(set_fault, kind, switch, sick, False)  # must not delay the clients
    await traffic.done
    keys = list(itertools.compress(keys, await overwritten))
    await settle(others[0])
    values = await asyncio.gather(*(repeat(REGISTERS[api][1], node, key)
                                    for api, node, key, _ in keys))
    failed = [at - began for name in CONDITIONAL for at, _ in traffic.failures[name]]
    return traffic.result() | {
        "checked": len(keys), "last_failure": max(failed, default=0),
        "rolled_back": [key[0] for key, value in zip(keys, values) if value != "new"]}


async def redis_order(nodes, seconds, errors):
    """Returns the number of checks, and how many failed. Concurrent increments of a key must get
    different totals, and a read must show the last write, whichever nodes they use."""
    until, totals, reads = now() + seconds, Counter(), Counter()

    async def increment(key, node):
        totals[key, await node.redis(f"INCR count{key}")] += 1

    async def alternate(key, node):
        value = new_key()
        await random.choice(nodes).redis(f"SET order{value} old")
        await node.redis(f"SET order{value} new")
        reads[await random.choice(nodes).redis(f"GET order{value}") == "new"] += 1

    async def client(step, key, node):
        while now() < until:
            try:
                await step(key, node)
            except Failed as error:
                errors.append(str(error))
            await asyncio.sleep(0.2 - now() % 0.2)  # the clients of a key collide

    await asyncio.gather(*(client(step, key, node) for step in (increment, alternate)
                           for key in range(8) for node in nodes))
    return totals.total() + reads.total(), totals.total() - len(totals) + reads[False]


async def control(kind, nodes):
    seconds, errors, load = 4 * int(os.environ.get("RUNS", 5)), [], None
    if kind == "slow":
        for node in nodes:
            set_fault(kind, None, node, True)
    if kind == "load":
        load = asyncio.ensure_future(nodes[0].command(
            "bench", "write", "--duration", str(seconds), "--depth", "16", "--keys", "1000000",
            "--format", "json"))
    traffic = Traffic(nodes, seconds)
    checks, disorders = await redis_order(nodes, seconds, errors)
    await traffic.done
    result = traffic.result()
    result["requests"] += checks
    result["errors"] += errors
    if load:
        result["load"] = json.loads(await load)
    stalls = sum(log.read_text().count("the disk is stalled") for log in FOLDER.glob("n*.log"))
    return result | {"checks": checks, "disorders": disorders, "stalls": stalls}


async def run(kind, switch, *words):
    nodes = [Node(word) for word in words]
    first = nodes[0]
    await settle(first)
    await repeat(first.command, "bucket", "set", "$redis.1", "--strict", "yes")
    await repeat(first.command, "bucket", "set", "lww", "--conflict", "lww", "--strict", "yes")
    await repeat(lambda: first.dynamo(
        "CreateTable", BillingMode="PAY_PER_REQUEST",
        KeySchema=[{"AttributeName": "k", "KeyType": "HASH"}],
        AttributeDefinitions=[{"AttributeName": "k", "AttributeType": "S"}]))
    await asyncio.gather(*(repeat(first.put_item, f"item{i}") for i in range(ITEMS)))
    if kind in ("slow", "regions", "load"):
        await Traffic(nodes, 3).done
        results = [await control(kind, nodes)]
    else:
        results = []
        for turn, seconds in enumerate(FAULT_SECONDS * int(os.environ.get("RUNS", 5))):
            sick = nodes[-1 - turn % len(nodes)]
            others = [node for node in nodes if node is not sick]
            results.append(await fault(kind, switch, sick, others, seconds))
    (FOLDER / "result.json").write_text(json.dumps(results))


def table(heading, rows):
    if len(heading) > 2:
        print()
        for row in heading, ["---"] + ["---:"] * (len(heading) - 1), *rows:
            print("|", " | ".join(map(str, row)), "|")


def report(*cases):
    files = {case: FOLDER / case / "result.json" for case in cases}
    results = {case: json.loads(file.read_text()) for case, file in files.items() if file.exists()}
    healthy = {case: own[0] for case, own in results.items() if "checks" in own[0]}
    faults = {case: own for case, own in results.items() if case not in healthy}
    misses = [f"{case} did not finish" for case in cases if case not in results]

    def limited(title, limit, kinds, value_of, of=faults):
        """A row. The limit applies to these kinds of cases."""
        values = {case: round(value_of(own), 2) for case, own in of.items()}
        misses.extend(f"{case}: {title}: {value}, limit {limit}" for case, value in values.items()
                      if value > limit and case.split("-")[0] in kinds)
        return [title, limit, *values.values()]

    def plain(title, value_of, of=faults):
        return [title, "", *map(value_of, of.values())]

    every = "pause", "cut", "disk", "slow", "regions", "load"
    table(["Worst of all runs", "Limit", *faults], [
        *(limited(f"{api} keys that returned to an older value", 0, every,
                  lambda own: sum(one["rolled_back"].count(api) for one in own))
          for api in REGISTERS),
        plain("Keys checked", lambda own: sum(one["checked"] for one in own)),
        *(limited(f"Longest wait, {name} (s)", *((1, every) if name == "GetItem" else
                                                 (1.5, ("pause", "cut"))),
                  lambda own: max(one["waits"][name] for one in own)) for name in REQUESTS),
        limited("Last failed conditional write (s into the fault; limit for disks)", 10, ("disk",),
                lambda own: max(one["last_failure"] for one in own)),
        plain("Failed attempts", lambda own: sum(len(one["errors"]) for one in own)),
        plain("Requests", lambda own: sum(one["requests"] for one in own)),
        plain("Longest delay within the clients' own process (s)",
              lambda own: round(max(one["lag"] for one in own), 2))])
    table(["Healthy clusters", "Limit", *healthy], [
        plain("Requests", lambda one: one["requests"], healthy),
        plain("Failed attempts", lambda one: len(one["errors"]), healthy),
        plain("Longest wait (s)", lambda one: round(max(one["waits"].values()), 2), healthy),
        plain("Checks of the Redis write order", lambda one: one["checks"], healthy),
        limited("Writes out of order", 0, every, lambda one: one["disorders"], healthy),
        limited("Disks reported as stalled", 0, every, lambda one: one["stalls"], healthy),
        plain("Background writes per second; failed", lambda one:
              "{rate:.0f}; {failed}".format(**one["load"]) if "load" in one else "", healthy)])
    print()
    for case, own in results.items():
        texts = Counter("".join(letter for letter in text if not letter.isdigit())[:160]
                        for one in own for text in one["errors"])
        for text, count in texts.most_common(2):
            print(f"{case}: {count} times: {text}")
    print(*(f"FAIL: {miss}" for miss in misses) if misses else ["all limits are met"], sep="\n")
    return bool(misses)


if __name__ == "__main__":
    sys.exit(asyncio.run(run(*sys.argv[2:])) if sys.argv[1] == "run" else report(*sys.argv[2:]))
