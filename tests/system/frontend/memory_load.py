# SPDX-License-Identifier: Apache-2.0
"""memory_load.py PORT_FILE SECONDS PID...: the clients of memory_test.sh.

A round begins with a burst of stalled clients, and ends when every kind of request has succeeded.
Rounds repeat for SECONDS under unbroken load, and no kind may go without a success for GAP_SECONDS.

With 0 seconds there is one round, which must also pass beside other tests on a slow machine. The
kinds that have succeeded then pause after SHORT_LOAD_SECONDS, and leave the CPU to the others.
"""
import http.client
import json
import random
import re
import socket
import struct
import sys
import threading
import time
from collections import Counter, deque
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

MIB = 1 << 20
ROUND_SECONDS_MAX = 180
GAP_SECONDS = 60
SHORT_LOAD_SECONDS = 3
SECONDS = int(sys.argv[2])
PORTS = dict(re.findall(r"(\w+)=.*:(\d+)", Path(sys.argv[1]).read_text()))
VALUE = random.Random(1).randbytes(4 * MIB).hex().encode()
STRING = VALUE[1:]  # a Redis string has one byte of overhead
ITEM = VALUE[:409000].decode()


class Request(NamedTuple):
    port: str
    data: bytes
    succeeds: Callable[[socket.socket], bool]

    def connect(self) -> socket.socket:
        return socket.create_connection(("127.0.0.1", int(PORTS[self.port])), timeout=60)

    def run(self) -> bool:
        try:
            with self.connect() as link:
                link.sendall(self.data)
                return self.succeeds(link)
        except (OSError, http.client.HTTPException) as error:
            return fails(type(error).__name__.encode())


def fails(why: bytes) -> bool:
    """Counts the reason for the report."""
    text = re.sub(r"^.*#|\d+", "", why[:200].decode(errors="replace")).strip()
    reasons[f"{threading.current_thread().name}: {text}"] += 1
    return False


def receives(link: socket.socket, size: int) -> bool:
    while size > 0 and (part := link.recv(min(size, MIB))):
        size -= len(part)
    return size <= 0


def native(method: bytes, *args: bytes, size: int = 0) -> Request:
    options = b"\x81\xaatimeout_ms\xcd\x27\x10"
    data = b"\x94\0\1%c%b%c" % (0xa0 + len(method), method, 0x91 + len(args))
    data += b"".join(struct.pack(">BI", 0xc6, len(arg)) + arg for arg in args) + options
    return Request("client", data,
                   lambda link: link.recv(4) == b"\x94\1\1\xc0" and receives(link, size))


def redis(*words: bytes, times: int = 1) -> Request:
    def succeeds(link: socket.socket) -> bool:
        left = times
        with link.makefile("rb") as replies:
            while left:
                line = replies.readline()
                if line[:1] in (b"", b"-") or line == b"$-1\r\n":
                    return fails(line)
                if line[:1] == b"$" and not replies.read(int(line[1:]) + 2).endswith(b"\r\n"):
                    return False
                left += (int(line[1:]) if line[:1] == b"*" else 0) - 1
        return True

    parts = b"".join(b"$%d\r\n%b\r\n" % (len(word), word) for word in words)
    return Request("redis", b"*%d\r\n%b" % (len(words), parts) * times, succeeds)


def web(line: str, body: bytes = b"", header: str = "", size: int = 0) -> Request:
    def succeeds(link: socket.socket) -> bool:
        with http.client.HTTPResponse(link) as response:
            response.begin()
            text = response.read(size or None)
        if b'"PutRequest"' in text:  # SDKs send the rest of a batch again
            return dynamo("BatchWriteItem", RequestItems=json.loads(text)["UnprocessedItems"]).run()
        return (response.status < 300 and len(text) >= size) or fails(text)

    head = f"{line} HTTP/1.1\r\nHost: localhost\r\n{header}Content-Length: {len(body)}\r\n\r\n"
    return Request("http", head.encode() + body, succeeds)


def dynamo(action: str, size: int = 0, **body: object) -> Request:
    target = f"X-Amz-Target: DynamoDB_20120810.{action}\r\n"
    return web("POST /", json.dumps(body).encode(), target, size)


def key(number: int) -> dict[str, object]:
    return {"p": {"S": str(number)}}


def item(number: int) -> dict[str, object]:
    return {"Item": {**key(number), "v": {"S": ITEM}}}


def batch_write(numbers: range) -> Request:
    return dynamo("BatchWriteItem",
                  RequestItems={"docs": [{"PutRequest": item(i)} for i in numbers]})


SETUP = [
    dynamo("CreateTable", TableName="docs", BillingMode="PAY_PER_REQUEST",
           KeySchema=[{"AttributeName": "p", "KeyType": "HASH"}],
           AttributeDefinitions=[{"AttributeName": "p", "AttributeType": "S"}]),
    *(dynamo("PutItem", TableName="docs", **item(i)) for i in range(40)),
    web("PUT /kv/large/read?timeout=20s", VALUE),
    redis(b"SET", b"string", STRING),
    redis(b"SET", b"medium", VALUE[:MIB]),
    *(redis(b"HSET", b"hash", b"%d" % i, VALUE[:MIB]) for i in range(10)),
]
WRITES = {
    "native put": native(b"put", b"large", b"native", VALUE),
    "HTTP PUT": web("PUT /kv/large/http?timeout=20s", VALUE),
    "SET": redis(b"SET", b"written", STRING),
    "MSET": redis(b"MSET", b"a", STRING, b"b", STRING, b"c", STRING[100:]),
    "BatchWriteItem": batch_write(range(100, 125)),
    "TransactWriteItems": dynamo("TransactWriteItems", TransactItems=[
        {"Put": {"TableName": "docs", **item(i)}} for i in range(200, 210)]),
}
READS = {
    "native get": native(b"get", b"large", b"read", size=len(VALUE)),
    "HTTP GET": web("GET /kv/large/read?latest=true&timeout=20s", size=len(VALUE)),
    "watch": web("GET /watch/large?prefix=read&from=snapshot", size=len(VALUE)),
    "GET": redis(b"GET", b"string", times=2),
    "HGETALL": redis(b"HGETALL", b"hash"),
    "EVAL": redis(b"EVAL", b"local s = redis.call('GET', KEYS[1]) return s .. s .. s .. s",
                  b"1", b"medium"),
    "BatchGetItem": dynamo("BatchGetItem", 40 * len(ITEM),
                           RequestItems={"docs": {"Keys": [key(i) for i in range(40)]}}),
    "TransactGetItems": dynamo("TransactGetItems", 10 * len(ITEM), TransactItems=[
        {"Get": {"TableName": "docs", "Key": key(i)}} for i in range(10)]),
}
REQUESTS = WRITES | READS
completed = Counter(dict.fromkeys(REQUESTS, 0))
refused: Counter[str] = Counter()
reasons: Counter[str] = Counter()
completed_at: dict[str, float] = {}
gaps: Counter[str] = Counter()  # the most seconds without a success
peaks: Counter[str] = Counter()  # MiB
stalled: deque[socket.socket] = deque()
paused: set[str] = set()
stop = threading.Event()


def repeat(name: str) -> None:
    while not stop.wait(random.uniform(0.2, 1)):
        if name in paused:
            continue
        if REQUESTS[name].run():
            completed[name] += 1
            completed_at[name] = time.monotonic()
        else:
            refused[name] += 1


def check_gaps() -> None:
    for name, at in completed_at.items():
        gaps[name] = max(gaps[name], int(time.monotonic() - at))
        assert gaps[name] < GAP_SECONDS, f"{name} has not succeeded for {GAP_SECONDS} seconds"


def stall(request: Request) -> None:
    """Never reads the reply, and sends only the beginning of a large request."""
    link = request.connect()
    link.send(request.data[:MIB])
    stalled.append(link)
    if len(stalled) > 500:
        stalled.popleft().close()


def accounts() -> dict[str, int]:
    link = http.client.HTTPConnection("127.0.0.1", int(PORTS["http"]), timeout=60)
    link.request("GET", "/metrics")
    found = re.findall(r'used_bytes{purpose="(\w+)"} (\d+)', link.getresponse().read().decode())
    link.close()
    return {purpose: int(size) // MIB for purpose, size in found}


def measure() -> None:
    """Fails if a node has died."""
    now = accounts()
    for number, pid in enumerate(sys.argv[3:], 1):
        status = Path(f"/proc/{pid}/status").read_text()
        for field in "RssAnon", "VmData":
            now[f"n{number} {field}"] = int(re.findall(rf"{field}:\s*(\d+)", status)[0]) >> 10
    for name, size in now.items():
        peaks[name] = max(peaks[name], size)


def wait_until(what: str, is_done: Callable[[], bool]) -> None:
    deadline = time.monotonic() + ROUND_SECONDS_MAX
    while not is_done():
        assert time.monotonic() < deadline, f"no progress: {what}"
        measure()
        time.sleep(0.2)


def run_round(burst: list[Request]) -> None:
    def is_done() -> bool:
        if random.random() < 0.4:
            stall(random.choice(list(REQUESTS.values())))
        if SECONDS:
            check_gaps()
        elif time.monotonic() > began + SHORT_LOAD_SECONDS:
            paused.update(completed - before)
        return len(completed - before) == len(REQUESTS)

    for request in burst:
        stall(request)
    before, began = completed.copy(), time.monotonic()
    wait_until("a kind of request never succeeds", is_done)


def main() -> None:
    for request in SETUP:
        wait_until(repr(request.data[:100]), request.run)
    assert redis(b"GET", b"medium", times=60).run(), "a pipeline must wait at output-max"
    end = time.monotonic() + SECONDS
    for name in REQUESTS:
        completed_at[name] = time.monotonic()
        threading.Thread(target=repeat, name=name, args=(name,), daemon=True).start()
    run_round(list(READS.values()) * 8)
    while time.monotonic() < end:
        run_round([random.choice(list(REQUESTS.values()))] * 80)
    stop.set()
    for link in stalled:
        link.close()
    lasting = {"store", "store_spare", "store_caches", "lua", "dot_log", "wal", "other"}
    wait_until("the accounts do not return to zero",
               lambda: {size for name, size in accounts().items() if name not in lasting} == {0})


try:
    main()
finally:
    print(f"completed: {dict(completed)}\nrefused: {dict(refused)}\npeak MiB: {dict(peaks)}")
    print(f"longest gap in seconds: {dict(gaps)}")
    for reason, count in reasons.most_common(20):
        print(count, reason)
