# SPDX-License-Identifier: Apache-2.0
"""The HTTP, Redis and DynamoDB clients of cluster.sh, and their checker.

    load.py ports                 prints the first of 50 free ports
    load.py create PORT_FILE...   creates the table
    load.py run PORT_FILE...      writes until SIGTERM, then saves what was acknowledged
    load.py verify PORT_FILE...   compares a cluster with that record
    load.py mirror FEED           compares the events of a feed with it
    load.py progress              checks the counts in it
    load.py growth BEGAN ENDED    checks that the sampled resources have stopped growing

Each key belongs to one workload, which reads the key before it writes again, so no loss is
overwritten unseen. A sloppy quorum may be stale for a while; a wrong value that stays is a loss.
The four applications use a strict database, where a single wrong reply is a failure.
"""
import fileinput
import http.client
import json
import pickle
import random
import signal
import socket
import statistics
import sys
import threading
import time
from collections import Counter, defaultdict
from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import closing, suppress
from pathlib import Path
from typing import Any

KEYS = 200
PAUSE_S = 0.6
PATIENCE_S = 180
BURST_S = 0.9
TIMEOUT_S = 15
PADDING = ' {"status": "shipped", "carrier": "post", "note": "leave it at the door"}' * 4
FAILURES = (OSError, http.client.HTTPException)
WRONG_REPLIES = (AssertionError, LookupError, ValueError)


class Refused(OSError):
    """A Redis error that promises that nothing was written."""


def port(name):
    """Clients rarely pick a sick node, or all of them would soon wait for it."""
    files = sys.argv[2:]
    weights = [0.05 if Path(f"{each}.sick").exists() else 1 for each in files]
    lines = Path(random.choices(files, weights)[0]).read_text().split()
    return int(dict(line.split("=") for line in lines)[name].rsplit(":", 1)[1])


def web(method, path, body=None, headers=()):
    with closing(http.client.HTTPConnection("127.0.0.1", port("http"), TIMEOUT_S)) as link:
        link.request(method, path, body, dict(headers))
        reply = link.getresponse()
        text = reply.read()
    if reply.status >= 300 and (method, reply.status) != ("GET", 404):
        raise OSError(text)
    return reply, text


def dynamo(action, **body):
    return json.loads(web("POST", "/", json.dumps(body),
                          {"X-Amz-Target": f"DynamoDB_20120810.{action}"})[1])


def redis_reply(replies, nested=False):
    line = replies.readline()
    if line == b"$-1\r\n":
        return b"0"
    if line.startswith(b"$"):
        line = b"+" + replies.readline()
    if line.startswith((b"-CLUSTERDOWN", b"-TRYAGAIN")) and not nested:
        raise Refused(line)
    if line[:1] not in (b"+", b":", b"*") or not line.endswith(b"\n"):
        raise OSError(line)
    if line.startswith(b"*"):
        return [redis_reply(replies, True) for _ in range(int(line[1:]))]
    return line[1:]


def redis(*commands):
    """Returns the last reply."""
    with socket.create_connection(("127.0.0.1", port("redis")), TIMEOUT_S) as link:
        link.sendall("".join(f"{command}\r\n" for command in commands).encode())
        with link.makefile("rb") as replies:
            return [redis_reply(replies) for _ in commands][-1]


def strict_redis(*commands: str) -> Any:
    return redis("SELECT 1", *commands)


def is_fault_imminent() -> bool:
    return time.time() < Path("imminent").stat().st_mtime + BURST_S


def number(value):
    return int(value.split()[0])


def unique():
    return time.monotonic_ns() // 1000  # a score has only 53 bits


def item(key):
    return {"TableName": "orders", "Key": {"id": {"S": str(key)}}}


def item_number(reply):
    return int(reply["Item"]["n"]["N"]) if "Item" in reply else 0


class Register:
    """Each key holds a number. Writing 0 deletes it."""

    feed = "redis"
    is_strict = False

    def __init__(self):
        self.acknowledged = Counter()
        self.uncertain = defaultdict(list)  # failed writes, which may take effect at any time
        self.writes = self.refused = 0
        self.wrong = set()  # these keys are left alone, as evidence

    def keys(self) -> Iterable[int]:
        return range(KEYS)

    def allows(self, key, value):
        return value == self.acknowledged[key] or value in self.uncertain[key]

    def next_value(self, key):
        return 0 if random.random() < 0.1 else unique()

    def report(self, key, found):
        self.wrong.add(key)
        print(f"{time.strftime('%T')} {type(self).__name__} {key}: read {found!r}, acknowledged "
              f"{self.acknowledged[key]}, uncertain {self.uncertain[key]}", flush=True)

    def check(self, key):
        deadline = time.monotonic() + PATIENCE_S / 2 ** len(self.wrong)  # bounds the total wait
        while True:
            try:
                found = self.read(key)
                if self.allows(key, found):
                    return True
                if self.is_strict:
                    deadline = 0
            except FAILURES as error:
                found = error
            except WRONG_REPLIES as error:
                found, deadline = error, 0
            if time.monotonic() > deadline:
                self.report(key, found)
                return False
            time.sleep(PAUSE_S)

    def count_failure(self, key: int, value: int, error: Exception) -> None:
        if isinstance(error, (Refused, ConnectionRefusedError, FileNotFoundError)):
            self.refused += 1
        else:
            self.uncertain[key].append(value)

    def update(self, key: int) -> None:
        value = self.next_value(key)
        try:
            self.write(key, value)
        except FAILURES as error:
            self.count_failure(key, value, error)
        else:
            self.acknowledged[key] = value
            self.writes += 1

    def step(self) -> None:
        key = random.randrange(KEYS)
        if key not in self.wrong and self.check(key):
            self.update(key)


class Total(Register):
    """Each write adds 1."""

    def allows(self, key, value):
        return 0 <= value - self.acknowledged[key] <= len(self.uncertain[key])

    def next_value(self, key):
        return self.acknowledged[key] + 1


class Http(Register):
    feed = "web"

    def mirrored(self, key, values):
        return values[str(key), None]

    def read(self, key):
        reply, text = web("GET", f"/kv/web/{key}")
        self.context = reply.getheader("Quorate-Context")
        return 0 if reply.status == 404 else number(text)

    def write(self, key, value):
        with open("samples", "a") as samples:
            print(int(time.time()), "context_bytes", len(self.context), "all", file=samples)
        web("PUT" if value else "DELETE", f"/kv/web/{key}", f"{value}{PADDING}" if value else None,
            {"Quorate-Context": self.context})


class RedisString(Register):
    def mirrored(self, key, values):
        return values[f"string{key}", None]

    def read(self, key):
        return number(redis(f"GET string{key}"))

    def write(self, key, value):
        redis(f"SET brief{value} x EX 5")  # the disk fills unless these are removed
        redis(f"SET string{key} '{value}{PADDING}' EX 1000000" if value else f"DEL string{key}")


class RedisHash(Register):
    def mirrored(self, key, values):
        return values[f"hash{key % 20}", str(key)]

    def read(self, key):
        return number(redis(f"HGET hash{key % 20} {key}"))

    def write(self, key, value):
        redis(f"HSET hash{key % 20} {key} {value}" if value else f"HDEL hash{key % 20} {key}")
        renew(f"hash{key % 20}")


class RedisCounter(Total):
    def mirrored(self, key, values):
        return values[f"counter{key}", None]

    def read(self, key):
        return number(redis(f"GET counter{key}"))

    def write(self, key, value):
        redis(f"INCR counter{key}")
        renew(f"counter{key}")


def renew(name):
    with suppress(*FAILURES):  # the preceding write must survive either way
        redis(f"EXPIRE {name} 1000000")


class RedisSortedSet(Register):
    def mirrored(self, key, values):
        return values[f"sorted{key % 20}", str(key)]

    def read(self, key):
        """The score order is a separate index, which must agree with the member's record."""
        ask = strict_redis if self.is_strict else redis
        score = number(ask(f"ZSCORE sorted{key % 20} {key}"))
        listed = list(map(number, ask(f"ZRANGE sorted{key % 20} 0 -1 WITHSCORES")))
        members, scores = listed[::2], listed[1::2]
        own = [value for member, value in zip(members, scores) if member == key]
        if scores != sorted(scores) or own != ([score] if score else []):
            raise OSError(f"the score is {score}, but the range is {listed}")
        return score

    def write(self, key, value):
        redis(f"ZADD sorted{key % 20} {value} {key}" if value else f"ZREM sorted{key % 20} {key}")


class SessionStore(Register):
    """Each write creates a key, which must be readable for its whole TTL and gone afterwards."""

    feed = None
    is_strict = True
    LATE_S = 20  # a started node shows expired values until it has learnt the cluster's time

    def __init__(self) -> None:
        super().__init__()
        self.created = 0
        self.expiry: dict[int, tuple[float, float]] = {}  # its earliest and latest time

    @staticmethod
    def ttl(key: int) -> int:
        """A few sessions live long enough to be found in the restored backup."""
        return 20 if key % 50 else 600

    def keys(self) -> Iterable[int]:
        return [key for key in self.expiry if key % 50 == 0 or key > self.created - KEYS]

    def allows(self, key: int, value: int) -> bool:
        return value in (0, self.acknowledged[key])

    def next_value(self, key: int) -> int:
        return unique()

    def read(self, key: int) -> int:
        (earliest, latest), began = self.expiry[key], time.time()
        value = number(strict_redis(f"GET session{key}"))
        if not value:
            assert time.time() > earliest, f"gone {earliest - time.time():.3f} s before its TTL"
        elif began > latest:
            assert began < latest + self.LATE_S, f"present {began - latest:.3f} s after its TTL"
            raise OSError("the session has yet to expire")
        return value

    def write(self, key: int, value: int) -> None:
        began = time.time()
        strict_redis(f"SET session{key} '{value}{PADDING}' EX {self.ttl(key)}")
        self.expiry[key] = began + self.ttl(key), time.time() + self.ttl(key)

    def step(self) -> None:
        self.created += 1
        self.update(self.created)
        key = self.created - random.randrange(round(2 * self.ttl(1) / PAUSE_S))
        if key in self.expiry and key not in self.wrong:
            self.check(key)


class Linearizable(Total):
    """Several clients add 1 to a key at once, while another reads it. Each write returns its count.

    No count may be returned twice, and none may omit an acknowledged write. The cluster promises
    this through all faults.
    """

    feed = "strict"
    is_strict = True

    def __init__(self) -> None:
        super().__init__()
        self.highest: Counter[int] = Counter()  # of the counts that writes have returned

    def bounds(self, key: int) -> tuple[int, int]:
        return self.highest[key], self.acknowledged[key] + len(self.uncertain[key])

    def allows(self, key: int, value: int) -> bool:
        low, high = self.bounds(key)
        return low <= value <= high

    def peek(self, key: int) -> int:
        return self.read(key)

    def update(self, key: int) -> None:
        before, counts = self.highest[key], []
        with ThreadPoolExecutor(3) as pool:
            writes = [pool.submit(self.write, key, 1) for _ in range(random.randint(1, 3))]
            time.sleep(random.uniform(0, 0.003))
            try:
                seen = self.peek(key)
            except FAILURES:
                seen = before
            except WRONG_REPLIES as error:
                return self.report(key, error)
        for write in writes:
            try:
                counts.append(write.result())
            except FAILURES as error:
                self.count_failure(key, 1, error)
            except WRONG_REPLIES as error:
                return self.report(key, error)
        self.writes += len(counts)
        self.acknowledged[key] += len(counts)
        self.highest[key] = max([before, *counts])
        possible = range(before, self.bounds(key)[1] + 1)
        if seen not in possible or len(set(counts).intersection(possible[1:])) < len(counts):
            self.report(key, f"{seen}, and writes returned {counts} after {before}")

    def step(self) -> None:
        """It does not pause just before a fault, so that the fault hits requests in flight."""
        super().step()
        while is_fault_imminent():
            super().step()


class RateLimiter(Linearizable):
    """The window outlasts the run, so that the backup must contain every count."""

    SCRIPT = ("local n = redis.call('INCR', KEYS[1]) "
              "if n == 1 then redis.call('EXPIRE', KEYS[1], 1000000) end return n")

    def mirrored(self, key: int, values: Counter[Any]) -> int:
        return values[f"limit{key}", None]

    def read(self, key: int) -> int:
        return number(strict_redis(f"GET limit{key}"))

    def write(self, key: int, value: int) -> int:
        return number(strict_redis(f'EVAL "{self.SCRIPT}" 1 limit{key}'))


class Leaderboard(Linearizable, RedisSortedSet):
    def peek(self, key: int) -> int:
        return number(strict_redis(f"ZSCORE sorted{key % 20} {key}"))

    def read(self, key: int) -> int:
        """Only writes with an unknown outcome leave more than one possible rank."""
        score = super().read(key)
        if score:
            rank = number(strict_redis(f"ZREVRANK sorted{key % 20} {key}"))
            low, high = ((bound, str(key)) for bound in self.bounds(key))
            others = [(*self.bounds(other), str(other))
                      for other in range(key % 20, KEYS, 20) if other != key]
            best = sum((least, name) > high for least, _, name in others)
            worst = sum((most, name) > low for _, most, name in others)
            assert best <= rank <= worst, f"rank {rank} instead of {best} to {worst}"
        return score

    def write(self, key: int, value: int) -> int:
        return number(strict_redis(f"ZINCRBY sorted{key % 20} 1 {key}"))


class Transfer(Linearizable):
    """A block or script moves 2 from a string to a hash and a sorted set with the same hash tag."""

    SCRIPT = ("return {redis.call('DECRBY', KEYS[1], 2), redis.call('HINCRBY', KEYS[2], 'f', 1), "
              "redis.call('ZINCRBY', KEYS[3], 1, 'm')}")

    @staticmethod
    def count(balances: Iterable[int]) -> int:
        source, first, second = balances
        assert -source == 2 * first == 2 * second, f"a transfer is torn: {source, first, second}"
        return first

    def mirrored(self, key: int, values: Counter[Any]) -> int:
        return self.count(values[f"{{{key}}}{kind}", field]
                          for kind, field in (("s", None), ("h", "f"), ("z", "m")))

    def read(self, key: int) -> int:
        return self.count(map(number, strict_redis(
            "MULTI", f"GET {{{key}}}s", f"HGET {{{key}}}h f", f"ZSCORE {{{key}}}z m", "EXEC")))

    def write(self, key: int, value: int) -> int:
        s, h, z = (f"{{{key}}}{kind}" for kind in "shz")
        block = "MULTI", f"DECRBY {s} 2", f"HINCRBY {h} f 1", f"ZINCRBY {z} 1 m", "EXEC"
        script = f'EVAL "{self.SCRIPT}" 3 {s} {h} {z}',
        return self.count(map(number, strict_redis(*random.choice([block, script]))))


class DynamoItem(Register):
    feed = None

    def read(self, key):
        return item_number(dynamo("GetItem", **item(key), ConsistentRead=True))

    def write(self, key, value):
        if value:
            dynamo("PutItem", TableName="orders", Item={**item(key)["Key"], "n": {"N": str(value)}})
        else:
            dynamo("DeleteItem", **item(key))


class DynamoTransaction(Total):
    feed = None

    def read(self, key):
        reply = dynamo("TransactGetItems", TransactItems=[{"Get": item(f"{x}{key}")} for x in "ab"])
        first, second = map(item_number, reply["Responses"])
        assert first == second, f"half of a transaction is visible: {reply}"
        return first

    def write(self, key, value):
        add = {"UpdateExpression": "ADD n :n", "ExpressionAttributeValues": {":n": {"N": "1"}}}
        dynamo("TransactWriteItems",
               TransactItems=[{"Update": {**item(f"{x}{key}"), **add}} for x in "ab"])


def for_each(function, workloads):
    with ThreadPoolExecutor(len(workloads)) as pool:
        futures = [pool.submit(function, workload) for workload in workloads]
        while wait(futures, 0.2).not_done:
            pass  # Only this thread runs signal handlers, and a signal may not wake it.
    for future in futures:
        future.result()


def ports():
    """Other tests and the kernel use higher ports, so neither takes those of a stopped node."""
    for base in random.sample(range(12000, 18000, 50), 20):
        with suppress(OSError):
            for offset in range(50):
                for kind in socket.SOCK_STREAM, socket.SOCK_DGRAM:
                    with socket.socket(type=kind) as probe:
                        probe.bind(("127.0.0.1", base + offset))
            print(base)
            return True
    sys.exit("there are no free ports")


def create():
    with suppress(*FAILURES):  # an earlier attempt may have succeeded
        dynamo("CreateTable", TableName="orders", BillingMode="PAY_PER_REQUEST",
               KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
               AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}])
    return dynamo("DescribeTable", TableName="orders")


def run():
    def repeat(workload):
        while not stop.wait(PAUSE_S):
            workload.step()

    Path("imminent").touch()
    stop = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stop.set())
    workloads = [kind() for kind in (Http, RedisString, RedisHash, RedisCounter, RedisSortedSet,
                                     SessionStore, RateLimiter, Leaderboard, Transfer,
                                     DynamoItem, DynamoTransaction)]
    try:
        for_each(repeat, workloads)
    finally:
        Path("acknowledged").write_bytes(pickle.dumps(workloads))
    return all_correct(workloads)


def saved():
    workloads = pickle.loads(Path("acknowledged").read_bytes())
    for workload in workloads:
        workload.wrong.clear()
    return workloads


def all_correct(workloads):
    return not any(workload.wrong for workload in workloads)


def progress():
    enough = True
    for workload in saved():
        unknown = sum(map(len, workload.uncertain.values()))
        print(f"{type(workload).__name__}: {workload.writes} writes acknowledged, "
              f"{workload.refused} refused, {unknown} unknown")
        enough &= workload.writes > 4 * (workload.refused + unknown)
    return enough


def growth() -> bool:
    """A resource grows if the last quarter is over 5% above the third, and over 20% above the
    second or third. Averages ignore the peaks that faults and a busy machine cause, and sums ignore
    moves between nodes."""
    began, ended = map(int, sys.argv[2:])
    samples: defaultdict[tuple[str, int, str], list[int]] = defaultdict(list)
    for when, name, value, node in map(str.split, Path("samples").read_text().splitlines()):
        samples[name, 4 * (int(when) - began) // (ended - began + 1), node].append(int(value))
    levels: defaultdict[str, Counter[int]] = defaultdict(Counter)
    for (name, quarter, node), values in samples.items():
        level = round(statistics.mean(values))
        levels[name][quarter] += level
        if node == "n1" and name in ("memory_kib", "descriptors"):
            levels[f"{name} of n1"][quarter] = level
    print("resources by quarter:")
    is_steady = "keys" in levels
    for name, quarters in sorted(levels.items()):
        first, second, third, last = (quarters[quarter] for quarter in range(4))
        is_part = name.startswith("n1_kib:")  # these rows only explain n1's total
        grows = not is_part and last > 1.05 * third and last > 1.2 * min(second, third)
        print(f"{name:22}{first:9}{second:9}{third:9}{last:9}{'  grows' * grows}")
        is_steady &= is_part or (last > 0 and not grows)
    return is_steady


def verify():
    workloads = saved()
    for_each(lambda workload: list(map(workload.check, workload.keys())), workloads)
    return all_correct(workloads)


def mirror():
    feed = sys.argv[2]
    values, hashes, stale = Counter(), {}, set()
    lines = fileinput.input([f"{feed}.out", f"{feed}.rest"])
    # SIGTERM can cut the consumer's last line, which its successor then repeats.
    for event in (json.loads(line) for line in lines if line.endswith("\n")):
        if "key" not in event:
            keys = {key for key in hashes if event["first"] <= hashes[key] <= event["last"]}
            if event["event"] == "reset":
                stale |= keys
            else:
                for key in keys & stale:
                    del values[key]
        elif not event["key"].startswith(("brief", "session")):
            key = event["key"], event.get("field")
            values[key] = number(event["values"][0]["value"]) if event["event"] == "put" else 0
            hashes[key] = event["hash"]
            stale.discard(key)
    workloads = [workload for workload in saved() if workload.feed == feed]
    for workload in workloads:
        for key in range(KEYS):
            if not workload.allows(key, found := workload.mirrored(key, values)):
                workload.report(key, found)
    return all_correct(workloads)


COMMANDS = {f.__name__: f for f in (ports, create, run, progress, growth, verify, mirror)}
if __name__ == "__main__":
    sys.exit(0 if COMMANDS[sys.argv[1]]() else 1)
