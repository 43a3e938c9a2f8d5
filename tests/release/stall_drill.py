# SPDX-License-Identifier: Apache-2.0
"""Lets release 1.1.1 stall a replica, so that it stays stalled without any load."""
import itertools
import os
import time
from pathlib import Path

from real_cluster import until
from transfer_drill import TransferDrill
from transfer_writers import lock_uses

OLD_BIN = Path(os.environ["OLD_BIN"])
LOAD_KEYS = 40000  # a larger load is sorted into the order of a transfer, and would leave no gaps
# After this many new runs, 1.1.1 begins a transfer again. It keeps the runs, and refuses all keys
# once the clock has twice as many.
RESTART_RUNS = 8192
FULL_RUNS = 16380  # a fallback node of 1.1.1 refuses hinted writes a few runs later


class StallDrill(TransferDrill):
    """`values` has every acknowledged key of the default bucket."""

    def __init__(self, cluster, count, *settings):
        super().__init__(cluster, *settings)
        cluster.programs, self.values, self.runs_max = OLD_BIN, {}, None
        self.form(count, 8)
        self.load([f"spread{number}" for number in range(1000)], "value")

    def shard_keys(self, prefix, count):
        keys = (f"{prefix}{number}" for number in itertools.count())
        keys = (key for key in keys if self.topology.shard(b"default", key.encode()) == self.shard)
        return list(itertools.islice(keys, count))

    def load(self, keys, value):
        for first in range(0, len(keys), LOAD_KEYS):
            rows = (f"{key}\t{value}\n" for key in keys[first:first + LOAD_KEYS])
            (self.cluster.folder / "rows.tsv").write_text("".join(rows))
            self.cluster.run("load rows.tsv --blind overwrite --window 512 --timeout 30s",
                             via=[self.source])
        self.values |= dict.fromkeys(keys, value)

    def await_fetched(self, count):
        goal = self.status(self.receiver)["pulled_items"] + count
        until(f"{count} fetched keys", lambda: self.status(self.receiver)["pulled_items"] >= goal)

    def copy_until_restart(self):
        """Copies keys until the transfer begins again, and slows the new transfer down."""
        self.cluster.limit_repair("500K")
        until("a fragmented clock", lambda: time.sleep(0.05) or self.runs() >= RESTART_RUNS, 0)
        self.cluster.limit_repair("64K")
        self.await_fetched(2000)

    def await_stall(self):
        self.cluster.limit_repair(None)
        until("a stall", lambda: "too many gaps" in self.status(self.receiver)["stalled_why"])


def lock_during_outage(cluster):
    """The fallback node has a gap for each use of a lock, and then becomes the pending replica."""
    drill = StallDrill(cluster, 4)
    drill.kill_leaver()
    locker = drill.add_writer(lock_uses())

    def fills_clock():
        """A busy fallback node misses some deletes, so no fixed number of uses is enough."""
        runs = drill.runs()
        for _ in range(2 * 1000):
            locker.send(1)  # in a pipeline, the deletes would leave no gaps
        return drill.runs() == runs >= FULL_RUNS

    until("a full clock", fills_clock, 0)
    assert not locker.failures, locker.failures[:3]
    drill.writers.remove(locker)
    drill.load(drill.shard_keys("hinted", 500), "value")
    drill.remove_leaver()
    drill.await_stall()
    return drill


def stopped_twice(cluster):
    """An owner is stopped twice during its transfer, and all keys are overwritten each time."""
    drill = StallDrill(cluster, 3, "--sync-log-max=64K")
    keys = drill.shard_keys("key", 80000)

    def miss_writes(value):
        cluster.stop(drill.receiver)
        drill.load(keys, value)
        cluster.start(drill.receiver)

    cluster.limit_repair("64K")
    miss_writes("first")
    drill.await_fetched(2000)
    miss_writes("second")
    drill.copy_until_restart()
    miss_writes("third")
    drill.await_stall()
    return drill


def move_under_new_keys(cluster):
    drill = StallDrill(cluster, 4)
    drill.load(drill.shard_keys("old", 20000), "value")
    cluster.limit_repair("64K")
    drill.move()
    drill.await_fetched(500)
    drill.load(drill.shard_keys("first", 60000), "value")
    drill.copy_until_restart()
    drill.load(drill.shard_keys("second", 60000), "value")
    drill.await_stall()
    return drill
