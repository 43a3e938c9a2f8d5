# SPDX-License-Identifier: Apache-2.0
"""The clients of redis_pipeline_test.sh.

Usage: redis_pipeline.py FIRST_NODE_PID REDIS_PORT QUORATE_PORT...
"""
import hashlib
import os
import random
import signal
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from redis_sorted import Connection

DEPTH, ROUNDS, SYNCS_MAX = 48, 9, 0.25
ADD = "return redis.call('zincrby', KEYS[1], 1, 'a')"
DIGEST = hashlib.sha1(ADD.encode()).hexdigest()


def block(*commands):
    return [["multi"], *commands, ["exec"]]


CALLS = {
    "blocks": lambda k, i: block(["zincrby", k, 1, "a"], ["incr", f"{{{k}}}n"]),
    "long blocks": lambda k, i: block(*[["zincrby", k, 1, "a"]] * 20),
    "scripts": lambda k, i: [["evalsha", DIGEST, 1, k]],
    "ZINCRBY": lambda k, i: [["zincrby", k, i, "a"]],
    "ZINCRBY and ZRANK": lambda k, i: [["zincrby", k, i, i % 5] if i % 2 else ["zrank", k, i % 5]],
    "ZADD": lambda k, i: [["zadd", k, i, i % 7]],
    "ZADD and ZPOPMIN": lambda k, i: [["zadd", k, i, i] if i % 3 else ["zpopmin", k]],
}
# These stop a chain, or cannot be a part of one.
OBSTACLES = [
    lambda k, i: [["eval", "for i = 1, 400000 do end " + ADD, 1, k]] * 2,
    lambda k, i: [["evalsha", "0" * 40, 1, k]],
    lambda k, i: [["eval", ADD, 2, k]],
    lambda k, i: [["zadd", k, "x", "a"], ["zrange", k, 0, -1, "withscores"]],
    lambda k, i: [["get", f"{{{k}}}n"], ["del", k]],
    lambda k, i: [["select", i % 2]],
    lambda k, i: [["multi"], ["del", k], ["discard"]],
    lambda k, i: [["watch", k], *block(["zincrby", k, 1, "a"])],
    lambda k, i: block(["zincrby", k, 1, "a"], ["select", i % 2]),
    lambda k, i: block(["zincrby", k, 1, "a"], ["incr", "other"]),
]


def compare(redis, node, commands):
    for command, expected, found in zip(commands, redis.run(commands), node.run(commands)):
        assert found == expected, f"{command}: {found} instead of {expected}"


def syncs_are_shared(redis, nodes):
    counter = Path(os.environ["SYNC_COUNT"])
    for name, call in CALLS.items():
        for keys in 1, DEPTH:
            commands = [command for i in range(DEPTH) for command in call(f"k{i % keys}", i)]
            compare(redis, nodes[0], commands)  # the leaders begin their terms
            counter.write_text("")
            for turn in range(ROUNDS):
                compare(redis, nodes[turn % len(nodes)], commands)
            syncs = counter.stat().st_size / len(nodes) / ROUNDS / DEPTH
            print(f"{name} on {keys} keys: {syncs:.3f} syncs per node and call", flush=True)
            assert 0 < syncs <= SYNCS_MAX


def keys_appear_in_order(reader, names, writing):
    """Once a key is seen, later reads see all earlier keys. TIME cannot show this order, because
    the leaders' estimates of the cluster time differ."""
    absent, last, is_done = reader.run([["get", "absent"]])[0], 0, False
    while not is_done:
        is_done = writing.done()
        seen = [reply != absent for reply in reader.run([["get", name] for name in names])]
        assert all(seen if is_done else seen[:last]), seen
        last = max(i * is_seen for i, is_seen in enumerate(seen))


def blocks_take_turns_by_default(node, reader, pid):
    folder, counter = Path(os.environ["TMPDIR"]), Path(os.environ["SYNC_COUNT"])
    (folder / "node.conf").write_text("")
    os.kill(pid, signal.SIGHUP)
    while "SIGHUP: reloaded" not in (folder / "n1.log").read_text():
        time.sleep(0.05)
    delay = Path(os.environ["SLOW_DISK"])
    delay.write_text("30 /n3/")  # overlapping blocks would overtake those that n3 leads
    for keys in 1, DEPTH:
        counter.write_text("")
        names = [f"turn{keys}-{i % keys}" for i in range(DEPTH)]
        blocks = [block(["time"], ["incr", name]) for name in names]
        with ThreadPoolExecutor() as pool:
            writing = pool.submit(node.run, sum(blocks, []))
            keys_appear_in_order(reader, names[:keys], writing)
        counts = [int(reply[2][1:]) for reply in writing.result()[3::4]]
        assert counts == [i // keys + 1 for i in range(DEPTH)], counts
        syncs = counter.stat().st_size / 3
        print(f"{DEPTH} ordered blocks on {keys} keys: {syncs:.0f} syncs per node", flush=True)
        assert (syncs < DEPTH) == (keys == 1)
    delay.unlink()


def order_is_kept(redis, node):
    for level in "quorum quorum", "one all":  # the leader declines blocks at the second
        node.run([["quorate", "level", *level.split()]])
        for kinds in [CALLS["blocks"]], [*CALLS.values()] * 4 + OBSTACLES:
            calls = [random.choice(kinds)(level + random.choice("aaabc"), i) for i in range(150)]
            compare(redis, node, sum(calls, [["select", 0]]))
    node.run([["quorate", "level", "quorum", "quorum"]])


def large_programs_keep_their_place(redis, node):
    fill = [["zadd", "big", *[i // 2 for i in range(at, at + 2000)]]
            for at in range(0, 34000, 2000)]
    trim = "return redis.call('zremrangebyscore', KEYS[1], 0, 'inf')"
    add = [["zincrby", "big", 1, "a"]] * 3
    for large in [["eval", trim, 1, "big"]], block(["del", "big"], ["zcard", "big"]):
        for command in ["select", 0], *fill:  # as a pipeline, they would share one timeout
            compare(redis, node, [command])
        compare(redis, node, add + large + add)


def scripts_draw_their_own_numbers(node):
    assert len(set(node.run([["eval", "return math.random(1e9)", 1, "k"]] * DEPTH))) > DEPTH / 2


def the_rate_quota_counts_each_call(node):
    node.run([["select", 2], ["set", "k", 0]])
    began = time.monotonic()
    replies = sum((node.run([["append", "k", "x"]] * 8) for _ in range(15)), [])
    assert 0 < sum(reply[:1] == b":" for reply in replies) <= 20 * (time.monotonic() - began + 2)
    node.run([["select", 0]])


def held_calls_fail_after_a_pause(node, pid):
    delay = Path(os.environ["SLOW_DISK"])
    delay.write_text("60000")
    node.file.write(b"ping\r\nset paused a\r\nappend paused b\r\n")
    node.file.flush()
    node.read()
    os.kill(pid, signal.SIGSTOP)
    delay.unlink()
    time.sleep(2.5)
    os.kill(pid, signal.SIGCONT)
    node.read()
    assert b"paused, busy" in node.read()


def main(pid, *ports):
    random.seed(1)
    redis, *nodes = [Connection(port, 2) for port in ports]
    for node in nodes:
        compare(redis, node, [["script", "load", ADD]])
    syncs_are_shared(redis, nodes)
    blocks_take_turns_by_default(nodes[0], nodes[1], int(pid))
    for node in nodes:
        order_is_kept(redis, node)
    large_programs_keep_their_place(redis, nodes[0])
    scripts_draw_their_own_numbers(nodes[0])
    the_rate_quota_counts_each_call(nodes[0])
    held_calls_fail_after_a_pause(nodes[0], int(pid))


if __name__ == "__main__":
    main(*sys.argv[1:])
