# SPDX-License-Identifier: Apache-2.0
"""A recovery from lost shards during which native, Redis and DynamoDB clients keep writing."""
import json
import re
import threading
import urllib.error
from concurrent.futures import ThreadPoolExecutor

from loss_drill import Drill, names
from quorate._types import record_of
from real_cluster import printed, until

KEYS, SAVED_TOTAL = names("k", 24), 1000
ENTRIES = {"hash": "HSET hash:{} {} 1", "set": "SADD set:{} {}", "zset": "ZADD zset:{} 1 {}"}
COUNTERS = {"counter": "INCRBY counter:{} {}", "hash": "HINCRBY hash:{} visits {}"}


class Clients:
    """Each write has its own name, and is noted once it is acknowledged."""

    def __init__(self, drill):
        self.drill, self.acknowledged = drill, set()
        self.increments = {(kind, key): [0, 0] for kind in COUNTERS for key in KEYS}
        self.rounds, self.stop = {}, threading.Event()

    def native(self, name):
        written = self.drill.put([f"{key}:{name}" for key in KEYS], timeout=5)
        self.acknowledged.update(("default", key) for key in written)

    def redis(self, name, amount=1):
        for key in KEYS:
            for kind, command in ENTRIES.items():
                if self.drill.redis(command.format(key, name))[0].startswith(":"):
                    self.acknowledged.add((f"{kind}:{key}", name))
            for kind, command in COUNTERS.items():
                bounds = self.increments[kind, key]  # a failed increment may still count
                if self.drill.redis(command.format(key, amount))[0].startswith(":"):
                    bounds[0] += amount
                bounds[1] += amount

    def dynamo(self, name):
        for key in KEYS:
            try:
                self.drill.dynamo("PutItem", Item={"id": {"S": f"{key}:{name}"}})
                self.acknowledged.add(("items", f"{key}:{name}"))
            except urllib.error.HTTPError:
                pass

    def keep_writing(self, write):
        while not self.stop.wait(0.2):
            write(f"later{self.rounds.get(write, 0)}")
            self.rounds[write] = self.rounds.get(write, 0) + 1


def dump(cluster):
    lines = cluster.run("dump --timeout 30s").stdout.splitlines()
    records = [json.loads(line) for line in lines if line.startswith("{")]
    fields = ["bucket", "key", "hash", "set", "zset", "field", "member", "value", "values"]
    return sorted(({name: record[name] for name in fields if name in record} for record in records),
                  key=str)


def check_entries(drill, clients):
    items = drill.dynamo("Scan", ConsistentRead=True)["Items"]
    found = {("items", item["id"]["S"]) for item in items}
    for record in dump(drill.cluster):
        if collection := next((record[kind] for kind in ENTRIES if kind in record), None):
            found.add((collection, record.get("field", record.get("member"))))
        elif record.get("bucket") == "default":
            found.add(("default", record["key"]))
    missing = sorted(clients.acknowledged - found)
    assert not missing, f"{len(missing)} entries are missing, such as {missing[:3]}"


def check_counters(drill, clients, out):
    named = dict(re.findall(r"\$redis.0 (\S+?)(?:, field visits)?: the counter .* of (\d+);", out))
    assert {key.split(":")[0] for key in named} == set(COUNTERS), out
    for (kind, key), (least, most) in clients.increments.items():
        read = f"HGET hash:{key} visits" if kind == "hash" else f"GET counter:{key}"
        (total,) = drill.redis(read)
        corrected = int(total) + int(named.get(f"{kind}:{key}", 0))
        assert least <= corrected <= most, f"{kind}:{key} is {corrected}, not {least} to {most}"


def clients_keep_writing(replicas, cluster):
    drill = Drill(cluster)
    clients = Clients(drill)
    cluster.form(3 if replicas == 1 else 5, replicas, 16)
    drill.create_table()
    drill.survey()
    # n1 serves the clients. The table stays writable only if its definition survives.
    spared = drill.owners("tables", "$tables")
    hashes, counters = ([drill.owners(record_of(f"{kind}:{key}").decode(), "$redis.0")
                         for key in KEYS] for kind in ("hash", "counter"))
    victims = next(sorted(row) for row in hashes
                   if row in counters and "n1" not in row and row != spared)
    writes = [clients.native, clients.redis, clients.dynamo]
    clients.native("saved")
    clients.redis("saved", SAVED_TOTAL)
    clients.dynamo("saved")
    assert len(clients.acknowledged) == len(KEYS) * (len(ENTRIES) + 2)
    assert drill.put(KEYS, "saved", w="all") == KEYS
    cluster.run("verify --wait 2m --timeout 30s")
    drill.back_up()

    drill.lose(victims)
    with ThreadPoolExecutor(len(writes)) as pool:
        running = [pool.submit(clients.keep_writing, write) for write in writes]
        try:
            until("a write by each client", lambda: len(clients.rounds) == len(writes))
            updated = drill.put(KEYS, "updated", blind="overwrite", timeout=5)
            drill.replace(victims)
            accepted = drill.follow(drill.list_loss(), "to give up")
        finally:
            clients.stop.set()
        for client in running:
            client.result()
    out = drill.finish(accepted)

    check_entries(drill, clients)
    check_counters(drill, clients, out)
    assert updated
    drill.expect("updated keys", updated, "updated")
    before = dump(cluster)
    (restore,) = [words for words in printed(accepted, "next") if "BACKUP" in words]
    again = cluster.execute([{"BACKUP": "saved"}.get(word, word) for word in restore], code=1)
    assert dump(cluster) == before, "a repeated restore has changed the data"
    check_counters(drill, clients, again.stdout)
    drill.check_service()
