# SPDX-License-Identifier: Apache-2.0
"""Starts a shard transfer, and watches its receiver while clients write.

The clients' writes are the measure of duration, so a slow machine gets more time.
"""
import io
import time
from contextlib import suppress

import quorate
from loss_drill import Drill
from quorate._request import Ask, Form
from quorate._types import record_of
from real_cluster import until
from transfer_writers import FAILED, OLD, Redis, Writer, batches

# A sync fetches 4,096 writes at a time, which can leave 2,048 gaps until it has them all.
RUNS_MAX = 2500
WRITES_MAX = 400000  # about ten times as many as overlap a transfer


def runs_of(clock):
    """Decodes a shard clock into pairs of an actor and a range of its counters."""
    data, runs = io.BytesIO(clock), []

    def varint():
        (byte,) = data.read(1)
        return byte if byte < 0x80 else byte - 0x80 + (varint() << 7)

    for _ in range(varint()):
        actor, last = data.read(8), varint()
        if last:
            runs.append((actor, range(1, last + 1)))
        for _ in range(varint()):
            first = last + 2 + varint()
            last = first + varint()
            runs.append((actor, range(first, last + 1)))
    return runs


class TransferDrill(Drill):
    """The node `receiver` copies `shard`. Clients use `source`, and `leaver` gives up its replica.
    With three nodes, the receiver is the leaver."""

    def __init__(self, cluster, *settings):
        super().__init__(cluster)
        cluster.settings = ["--durability=interval=100", "--memory=256M", *settings]
        self.writers, self.old_count, self.peak_runs, self.runs_max = [], 0, 0, RUNS_MAX

    def form(self, count, shards=1):
        self.cluster.form(count, 3, shards)
        self.choose_roles("lock")

    def choose_roles(self, key):
        """Chooses the shard of a Redis key."""
        self.survey()
        self.shard = self.topology.shard(b"$redis.0", record_of(key))
        self.source, _, self.leaver = sorted(self.rows[self.shard])
        self.receiver = min(set(self.cluster.nodes) - self.rows[self.shard], default=self.leaver)

    # ---- clients

    def send(self, commands):
        link = Redis(self, self.source)
        for batch in batches(commands):
            assert FAILED not in link.write(batch), link.last_error
        link.close()

    def write_old_keys(self, count):
        self.old_count = count
        self.send(f"SET old{number} {OLD}" for number in range(count))

    def add_writer(self, load, **options):
        self.writers.append(Writer(self, self.source, load, **options))
        return self.writers[-1]

    def start_writers(self):
        for writer in self.writers:
            writer.start()

    def stop_writers(self):
        for writer in self.writers:
            writer.stop()

    def writes(self):
        return sum(writer.count() for writer in self.writers)

    # ---- events

    def move(self):
        self.cluster.plan(f"commit --inline 'move {self.shard} {self.leaver} {self.receiver}'")

    def kill_leaver(self):
        self.cluster.kill(self.leaver)
        self.await_dead(self.leaver)

    def remove_leaver(self):
        self.cluster.plan(f"commit --inline 'remove {self.leaver} --dead'")

    def replace_leaver(self):
        self.move_disk(self.leaver, "lost")
        self.replace([self.leaver])

    def crash(self, name, **options):
        self.cluster.kill(name)
        self.cluster.start(name, **options)

    # ---- the receiver

    def ask(self, name, method, *parameters):
        def request(client):
            form = Form(method, b"", parameters[-1], 30)
            if method == "replicas":  # The library sends no request that begins with a number.
                form.head = form.head[:-1] + bytes([0x92, parameters[0]])
            ask = Ask(form)
            ask.only = client._cluster.directory.node(self.cluster.address(name))
            return client._cluster.perform(ask)

        def attempt():
            with suppress(quorate.NetworkError):  # a fragmented clock can block a node for seconds
                return self.call(request)
        return until(f"an answer from {name}", attempt)

    def status(self, name):
        return self.ask(name, "status", {})

    def clocks(self):
        reply = self.ask(self.receiver, "replicas", 0, {"items": 1024})
        return [runs_of(replica["clock"]) for replica in reply["replicas"]]

    def runs(self):
        """The number of runs in the receiver's most fragmented shard clock."""
        return max(map(len, self.clocks()), default=0)

    def is_healthy(self):
        status = self.cluster.run("cluster status --moves", code=None).stdout
        return status.startswith("healthy") and "no replicas are moving" in status

    def watch(self, what, condition):
        """Waits until the condition holds for the receiver's status, while the clients write.
        If runs_max is None, the receiver may be fragmented and stalled."""
        writes_max = self.writes() + WRITES_MAX
        while not condition(status := self.status(self.receiver)):
            assert self.writes() < writes_max, \
                f"{WRITES_MAX} writes have passed without {what}, at {status['keys']} keys"
            if status["epoch"]:
                self.peak_runs = max(self.peak_runs, self.runs())
            if self.runs_max:
                assert self.peak_runs <= self.runs_max, f"a clock has {self.peak_runs} runs"
                assert not status["shards_stalled"], status["stalled_why"]
            time.sleep(0.3)

    def await_copies(self, count):
        """Waits until the receiver has fetched that many keys since its last start."""
        self.watch(f"{count} fetched keys", lambda status: status["pulled_items"] >= count)
        assert self.status(self.receiver)["shards_filling"], "the transfer has ended too early"

    def await_writes(self, count):
        goal = self.writes() + count
        self.watch(f"{count} writes", lambda _: self.writes() >= goal)

    def finish(self, may_fail=False):
        """The transfer ends under load. Writes may fail only if a node has been stopped."""
        self.watch("the end of the transfer",
                   lambda status: not status["shards_filling"] and self.is_healthy())
        writes = self.writes()
        self.stop_writers()
        failures = [failure for writer in self.writers for failure in writer.failures]
        print(f"note: {writes} writes, {len(failures)} failures, up to {self.peak_runs} runs")
        for writer in self.writers:
            assert len(writer.failures) <= may_fail * writer.acknowledged // 10, \
                f"{len(writer.failures)} writes have failed, such as {writer.failures[:3]}"
        self.check_data()

    def check_data(self):
        self.cluster.run("verify --wait 2m --timeout 30s")
        assert self.runs() < 20, f"a clock still has {self.runs()} runs"
        for writer in self.writers:
            writer.connect(self.receiver)
            writer.check_values()
        reads = (f"GET old{number}" for number in range(self.old_count))
        reads = [read for read in reads if not any(read in one.possible for one in self.writers)]
        link = Redis(self, self.receiver)
        wrong = [read for read, value in zip(reads, link.read(reads)) if value != OLD]
        link.close()
        assert not wrong, f"{len(wrong)} old keys are wrong, such as {wrong[:3]}"
        for name in self.cluster.nodes:
            assert not self.status(name)["digest_alarms"], f"{name} has raised a digest alarm"
