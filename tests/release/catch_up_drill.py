# SPDX-License-Identifier: Apache-2.0
"""Leaves a complete replica with an unfinished transfer whose source has stopped."""
import itertools
import json
import subprocess
import time

from loss_drill import PATIENT, Drill, names
from real_cluster import PATIENCE, until

VALUE = "v" * 10
# A larger load is sorted into the order of a transfer, which would then leave no gaps in a clock.
LOAD_KEYS = 50000
KINDS = 40  # keys of each kind, so that most shards have every kind


class CatchUpDrill(Drill):
    """The node `source` is killed while the node `receiver` is catching up on `shard`."""

    def __init__(self, cluster, *shape):
        """Forms a cluster with so many nodes, replicas and shards, if those are given."""
        super().__init__(cluster)
        if not shape:
            return
        cluster.settings = ["--sync-log-max=64K", "--memory=128M"]
        cluster.form(*shape)
        self.survey()
        self.shard, self.old_count = self.topology.shard(b"$tables", b"tables"), 1000

    # ---- data

    def load(self, prefix, count, level, value=VALUE):
        """Writes new keys of the shard, and returns them."""
        keys = (key for key in map(f"{prefix}{{}}".format, itertools.count()) if
                len(self.rows) == 1 or self.topology.shard(b"default", key.encode()) == self.shard)
        keys = list(itertools.islice(keys, count))
        for first in range(0, count, LOAD_KEYS):
            rows = (f"{key}\t{value}\n" for key in keys[first:first + LOAD_KEYS])
            (self.cluster.folder / "rows.tsv").write_text("".join(rows))
            self.cluster.run(f"load rows.tsv -c {level} --strict --window 512 --timeout 30s")
        return keys

    def dump(self, level):
        """Writes dump.json, and returns its records without the marks at its ends."""
        path = self.cluster.folder / "dump.json"
        with open(path, "w") as out:
            words = [*self.cluster.options(), "dump", "--r", str(level), *PATIENT]
            process = self.cluster.spawn(words, stdout=out, stderr=subprocess.PIPE)
        errors = process.communicate(timeout=PATIENCE)[1]
        assert process.returncode == 0, f"dump: exit code {process.returncode}: {errors}"
        with open(path) as lines:
            return {line.partition(',"dump_')[0].rstrip("}\n") + "}" for line in lines}

    def copied_in(self, records):
        """The missed keys in a dump, which must have all copied and all older keys."""
        keys = {record["key"] for record in map(json.loads, filter(lambda r: VALUE in r, records))}
        assert keys >= set(self.old), f"{len(set(self.old) - keys)} old keys are missing"
        keys = sorted(keys.intersection(self.missed))
        assert len(keys) >= self.copied_count, f"{len(keys)} of {self.copied_count} keys remain"
        return keys

    def write_sample(self, keys):
        """Updates and deletes some keys with the contexts of their reads. Returns both groups."""
        keys = keys[::len(keys) // 200]
        updated, deleted = keys[::2], keys[1::2]

        async def work(client):
            for key, entry in zip(updated, await client.get_many(updated, r=1)):
                await client.put(key, "updated", context=entry.context, w=1)
            for key, entry in zip(deleted, await client.get_many(deleted, r=1)):
                await client.delete(key, context=entry.context, w=1)
        self.call(work)
        return updated, deleted

    def check_copied(self):
        """In a healthy cluster, the copied keys exist and take writes."""
        updated, deleted = self.write_sample(self.copied_in(self.dump("all")))
        self.check_service()
        self.expect("updated keys", updated, "updated")
        self.expect("deleted keys", deleted)

    def write_kinds(self):
        async def work(client):
            for key in names("kind", KINDS):
                await client.bucket(key).set_properties(strict=True)
                await client.bucket(key).put("key", "value", w="all")
                await client.put(key, "value", only_if="absent")
                await client.add(f"counter-{key}", 5, w="all")
                await client.hash_put(f"hash-{key}", "field", "value", w="all")
        self.call(work)
        self.cluster.run("user add ann --no-password --timeout 30s")
        self.create_table()
        for key in names("kind", KINDS):
            self.dynamo("PutItem", Item={"id": {"S": key}})
        self.cluster.run("verify --wait 2m --timeout 30s")

    def check_kinds(self):
        async def work(client):
            for key in names("kind", KINDS):
                assert (await client.bucket(key).properties())["strict"], key
                assert (await client.bucket(key).get("key")).values == [b"value"], key
                entry = await client.get(key, latest=True)
                assert entry.values == [b"value"], key
                await client.put(key, "next", context=entry.context, only_if="unchanged")
                assert await client.add(f"counter-{key}") == 6, key
                assert await client.hash_fields(f"hash-{key}") == {b"field": b"value"}, key
        self.call(work)
        assert "\nann " in self.cluster.run("user list --timeout 30s").stdout
        assert self.dynamo("Scan", ConsistentRead=True)["Count"] == KINDS

    # ---- the interrupted transfer

    def await_receiver(self, what, condition):
        until(what, lambda: time.sleep(0.05) or condition(self.status(self.receiver)), pause=0)

    def interrupt(self, missed, copied):
        """The receiver misses more writes than the dot log holds, and copies some of them.
        The rate limit leaves time to kill the source."""
        cluster = self.cluster
        had = self.status(self.receiver)["keys"]
        cluster.stop(self.receiver)
        self.missed = self.load("missed", missed, 1)
        cluster.limit_repair(f"{max(64, missed // 200)}K")
        cluster.start(self.receiver)
        self.await_receiver("the transfer", lambda status: status["keys"] >= had + copied)
        cluster.kill(self.source)
        cluster.limit_repair(None)
        self.await_receiver("the link to close", lambda status: status["links_down"])
        status = self.status(self.receiver)
        assert status["shards_filling"], "the transfer has finished"
        self.copied_count = status["keys"] - had

    def interrupt_owner(self, missed, copied):
        """At N=2, the receiver is the other owner."""
        self.receiver, self.source = sorted(self.rows[self.shard])
        self.old = self.load("old", self.old_count, "all")
        self.interrupt(missed, copied)
        self.await_dead(self.source)

    def interrupt_move(self, missed, copied):
        """At N=1, the receiver is a complete pending replica. Until the source is killed, the move
        lacks the majority that it needs to end."""
        cluster, (self.source,) = self.cluster, self.rows[self.shard]
        self.receiver, *others = sorted(set(cluster.nodes) - {self.source})
        self.old = self.load("old", self.old_count, "all")
        ballast = self.load("ballast", 200, "all", "b" * 10000)
        had = self.status(self.receiver)["keys"]
        wanted = had + len(self.old + ballast)
        cluster.limit_repair("64K")
        cluster.plan(f"commit --inline 'move {self.shard} {self.source} {self.receiver}'")
        self.await_receiver("the move to begin", lambda status: status["keys"] > had)
        cluster.kill(*others)
        cluster.limit_repair(None)
        self.await_receiver("the first transfer", lambda status:
                            status["keys"] >= wanted and not status["shards_filling"])
        self.interrupt(missed, copied)
        for name in others:
            cluster.start(name)
        self.await_dead(self.source)

    def remove_source(self):
        cluster = self.cluster
        until("the links", lambda: all(self.status(name)["links_down"] <= 1
                                       for name in cluster.nodes))
        cluster.plan(f"commit --inline 'remove {self.source} --dead'")

    def await_idle_move(self):
        """Waits for longer than the ten seconds after which release 1.1.0 abandoned a transfer."""
        end_ms = self.status(self.receiver)["uptime_ms"] + 15000
        until("an idle move", lambda: self.status(self.receiver)["uptime_ms"] > end_ms)
        assert self.status(self.receiver)["shards_filling"], "the transfer has ended"
