# SPDX-License-Identifier: Apache-2.0
"""Clients that keep writing in a thread, and know which values each key may have afterwards."""
import itertools
import random
import socket
import ssl
import threading
import time
import urllib.error
from collections import namedtuple

import quorate
from real_cluster import PATIENCE

BATCH = 500
ROUND_SECONDS = 0.05
OLD = "1" + "0" * 15  # the first value of every old key; it also serves as a counter
FAILED = object()

# `read` is the request that shows the write's result, and `change` maps the previous result to the
# next one. `first` is the result before any write.
Write = namedtuple("Write", "request read first change")


def batches(items):
    items = iter(items)
    while batch := list(itertools.islice(items, BATCH)):
        yield batch


# ---- front ends: write() returns FAILED for each write with an unknown outcome

class Redis:
    def __init__(self, drill, name):
        host, port = drill.cluster.address(name, "redis").split(":")
        self.link = socket.create_connection((host, port), PATIENCE)
        if drill.secrets:
            tls = ssl.create_default_context(cafile=drill.secrets / "ca.crt")
            tls.load_cert_chain(drill.secrets / "admin.pem")
            self.link = tls.wrap_socket(self.link, server_hostname=host)
        self.replies, self.last_error = self.link.makefile("r"), None

    def close(self):
        self.replies.close()
        self.link.close()

    def reply(self):
        line = self.replies.readline().strip()
        assert line, "the node has closed the connection"
        if line[0] == "-":
            self.last_error = line
            return FAILED
        if line[0] == "$":
            return None if line == "$-1" else self.replies.readline().strip()
        return line[1:]

    def read(self, commands):
        replies = []
        for batch in batches(commands):
            self.link.sendall("".join(f"{command}\r\n" for command in batch).encode())
            replies += [self.reply() for _ in batch]
        return replies

    def write(self, commands):
        return [FAILED if reply is None else reply for reply in self.read(commands)]


class Native:
    def __init__(self, drill, name):
        self.client, self.last_error = quorate.Client(drill.cluster.address(name), timeout=30), None

    def close(self):
        self.client.close()

    def read(self, keys):
        entries = (entry for batch in batches(keys) for entry in self.client.get_many(batch))
        return [b",".join(entry.values).decode() or None for entry in entries]

    def write(self, items):
        try:
            return self.client.put_many(items, blind="overwrite")
        except quorate.Error as error:
            self.last_error = error
            return [FAILED] * len(items)


class RedisAndNative(Native):
    """Sends Redis commands and native puts one at a time, so that their dots alternate."""

    def __init__(self, drill, name):
        super().__init__(drill, name)
        self.redis = Redis(drill, name)

    def close(self):
        super().close()
        self.redis.close()

    def write(self, requests):
        put = super().write
        return [(self.redis.write if isinstance(request, str) else put)([request])[0]
                for request in requests]


class Dynamo:
    """Adds 1 to the attribute `total` of items."""

    def __init__(self, drill, _name):
        self.drill, self.last_error = drill, None

    def close(self):
        pass

    def read(self, keys):
        items = (self.drill.dynamo("GetItem", Key={"id": {"S": key}}, ConsistentRead=True)
                 for key in keys)
        return [reply["Item"]["total"]["N"] if "Item" in reply else None for reply in items]

    def add(self, key):
        try:
            return self.drill.dynamo(
                "UpdateItem", Key={"id": {"S": key}}, UpdateExpression="ADD #total :one",
                ExpressionAttributeNames={"#total": "total"},
                ExpressionAttributeValues={":one": {"N": "1"}})
        except urllib.error.HTTPError as error:
            self.last_error = error.read()
            return FAILED

    def write(self, keys):
        return [self.add(key) for key in keys]


# ---- loads: each is an endless iterator of writes

def plus_one(value):
    return str(int(value or 0) + 1)


def becomes(value):
    return lambda _: value


def old_keys(count):
    choice = random.Random(count)
    while True:
        yield f"old{choice.randrange(count)}"


def new_keys():
    for number in itertools.count():
        yield Write(f"SET new{number} {number}", f"GET new{number}", None, becomes(str(number)))


def increments(count):
    return (Write(f"INCR {key}", f"GET {key}", OLD, plus_one) for key in old_keys(count))


def deadlines(count):
    for second, key in enumerate(old_keys(count), int(time.time()) + 86400):
        yield Write(f"EXPIREAT {key} {second}", f"EXPIRETIME {key}", "-1", becomes(str(second)))


def scores(count):
    for score, key in enumerate(old_keys(count), 1):
        yield Write(f"ZADD board {score} {key}", f"ZSCORE board {key}", "0", becomes(str(score)))


def hot_counter(key):
    return itertools.repeat(Write(f"INCR {key}", f"GET {key}", None, plus_one))


def lock_uses():
    """Fallback nodes and pending replicas do not get the conditional write."""
    return itertools.cycle(Write(command, None, None, None)
                           for command in ("SET lock holder NX EX 30", "DEL lock"))


def native_puts(count):
    """Alternates old and new keys. No key is written twice, so a failure leaves no siblings."""
    for number in range(count):
        for key, first in (f"old{number}", OLD), (f"new{number}", None):
            yield Write((key, str(number)), key, first, becomes(str(number)))


def new_native_keys():
    """Unlike Redis requests, these reach fallback nodes."""
    return (Write((f"new{number}", "v"), f"new{number}", None, becomes("v"))
            for number in itertools.count())


def item_updates():
    return (Write(key, key, None, plus_one) for key in old_keys(500))


def mixed(*loads):
    """Takes a write from each load in turn."""
    return itertools.chain.from_iterable(zip(*loads))


class Writer:
    """Sends up to `rate` writes a second through the node `via`, between start() and stop()."""

    def __init__(self, drill, via, load, rate=2000, front_end=Redis):
        self.drill, self.load, self.front_end = drill, load, front_end
        self.round_size, self.link = int(rate * ROUND_SECONDS), front_end(drill, via)
        self.possible, self.acknowledged, self.failures = {}, 0, []
        self.lock, self.stopping, self.thread = threading.Lock(), threading.Event(), None

    def send(self, count):
        for writes in batches(itertools.islice(self.load, count)):
            self.send_batch(writes)

    def send_batch(self, writes):
        with self.lock:
            replies = self.link.write([write.request for write in writes])
        for write, reply in zip(writes, replies):
            if reply is FAILED:
                self.failures.append((write.request, self.link.last_error))
            else:
                self.acknowledged += 1
            if write.read:
                before = self.possible.get(write.read, {write.first})
                after = set(map(write.change, before))
                self.possible[write.read] = after | before if reply is FAILED else after

    def keep_writing(self):
        due = time.monotonic()
        while not self.stopping.wait(due - time.monotonic()):
            due = time.monotonic() + ROUND_SECONDS
            self.send(self.round_size)

    def start(self):
        self.stopping.clear()
        self.thread = threading.Thread(target=self.keep_writing, daemon=True)
        self.thread.start()

    def stop(self):
        assert self.thread.is_alive(), "the client has crashed"
        self.stopping.set()
        self.thread.join()

    def count(self):
        assert self.thread.is_alive(), "the client has crashed"
        return self.acknowledged + len(self.failures)

    def connect(self, via):
        with self.lock:
            self.link.close()
            self.link = self.front_end(self.drill, via)

    def check_values(self):
        values = self.link.read(list(self.possible))
        wrong = [(read, value, possible) for (read, possible), value
                 in zip(self.possible.items(), values) if value not in possible]
        assert not wrong, (f"{len(wrong)} of {len(values)} values are wrong, such as {wrong[:3]}; "
                           f"last error: {self.link.last_error}")
