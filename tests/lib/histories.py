# SPDX-License-Identifier: Apache-2.0
"""Records the calls of competing DynamoDB clients, and checks that they are linearizable.

histories.py ADDRESS...  prints a line whenever every kind of call has succeeded again, until a line
                         of input. Nodes may stop at any time. The table "hot" must exist.
"""
import http.client
import itertools
import json
import math
import os
import random
import select
import sys
import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from typing import Any, NamedTuple

Json = dict[str, Any]
CLIENTS = 9
COUNTERS = ("counter", "swapped")  # a compare-and-set rarely wins against the updates of the first
REFUSALS = ("ConditionalCheckFailed", "TransactionCanceled", "TransactionConflict",
            "ProvisionedThroughput")
ADD: Json = {"UpdateExpression": "ADD v :1", "ExpressionAttributeValues": {":1": {"N": "1"}}}


class Call(NamedTuple):
    began: float
    ended: float  # infinite if the outcome is unknown
    writes: bool
    value: int | None  # that it read or wrote, if that is known


history: dict[str, list[Call]] = {item: [] for item in COUNTERS}
history["register"] = [Call(-2, -1, True, 0)]
succeeded: set[str] = set()


def key(name: str) -> Json:
    return {"TableName": "hot", "Key": {"id": {"S": name}}}


def call(item: str, operation: str, body: Json, value: int | None = None) -> int | None:
    link = http.client.HTTPConnection(random.choice(sys.argv[1:]), timeout=60)
    began, writes = time.monotonic(), operation != "GetItem"
    try:
        link.request("POST", "/", json.dumps(body).encode(),
                     {"X-Amz-Target": f"DynamoDB_20120810.{operation}"})
        response = link.getresponse()
        status, text = response.status, response.read().decode()
    except ConnectionRefusedError:
        return None
    except (ConnectionError, http.client.HTTPException):
        status, text = 500, ""
    finally:
        link.close()
    if status == 200:
        if operation in ("GetItem", "UpdateItem"):
            value = sum(int(one["v"]["N"]) for one in json.loads(text).values())
        history[item].append(Call(began, time.monotonic(), writes, value))
        succeeded.add(item + operation)
        return value
    if not any(word in text for word in REFUSALS):
        assert status >= 500 or "InternalServerError" in text, f"{operation}: {text}"
        if writes:
            history[item].append(Call(began, math.inf, True, value))
    return None


def get(item: str) -> int | None:
    return call(item, "GetItem", key(item) | {"ConsistentRead": True})


def put(item: str, value: int, **more: Any) -> None:
    attributes = {"id": {"S": item}, "v": {"N": str(value)}}
    call(item, "PutItem", {"TableName": "hot", "Item": attributes} | more, value)


def client(number: int) -> None:
    while not select.select([sys.stdin], [], [], 0.01)[0]:
        if number % 2:
            put("register", uuid.uuid4().int >> 32)
            get("register")
            continue
        call("counter", "UpdateItem", key("counter") | ADD | {"ReturnValues": "UPDATED_NEW"})
        for item in COUNTERS:
            if (old := get(item)) is not None:
                put(item, old + 1, ConditionExpression="v = :v OR attribute_not_exists(v)",
                    ExpressionAttributeValues={":v": {"N": str(old)}})
        if random.random() < 0.3:
            call("counter", "TransactWriteItems",
                 {"TransactItems": [{"Update": key(name) | ADD} for name in ("counter", "other")]})
        if len(succeeded - {"counterPutItem"}) == 7:
            succeeded.clear()
            os.write(1, b"progress\n")


def check_counter(calls: list[Call]) -> None:
    """Values are unique, ordered in real time, and account for every increment."""
    written = [c.value for c in calls if c.writes and c.value is not None and c.ended < math.inf]
    assert len(written) == len(set(written)), "two increments had the same result"
    events = sorted((t, t == c.ended, i) for i, c in enumerate(calls) for t in (c.began, c.ended))
    least, begun, acknowledged, floors = 0, 0, 0, {}
    for moment, is_end, i in events:
        c = calls[i]
        if not is_end:
            floors[i] = max(least, acknowledged) + c.writes
            begun += c.writes
        elif moment < math.inf:
            value = floors[i] if c.value is None else c.value
            assert floors[i] <= value <= begun, f"{c} is outside {floors[i]}..{begun}"
            least, acknowledged = max(least, value), acknowledged + c.writes


def check_register(calls: list[Call]) -> None:
    """The zone test for unique values (Gibbons and Korach, 1997)."""
    writes = {c.value: c for c in calls if c.writes}
    zones = {value: (c.ended, c.began) for value, c in writes.items()}
    for c in calls:
        assert c.value in writes and writes[c.value].began < c.ended, f"{c} has no write"
        zones[c.value] = min(zones[c.value][0], c.ended), max(zones[c.value][1], c.began)
    ordered = sorted(zones.values())
    for i, (first_end, last_begin) in enumerate(ordered):
        for j in range(i + 1, len(ordered)):
            if ordered[j][0] >= last_begin:
                break
            assert ordered[j][1] < first_end, f"two values each precede the other at {first_end}"


if __name__ == "__main__":
    list(ThreadPoolExecutor(CLIENTS).map(client, range(CLIENTS)))
    assert all(get(item) for item in history)
    for counter in COUNTERS:
        check_counter(history[counter])
    check_register(history["register"])
    every = list(itertools.chain(*history.values()))
    print(f"note: {len(every)} calls are linearizable;",
          sum(one.ended == math.inf for one in every), "had an unknown outcome")
