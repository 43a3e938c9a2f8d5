# SPDX-License-Identifier: Apache-2.0
"""The HTTP, Redis and DynamoDB clients of cluster.sh, and their checker.

    load.py run PORT_FILE...      writes until SIGTERM, then saves what was acknowledged
    load.py verify PORT_FILE...   compares a cluster with that record
    load.py mirror                compares the feed's events on standard input with it

Each key has one writer, which reads the key before it writes again, so no loss is overwritten
unseen. A sloppy quorum may be stale for a while; a wrong value that stays is a loss.
"""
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
from pathlib import Path

KEYS = 500
PAUSE_S = 0.1
PATIENCE_S = 90
TIMEOUT_S = 15
PADDING = ' {"status": "shipped", "carrier": "post", "note": "leave it at the door"}' * 4
FAILURES = (OSError, http.client.HTTPException)


def port(name):
    lines = Path(random.choice(sys.argv[2:])).read_text().split()
    return int(dict(line.split("=") for line in lines)[name].rsplit(":", 1)[1])


def web(method, path, body=None, headers=()):
    link = http.client.HTTPConnection("127.0.0.1", port("http"), timeout=TIMEOUT_S)
    try:
        link.request(method, path, body, dict(headers))
        reply = link.getresponse()
        text = reply.read()
    finally:
        link.close()
    if reply.status >= 300 and (method, reply.status) != ("GET", 404):
        raise OSError(text)
    return reply, text


def dynamo(action, **body):
    return json.loads(web("POST", "/", json.dumps(body),
                          {"X-Amz-Target": f"DynamoDB_20120810.{action}"})[1])


def redis(command):
    with socket.create_connection(("127.0.0.1", port("redis")), TIMEOUT_S) as link:
        link.sendall(f"{command}\r\n".encode())
        with link.makefile("rb") as replies:
            line = replies.readline()
            if line == b"$-1\r\n":
                return b"0"
            if line.startswith(b"$"):
                line = b"+" + replies.readline()
    if line[:1] not in (b"+", b":") or not line.endswith(b"\n"):
        raise OSError(line)
    return line[1:]


def number(value):
    return int(value.split()[0])


def item(key):
    return {"TableName": "orders", "Key": {"id": {"S": str(key)}}}


def item_number(reply):
    return int(reply["Item"]["n"]["N"]) if "Item" in reply else 0


class Register:
    """Each key holds a number. Writing 0 deletes it."""

    def __init__(self):
        self.acknowledged = Counter()
        self.uncertain = defaultdict(list)  # failed writes, which may take effect at any time
        self.writes = 0

    def allows(self, key, value):
        return value == self.acknowledged[key] or value in self.uncertain[key]

    def next_value(self, key):
        return 0 if random.random() < 0.1 else time.monotonic_ns()

    def check(self, key):
        deadline = time.monotonic() + PATIENCE_S
        while time.monotonic() < deadline:
            try:
                found = self.read(key)
                if self.allows(key, found):
                    return
            except FAILURES as error:
                found = error
            time.sleep(PAUSE_S)
        raise AssertionError(f"{type(self).__name__} {key}: read {found}, acknowledged "
                             f"{self.acknowledged[key]}, uncertain {self.uncertain[key]}")

    def step(self, key):
        self.check(key)
        value = self.next_value(key)
        try:
            self.write(key, value)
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
    def read(self, key):
        return number(redis(f"GET string{key}"))

    def write(self, key, value):
        redis(f"SET brief{value} x EX 5")  # the disk fills unless these are removed
        redis(f"SET string{key} '{value}{PADDING}' EX 1000000" if value else f"DEL string{key}")


class RedisHash(Register):
    def read(self, key):
        return number(redis(f"HGET hash{key % 20} {key}"))

    def write(self, key, value):
        redis(f"HSET hash{key % 20} {key} {value}" if value else f"HDEL hash{key % 20} {key}")
        renew(f"hash{key % 20}")


class RedisCounter(Total):
    def read(self, key):
        return number(redis(f"GET counter{key}"))

    def write(self, key, value):
        redis(f"INCR counter{key}")
        renew(f"counter{key}")


def renew(name):
    if Path("finalized").exists():  # until then, EXPIRE can lose writes
        redis(f"EXPIRE {name} 1000000")


class DynamoItem(Register):
    def read(self, key):
        return item_number(dynamo("GetItem", **item(key), ConsistentRead=True))

    def write(self, key, value):
        if value:
            dynamo("PutItem", TableName="orders", Item={**item(key)["Key"], "n": {"N": str(value)}})
        else:
            dynamo("DeleteItem", **item(key))


class DynamoTransaction(Total):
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


def run():
    def repeat(workload):
        try:
            while not stop.wait(PAUSE_S):
                workload.step(random.randrange(KEYS))
        finally:
            stop.set()

    stop = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stop.set())
    dynamo("CreateTable", TableName="orders", BillingMode="PAY_PER_REQUEST",
           KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
           AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}])
    workloads = [kind() for kind in
                 (Http, RedisString, RedisHash, RedisCounter, DynamoItem, DynamoTransaction)]
    for_each(repeat, workloads)
    Path("acknowledged").write_bytes(pickle.dumps(workloads))
    for workload in workloads:
        failed = sum(map(len, workload.uncertain.values()))
        print(f"{type(workload).__name__}: {workload.writes} writes acknowledged, {failed} failed")
        assert workload.writes > 4 * failed


def saved():
    return pickle.loads(Path("acknowledged").read_bytes())


def verify():
    for_each(lambda workload: list(map(workload.check, range(KEYS))), saved())


def mirror():
    values, hashes, stale = Counter(), {}, set()
    for event in map(json.loads, sys.stdin):
        if "key" in event:
            key = int(event["key"])
            values[key] = number(event["values"][0]["value"]) if event["event"] == "put" else 0
            hashes[key] = event["hash"]
            stale.discard(key)
            continue
        keys = {key for key in hashes if event["first"] <= hashes[key] <= event["last"]}
        if event["event"] == "reset":
            stale |= keys
        else:
            for key in keys & stale:
                del values[key]
    workload = saved()[0]
    wrong = [key for key in range(KEYS) if not workload.allows(key, values[key])]
    assert not wrong, f"the feed left wrong values in the keys {wrong}"


{"run": run, "verify": verify, "mirror": mirror}[sys.argv[1]]()
