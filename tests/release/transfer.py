# SPDX-License-Identifier: Apache-2.0
"""Transfers under the loads that fragment the receiver's shard clock in release 1.1.1."""
import subprocess
from functools import partial

from loss_drill import PATIENT
from real_cluster import run_cases
from transfer_drill import RUNS_MAX, TransferDrill
from transfer_writers import (OLD, Dynamo, Native, RedisAndNative, deadlines, hot_counter,
                              increments, item_updates, lock_uses, mixed, native_puts, new_keys,
                              new_native_keys, scores)

KEYS, REPAIR_RATE = 100000, "400K"  # an idle copy takes about 20 s
MEMBERS = 1000000
JOIN_KEYS = 2000000
LOAD_KEYS = 50000  # a larger load is sorted into the order of a transfer, and would leave no gaps


def sorted_set(cluster):
    """The pages contain newer writes, in the order of their keys. Repair has its default rate."""
    drill = TransferDrill(cluster, "--memory=1G")
    drill.form(4, 256)
    drill.choose_roles("board")
    drill.send(f"ZADD board 0 old{number}" for number in range(MEMBERS))
    writer = drill.add_writer(scores(MEMBERS))
    cluster.limit_repair("64M")
    drill.start_writers()
    drill.move()
    drill.finish()
    assert writer.link.read(["ZCARD board"]) == [str(MEMBERS)]


def replacement(load, cluster):
    """Each write carries the key's old version, which the receiver has not copied yet."""
    drill = TransferDrill(cluster)
    drill.form(3)
    drill.write_old_keys(KEYS)
    drill.kill_leaver()
    drill.add_writer(load(KEYS)).send(20000)
    cluster.limit_repair(REPAIR_RATE)
    drill.start_writers()
    drill.replace_leaver()
    drill.finish()


def returning_node(load, cluster):
    """The node has missed more writes than the dot logs hold."""
    drill = TransferDrill(cluster, "--sync-log-max=4M")
    drill.form(3)
    cluster.stop(drill.receiver)
    drill.write_old_keys(KEYS)
    drill.write_old_keys(KEYS)
    drill.add_writer(load(KEYS))
    cluster.limit_repair(REPAIR_RATE)
    drill.start_writers()
    cluster.start(drill.receiver)
    drill.await_copies(1000)
    drill.finish()


def removal_after_locks(cluster):
    """The receiver was the fallback node, so its clock has a gap for each use of the lock."""
    drill = TransferDrill(cluster)
    drill.form(4)
    drill.write_old_keys(KEYS // 5)
    drill.kill_leaver()
    writer = drill.add_writer(mixed(lock_uses(), new_native_keys()), front_end=RedisAndNative)
    while drill.runs() < 17000:
        assert writer.acknowledged < 200000, "the fallback node's clock has too few gaps"
        writer.send(2000)
    drill.runs_max = drill.runs() + 2 * RUNS_MAX  # it gains gaps until the transfer has begun
    cluster.limit_repair(REPAIR_RATE)
    drill.start_writers()
    drill.remove_leaver()
    drill.finish()


def move(load, cluster):
    drill = TransferDrill(cluster)
    drill.form(4)
    drill.write_old_keys(KEYS)
    drill.add_writer(load)
    cluster.limit_repair(REPAIR_RATE)
    drill.start_writers()
    drill.move()
    drill.finish()


# ---- a large join

def load_native_keys(cluster):
    for first in range(0, JOIN_KEYS, LOAD_KEYS):
        rows = (f"old{number}\t{OLD}\n" for number in range(first, first + LOAD_KEYS))
        (cluster.folder / "rows.tsv").write_text("".join(rows))
        cluster.run("load rows.tsv --blind overwrite --window 512 --timeout 30s")


def check_native_keys(cluster, written):
    """All old keys exist, and those that the client has not written are unchanged."""
    words = [*cluster.options(), "dump", "--bucket", "default", "--format", "tsv", *PATIENT]
    dump, count = cluster.spawn(words, stderr=subprocess.DEVNULL), 0
    for line in dump.stdout:
        key, _, value = line.rstrip("\n").partition("\t")
        if key.startswith("old"):
            assert value in written.get(key, [OLD]), line
            count += 1
    assert (dump.wait(), count) == (0, JOIN_KEYS), (dump.returncode, count)


def join_through_kills(cluster):
    drill = TransferDrill(cluster)
    drill.form(3, 256)
    drill.create_table()
    load_native_keys(cluster)
    drill.write_old_keys(KEYS // 5)
    native = drill.add_writer(native_puts(JOIN_KEYS), rate=600, front_end=Native)
    drill.add_writer(mixed(increments(KEYS // 5), new_keys(), hot_counter("hot")), rate=1200)
    drill.add_writer(lock_uses(), rate=200)
    drill.add_writer(item_updates(), rate=100, front_end=Dynamo)
    drill.receiver = "n4"
    cluster.start("n4")
    cluster.await_status(r"(?m)^n4 .*alive")
    cluster.limit_repair("4M")
    drill.start_writers()
    cluster.plan("commit --inline 'join n4'")
    drill.await_copies(JOIN_KEYS // 5)
    drill.crash("n4")
    drill.await_copies(JOIN_KEYS // 5)
    drill.crash("n2")
    drill.finish(may_fail=True)
    assert drill.status("n4")["shards_owned"] == 192
    check_native_keys(cluster, native.possible)


run_cases({
    "a move under updates of a sorted set": sorted_set,
    "a move under new keys": partial(move, new_keys()),
    "a move under two hot counters": partial(move, mixed(hot_counter("a"), hot_counter("b"))),
    "a replacement under increments": partial(replacement, increments),
    "a replacement under deadlines": partial(replacement, deadlines),
    "a return under increments": partial(returning_node, increments),
    "a return under deadlines": partial(returning_node, deadlines),
    "a removal after many uses of a lock": removal_after_locks,
    "a join through kills": join_through_kills,
}, 1)
