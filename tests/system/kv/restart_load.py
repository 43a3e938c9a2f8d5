# SPDX-License-Identifier: Apache-2.0
"""restart_load.py HTTP_PORT REDIS_PORT: sends requests until SIGTERM, without retries.

Exits with 1 if any request has failed.
"""
import http.client
import json
import signal
import socket
import sys
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

stop = threading.Event()
failures: list[str] = []


class Client:
    def __init__(self) -> None:
        self.web = http.client.HTTPConnection("127.0.0.1", int(sys.argv[1]))
        self.link = socket.create_connection(("127.0.0.1", int(sys.argv[2]))).makefile("rwb")

    def redis(self, command: str) -> None:
        self.link.write(f"{command}\r\n".encode())
        self.link.flush()
        reply = self.link.readline()
        if reply[:1] not in (b"+", b":"):
            failures.append(f"{command}: {reply!r}")

    def http(self, method: str, path: str, body: str, headers: dict[str, str]) -> None:
        self.web.request(method, path, body, headers)
        reply = self.web.getresponse()
        text = reply.read()
        if reply.status >= 300:
            failures.append(f"{method} {path} {headers}: {text!r}")

    def dynamo(self, action: str, **body: object) -> None:
        self.http("POST", "/", json.dumps(body), {"X-Amz-Target": f"DynamoDB_20120810.{action}"})


def update(key: str) -> dict[str, object]:
    return {"TableName": "orders", "Key": {"id": {"S": key}}, "UpdateExpression": "ADD n :n",
            "ExpressionAttributeValues": {":n": {"N": "1"}}}


Workload = Callable[[Client, int], None]
WORKLOADS: list[Workload] = [
    lambda client, i: client.redis(f"SET s{i % 50} v"),
    lambda client, i: client.redis(f"SET n{i} v NX"),
    lambda client, i: client.redis(f"INCR c{i % 50}"),
    lambda client, i: client.redis(f"HSET h{i % 4} a {i} b {i}"),
    lambda client, i: client.redis(f"HINCRBY h{i % 4} c 1"),
    lambda client, i: client.redis(f"EXPIRE h{i % 4} 100"),
    lambda client, i: client.http("PUT", f"/kv/b/p{i}", "v", {}),
    lambda client, i: client.http("PUT", f"/kv/b/c{i}", "v", {"If-None-Match": "*"}),
    lambda client, i: client.dynamo("UpdateItem", **update(f"u{i % 50}")),
    lambda client, i: client.dynamo("Scan", TableName="orders", Limit=20),
    lambda client, i: client.dynamo(
        "TransactWriteItems", TransactItems=[{"Update": update(f"{x}{i}")} for x in "ab"]),
]


def repeat(workload: Workload) -> int:
    client, count = Client(), 0
    while not stop.wait(0.01):
        count += 1
        workload(client, count)
    return count


signal.signal(signal.SIGTERM, lambda *_: stop.set())
Client().dynamo("CreateTable", TableName="orders", BillingMode="PAY_PER_REQUEST",
                KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
                AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}])
print("started", flush=True)
with ThreadPoolExecutor(len(WORKLOADS)) as pool:
    results = pool.map(repeat, WORKLOADS)
    while not stop.is_set():  # Only this thread runs signal handlers, and a signal may not wake it.
        time.sleep(0.2)
    counts = list(results)
print(f"note: {len(failures)} of {sum(counts)} requests failed", *failures[:20], sep="\n")
sys.exit(bool(failures) or min(counts) == 0)
