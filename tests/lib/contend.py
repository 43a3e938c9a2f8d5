# SPDX-License-Identifier: Apache-2.0
"""DynamoDB clients that compete for three items.

rate CLIENTS SECONDS ADDRESS...  prints the commits within that time, and the longest call in ms
check CLIENTS ROUNDS ADDRESS...  verifies snapshots, and that each write takes effect exactly once
survive CLIENTS ROUNDS ADDRESS...  the same without updates, while nodes die; prints a line after
                                 each ROUNDS of a client, until a line of input, and then the total
times 1 ROUNDS ADDRESS           prints the median time of each kind of call, without competition
With BACKOFF=0, clients retry at once.
"""
import http.client
import itertools
import json
import os
import random
import select
import statistics
import sys
import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from typing import Any

Json = dict[str, Any]
MODE, CLIENTS, AMOUNT, ADDRESSES = sys.argv[1], int(sys.argv[2]), int(sys.argv[3]), sys.argv[4:]
BACKOFF = float(os.environ.get("BACKOFF", "0.025"))  # the base that SDKs use for DynamoDB
ITEMS = [{"TableName": "hot", "Key": {"id": {"S": name}}} for name in "abc"]
RETRIED = ("TransactionConflict", "TransactionInProgress", "ProvisionedThroughput")


def add(item: Json, name: str) -> Json:
    return item | {"UpdateExpression": f"ADD {name} :1",
                   "ExpressionAttributeValues": {":1": {"N": "1"}}}


class Client:
    def __init__(self, address: str) -> None:
        self.link = http.client.HTTPConnection(address, timeout=60)
        self.longest = 0.0
        self.broken = 0
        self.end = float("inf")

    def send(self, operation: str, body: Json) -> tuple[int, str]:
        try:
            self.link.request("POST", "/", json.dumps(body).encode(),
                              {"X-Amz-Target": f"DynamoDB_20120810.{operation}"})
            response = self.link.getresponse()
            return response.status, response.read().decode()
        except (ConnectionError, http.client.HTTPException) as error:
            if MODE != "survive":
                raise
            self.broken += 1
            self.connect(random.choice(ADDRESSES))
            return 500, str(error)

    def connect(self, address: str) -> None:
        self.link.close()
        self.link = http.client.HTTPConnection(address, timeout=60)

    def call(self, operation: str, **body: Any) -> Json:
        """Retries with exponential backoff and full jitter. Returns nothing after `end`."""
        for attempt in itertools.count():
            if (began := time.monotonic()) >= self.end:
                break
            status, text = self.send(operation, body)
            self.longest = max(self.longest, time.monotonic() - began)
            if status == 200 or "ResourceInUse" in text:
                return dict(json.loads(text))
            if status != 500 and not any(word in text for word in RETRIED):
                sys.exit(f"{operation}: {text}")
            time.sleep(random.uniform(0, BACKOFF * 2 ** min(attempt, 6)))
        return {}

    def transact(self) -> None:
        self.call("TransactWriteItems", ClientRequestToken=str(uuid.uuid4()),
                  TransactItems=[{"Update": add(item, "n")} for item in random.sample(ITEMS, 3)])

    def totals(self) -> tuple[int, int]:
        """The transactions and the single updates so far."""
        found = self.call("TransactGetItems", TransactItems=[{"Get": item} for item in ITEMS])
        n, m = ([int(one.get("Item", {}).get(name, {"N": 0})["N"]) for one in found["Responses"]]
                for name in "nm")
        assert len(set(n)) == 1, f"a snapshot has part of a transaction: {found}"
        return n[0], sum(m)

    def rate(self) -> int:
        self.end, commits = time.monotonic() + AMOUNT, -1
        while time.monotonic() < self.end:
            commits += 1
            self.transact()
        return commits

    def check(self) -> None:
        for _ in range(AMOUNT):
            self.transact()
            self.call("UpdateItem", **add(random.choice(ITEMS), "m"))
            self.totals()

    def survive(self) -> int:
        commits = 0
        while not select.select([sys.stdin], [], [], 0)[0]:
            self.connect(random.choice(ADDRESSES))
            self.transact()
            self.totals()
            commits += 1
            if commits % AMOUNT == 0:
                os.write(1, b"committed\n")
        return commits

    def median_ms(self, operation: str, **body: Any) -> str:
        times = []
        for _ in range(AMOUNT):
            self.longest = 0
            self.call(operation, **body)
            times.append(self.longest)
        return f"{operation} {statistics.median(times) * 1000:.0f}"


clients = [Client(ADDRESSES[i % len(ADDRESSES)]) for i in range(CLIENTS)]
first, pool = clients[0], ThreadPoolExecutor(CLIENTS)
first.call("CreateTable", TableName="hot", BillingMode="PAY_PER_REQUEST",
           KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
           AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}])
if MODE == "rate":
    print(sum(pool.map(Client.rate, clients)), round(max(one.longest for one in clients) * 1000))
elif MODE == "check":
    wanted = tuple(total + CLIENTS * AMOUNT for total in first.totals())
    list(pool.map(Client.check, clients))
    assert first.totals() == wanted, f"the totals are {first.totals()}, not {wanted}"
elif MODE == "survive":
    before = first.totals()
    wanted = (before[0] + sum(pool.map(Client.survive, clients)), before[1])
    assert first.totals() == wanted, f"the totals are {first.totals()}, not {wanted}"
    assert any(one.broken for one in clients), "no client met a dead node"
    print(wanted[0])
else:
    print(first.median_ms("GetItem", **ITEMS[0]),
          first.median_ms("GetItem", **ITEMS[0], ConsistentRead=True) + " (consistent)",
          first.median_ms("PutItem", TableName="hot", Item={"id": {"S": "d"}}),
          first.median_ms("UpdateItem", **add(ITEMS[0], "m")),
          first.median_ms("TransactWriteItems",
                          TransactItems=[{"Update": add(item, "m")} for item in ITEMS[:2]]),
          first.median_ms("TransactGetItems", TransactItems=[{"Get": item} for item in ITEMS[:2]]),
          sep=", ")
