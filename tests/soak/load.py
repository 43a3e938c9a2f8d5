# SPDX-License-Identifier: Apache-2.0
"""The HTTP, Redis and DynamoDB clients of cluster.sh, and their checker.

    load.py ports                 prints the first of 50 free ports
    load.py create PORT_FILE...   creates the table
    load.py run PORT_FILE...      writes until SIGTERM, then saves what was acknowledged
    load.py verify PORT_FILE...   compares a cluster with that record
    load.py mirror web|redis      compares the events of a feed with it
    load.py progress|isolation    checks the counts in it

Each key has one writer, which reads the key before it writes again, so no loss is overwritten
unseen. A sloppy quorum may be stale for a while; a wrong value that stays is a loss.
"""
import fileinput
import http.client
import json
import pickle
import random
import signal
import socket
import sys
import threading
import time
from collections import Counter, defaultdict
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from pathlib import Path

KEYS = 500
PAUSE_S = 0.25
PATIENCE_S = 180
SILENT_S = 0.4  # a longer pause is a fault, even if the machine's load caused it
RECOVERY_S = 5
TIMEOUT_S = 15
PADDING = ' {"status": "shipped", "carrier": "post", "note": "leave it at the door"}' * 4
FAILURES = (OSError, http.client.HTTPException)
responsive = {f"ports{n}": (0, 0) for n in range(1, 7)}  # each node's latest period without a pause


class Refused(OSError):
    """A Redis error that promises that nothing was written."""


def port(name, file=None):
    """Clients rarely pick a sick node, or all of them would soon wait for it."""
    files = [file] if file else sys.argv[2:]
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


def redis(*commands, file=None):
    """Returns the last reply."""
    with socket.create_connection(("127.0.0.1", port("redis", file)), TIMEOUT_S) as link:
        link.sendall("".join(f"{command}\r\n" for command in commands).encode())
        with link.makefile("rb") as replies:
            return [redis_reply(replies) for _ in commands][-1]


def probe_node(file):
    """Looks for unplanned pauses while cluster.sh injects no faults."""
    while True:
        if not Path("resting").exists():
            time.sleep(1)
            continue
        with suppress(*FAILURES):
            redis("PING", file=file)
            (first, last), now = responsive[file], time.monotonic()
            responsive[file] = (first if now < last + SILENT_S else now, now)
        time.sleep(0.05)


def healthy_since(began):
    return all(first + RECOVERY_S < began and time.monotonic() < last + SILENT_S
               for first, last in responsive.values())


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
    needs_finalize = False

    def __init__(self):
        self.acknowledged = Counter()
        self.uncertain = defaultdict(list)  # failed writes, which may take effect at any time
        self.writes = self.refused = 0
        self.wrong = set()  # these keys are left alone, as evidence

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
            except FAILURES as error:
                found = error
            except (AssertionError, LookupError, ValueError) as error:
                found, deadline = error, 0
            if time.monotonic() > deadline:
                self.report(key, found)
                return False
            time.sleep(PAUSE_S)

    def step(self, key):
        if key in self.wrong or not self.check(key):
            return
        value = self.next_value(key)
        try:
            self.write(key, value)
        except (Refused, ConnectionRefusedError):
            self.refused += 1
        except FAILURES:
            self.uncertain[key].append(value)
        else:
            self.acknowledged[key] = value
            self.writes += 1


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
            print(int(time.time()), "context_bytes", len(self.context), file=samples)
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
    needs_finalize = True
    name = "sorted"

    def mirrored(self, key, values):
        return values[f"{self.name}{key % 20}", str(key)]

    def read(self, key):
        """The score order is a separate index, which must agree with the member's record."""
        score = number(redis(f"ZSCORE {self.name}{key % 20} {key}"))
        listed = list(map(number, redis(f"ZRANGE {self.name}{key % 20} 0 -1 WITHSCORES")))
        members, scores = listed[::2], listed[1::2]
        own = [value for member, value in zip(members, scores) if member == key]
        if scores != sorted(scores) or own != ([score] if score else []):
            raise OSError(f"the score is {score}, but the range is {listed}")
        return score

    def write(self, key, value):
        name = f"{self.name}{key % 20}"
        redis(f"ZADD {name} {value} {key}" if value else f"ZREM {name} {key}")


class RedisScore(Total, RedisSortedSet):
    name = "scores"

    def write(self, key, value):
        redis(f"ZINCRBY {self.name}{key % 20} 1 {key}")


class RedisBlock(Register):
    """A block writes one value to three keys with one hash tag, while another block reads them.

    An acknowledged block must write all three, and a refused block none. A block with an unknown
    outcome may write some. The reader may see a part of the block only under faults.
    """

    needs_finalize = True

    def __init__(self):
        super().__init__()
        self.races = Counter()  # by (healthy, partial)

    def allows(self, key, value):
        return len(value) == 3 and all(Register.allows(self, key, part) for part in value)

    def next_value(self, key):
        return unique()

    def mirrored(self, key, values):
        return [values[f"{{{key}}}s", None], values[f"{{{key}}}h", "f"], values[f"{{{key}}}z", "m"]]

    def read(self, key):
        return list(map(number, redis(
            "MULTI", f"GET {{{key}}}s", f"HGET {{{key}}}h f", f"ZSCORE {{{key}}}z m", "EXEC")))

    def write(self, key, value):
        seen, began = [], time.monotonic()
        with ThreadPoolExecutor(1) as pool:
            writer = pool.submit(redis, "MULTI", f"SET {{{key}}}s {value}",
                                 f"HSET {{{key}}}h f {value}", f"ZADD {{{key}}}z {value} m", "EXEC")
            time.sleep(random.uniform(0, 0.003))
            with suppress(*FAILURES):
                seen = self.read(key)
            writer.result()
        healthy = healthy_since(began) and time.monotonic() < began + 1  # or else it is overloaded
        partial = 0 < seen.count(value) < 3
        self.races[healthy, partial] += bool(seen)
        if healthy and partial:
            print(f"{time.strftime('%T')} block {key} was not isolated: {seen}", flush=True)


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
        list(pool.map(function, workloads))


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
            if not workload.needs_finalize or Path("finalized").exists():
                workload.step(random.randrange(KEYS))

    stop = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stop.set())
    workloads = [kind() for kind in (Http, RedisString, RedisHash, RedisCounter, RedisSortedSet,
                                     RedisScore, RedisBlock, DynamoItem, DynamoTransaction)]
    for file in responsive:
        threading.Thread(target=probe_node, args=[file], daemon=True).start()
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


def isolation():
    races = next(workload.races for workload in saved() if isinstance(workload, RedisBlock))
    for healthy, when in (True, "on a healthy cluster"), (False, "at other times"):
        print(f"reads beside a block {when}: {races[healthy, False]} whole, "
              f"{races[healthy, True]} partial")
    if not races[True, False]:
        print("isolation was not shown: the run may be too short, or the machine too busy")
    return races[True, False] and not races[True, True]


def verify():
    workloads = saved()
    for_each(lambda workload: list(map(workload.check, range(KEYS))), workloads)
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
        elif not event["key"].startswith("brief"):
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


COMMANDS = {f.__name__: f for f in (ports, create, run, progress, isolation, verify, mirror)}
sys.exit(0 if COMMANDS[sys.argv[1]]() else 1)
