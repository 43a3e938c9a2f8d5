# SPDX-License-Identifier: Apache-2.0
"""The client of ordered.sh: QUORATE ADDRESS LARGE OTHERS DELETED PID..."""
import base64
import glob
import http.client
import json
import random
import statistics
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

QUORATE, ADDRESS = sys.argv[1:3]
LARGE, OTHERS, DELETED, *PIDS = map(int, sys.argv[3:])
SMALL, ROUNDS, WRITERS = 100, 9, 6


def call(connection, operation, body):
    for _ in range(100):
        connection.request("POST", "/", json.dumps(body).encode(),
                           {"X-Amz-Target": "DynamoDB_20120810." + operation})
        response = connection.getresponse()
        answer = json.loads(response.read())
        if response.status == 200:
            return answer
        if response.status != 500 and "Throughput" not in answer["__type"]:
            break
        time.sleep(0.1)
    sys.exit(f"{operation}: {answer}")


def create(name, **more):
    names = "pc" + "r" * len(more)
    call(CLIENT, "CreateTable", {
        "TableName": name, "BillingMode": "PAY_PER_REQUEST", "KeySchema": schema("c"), **more,
        "AttributeDefinitions": [{"AttributeName": n, "AttributeType": "S"} for n in names]})


def schema(sort):
    return [{"AttributeName": "p", "KeyType": "HASH"}, {"AttributeName": sort, "KeyType": "RANGE"}]


def key(partition, number):
    return {"p": {"S": partition}, "c": {"S": f"{number:08}"}}


def put(partition, number):
    item = key(partition, number) | {"r": {"S": f"r{number:08}"}, "v": {"S": "x" * 80}}
    return {"PutRequest": {"Item": item}}


def write(table, numbers, request_of):
    def part(first):
        connection = http.client.HTTPConnection(ADDRESS)
        for at in range(25 * first, len(numbers), 25 * WRITERS):
            items = {table: [request_of(number) for number in numbers[at:at + 25]]}
            while items:
                answer = call(connection, "BatchWriteItem", {"RequestItems": items})
                items = answer["UnprocessedItems"]
    with ThreadPoolExecutor(WRITERS) as pool:
        list(pool.map(part, range(WRITERS)))


def cpu_ms():
    tasks = [path for pid in PIDS for path in glob.glob(f"/proc/{pid}/task/*/schedstat")]
    return sum(int(Path(path).read_text().split()[0]) for path in tasks) / 1e6


def settle():
    """Waits until checkpoints and repairs are over: the nodes use under 5% of a processor."""
    for _ in range(120):
        before = cpu_ms()
        time.sleep(1)
        if cpu_ms() - before < 50:
            return


def cost(operation, wanted, calls, *bodies):
    """For each kind of request, the median of the rounds. The kinds take turns."""
    rounds = [[] for _ in bodies]
    for _ in range(ROUNDS):
        for body_of, results in zip(bodies, rounds):
            before = cpu_ms()
            for _ in range(calls):
                count = call(CLIENT, operation, body_of())["Count"]
                if count != wanted:
                    sys.exit(f"{operation} returned {count} items instead of {wanted}")
            results.append((cpu_ms() - before) / calls)
    return map(statistics.median, rounds)


def query(partition, size=0, **more):
    """With a size, each call starts at a random item."""
    def body_of():
        body = {"TableName": "queried", "Limit": 10, "KeyConditionExpression": "p = :p",
                "ExpressionAttributeValues": {":p": {"S": partition}}, **more}
        if size:
            body["ExclusiveStartKey"] = key(partition, random.randrange(size - 10))
        return body
    return body_of


def query_row(title, little, much, wanted=10):
    row(title, *cost("Query", wanted, 100, little, much))


def row(title, little, much):
    print(f"| {title} | {little:.2f} | {much:.2f} | {much / little:.2f} |", flush=True)


def queries():
    create("queried", GlobalSecondaryIndexes=[
        {"IndexName": "byr", "KeySchema": schema("r"), "Projection": {"ProjectionType": "ALL"}}])
    for partition, size in ("small", SMALL), ("large", LARGE):
        write("queried", random.sample(range(size), size), lambda number: put(partition, number))
    settle()
    sizes = f"in {SMALL} and in {LARGE:,} items"
    query_row(f"Query, Limit 10, {sizes}", query("small"), query("large"))
    query_row("The same from a random item", query("small", SMALL), query("large", LARGE))
    for title, more in (("in reverse", {"ScanIndexForward": False}),
                        ("on a global index", {"IndexName": "byr"})):
        query_row(f"The same {title}", query("small", **more), query("large", **more))


def deletes():
    write("queried", [0], lambda number: put("single", number))
    write("queried", range(DELETED + 1), lambda number: put("queue", number))
    write("queried", range(DELETED), lambda n: {"DeleteRequest": {"Key": key("queue", n)}})
    settle()
    query_row(f"Query of one item, alone and after {DELETED:,} deleted ones", query("single"),
              query("queue"), 1)


def others_load():
    """Restores the items as a dump, which takes a fraction of the time that BatchWriteItem does."""
    create("others")
    write("others", [0], lambda number: put("0", number))
    dump = subprocess.run([QUORATE, "dump", "-b", "$table.others"], capture_output=True, check=True)
    record = json.loads(dump.stdout)
    name = record["key"]
    table_id = (base64.b64decode(name) if "key_encoding" in record else name.encode())[1:9]
    with subprocess.Popen([QUORATE, "load", "-"], stdin=subprocess.PIPE, stdout=sys.stderr,
                          text=True) as load:
        for number in range(1, OTHERS):
            group = table_id + b"S%d" % (number // 10)
            name = bytes([len(group)]) + group + b"S%08d" % number
            item = put(str(number // 10), number)["PutRequest"]["Item"]
            print(json.dumps({"bucket": "$table.others", "key": base64.b64encode(name).decode(),
                              "key_encoding": "base64", "value": "\0" + json.dumps(item)}),
                  file=load.stdin)
    if load.returncode:
        sys.exit("quorate load failed")
    last = key(str((OTHERS - 1) // 10), OTHERS - 1)
    if "Item" not in call(CLIENT, "GetItem", {"TableName": "others", "Key": last}):
        sys.exit("the loaded records are not items of the table")


def main():
    def scan():
        settle()
        return next(cost("Scan", SMALL, 10, lambda: {"TableName": "scanned"}))

    random.seed(1)
    print("\n| Request | Little data, ms | Much data, ms | Ratio |\n|---|---:|---:|---:|")
    create("scanned")
    write("scanned", range(SMALL), lambda number: put(str(number), 0))
    alone = scan()
    queries()
    deletes()
    others_load()
    row(f"Scan of {SMALL} items, alone and beside {OTHERS:,}", alone, scan())


CLIENT = http.client.HTTPConnection(ADDRESS)
main()
