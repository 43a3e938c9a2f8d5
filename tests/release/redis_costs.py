# SPDX-License-Identifier: Apache-2.0
"""redis_costs.py NAMESPACE-PREFIX NODES: one cluster of redis_costs_test.sh, and its clients."""
import itertools
import os
import signal
import statistics
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

PREFIX, NODES = sys.argv[1], range(1, int(sys.argv[2]) + 1)
BIN, FOLDER = Path(os.environ["QUORATE_BIN"]), Path(os.environ["TMPDIR"], sys.argv[2])
DEFAULT, WEAK = range(2)  # databases
processes, serial, failures = {}, itertools.count(1), []


def report(name, value, limit):
    if value > limit:
        failures.append(name)
    print("FAIL:" if value > limit else "note:",
          f"{len(NODES)} nodes, {name}: {value:.3g} (limit {limit})", flush=True)


# ---- the cluster

def host(n):
    return f"10.77.0.{n}"


def connect(n, database=DEFAULT):
    return redis.Redis(host(n), db=database, socket_timeout=20, retry=Retry(NoBackoff(), 0),
                       decode_responses=True)


def start(n):
    ports = {"listen": 7400, "gossip": 7401, "peer": 7402, "redis": 6379}
    with open(FOLDER / f"n{n}.log", "a") as log:
        processes[n] = subprocess.Popen(
            ["ip", "netns", "exec", f"{PREFIX}{n}", "env", f"SLOW_DISK={FOLDER}/slow",
             f"SYNC_COUNT={FOLDER}/n{n}.syncs", f"LD_PRELOAD={FOLDER.parent}/slow_disk.so",
             BIN / "quorate-node", "--data", FOLDER / f"n{n}", "--name", f"n{n}",
             *(f"--{kind}={host(n)}:{port}" for kind, port in ports.items()),
             *(f"--join={host(m)}:7401" for m in processes if m != n)], stdout=log, stderr=log)
    cli("ping", n)


def cli(words, n=1):
    until = time.monotonic() + 120
    while True:
        done = subprocess.run([BIN / "quorate", *words.split(), "-e", f"{host(n)}:7400"],
                              capture_output=True, text=True)
        if not done.returncode:
            return done.stdout
        assert time.monotonic() < until, f"{words}: {done.stdout}{done.stderr}"
        time.sleep(0.2)


def signal_all(nodes, number):
    for n in nodes:
        processes[n].send_signal(number)


def settle():
    for n in NODES:
        cli("cluster status", n)
    cli("verify --wait 1m")


# ---- the parts

def script(db, key):
    return db.eval("""local n = (redis.call('hget', KEYS[1], 'n') or 0) + 1
        redis.call('hset', KEYS[1], 'n', n) return n""", 1, key)


def minority():
    """A script waits for its shard's first term, which needs a paused node. Plain writes pass."""
    key, db = "minority", connect(1)
    slot = int(db.execute_command("cluster", "keyslot", key))
    leader = next(int(row[2][0].split(".")[-1]) for row in db.execute_command("cluster", "slots")
                  if row[0] <= slot <= row[1])
    db, others = connect(leader, WEAK), set(NODES) - {leader}
    db.get(key)
    signal_all(others, signal.SIGSTOP)
    with ThreadPoolExecutor() as pool:
        waiting = pool.submit(db.eval, "return redis.call('incr', KEYS[1])", 1, key)
        time.sleep(0.1)
        replies = [db.set(key, 1), db.incr(key), db.get(key), db.delete(key),
                   db.hset(key, mapping={"a": 1, "b": 2}), db.delete(key), db.set(key, 7)]
        report("plain writes that waited for a term", waiting.done(), 0)
        signal_all(others, signal.SIGCONT)
    report("wrong replies without a majority", replies != [True, 2, "2", 1, 2, 1, True], 0)
    settle()


def call_many(call, clients, count):
    def client(number):
        db = connect(NODES[number % len(NODES)])
        for _ in range(count):
            call(db)
    with ThreadPoolExecutor(clients) as pool:
        list(pool.map(client, range(clients)))


def syncs_per_call(call, clients, count):
    """On the node with the most syncs, each of which takes 3 ms longer."""
    files = [FOLDER / f"n{n}.syncs" for n in NODES]
    (FOLDER / "slow").write_text("3")
    for file in files:
        file.touch()
    call_many(call, clients, count)
    most = max(file.stat().st_size for file in files)
    for file in *files, FOLDER / "slow":
        file.unlink()
    return most / clients / count


def cpu_time(call):
    def total():
        return sum(int(file.read_text().split()[0]) for n in NODES
                   for file in Path(f"/proc/{processes[n].pid}/task").glob("*/schedstat"))
    before = total()
    call_many(call, 1, 200)
    return total() - before


def tagged(db, count, command, *arguments):
    pipeline, tag = db.pipeline(), next(serial)
    keys = [f"{{{tag}}}{i}" for i in range(count)]
    for key in keys:
        pipeline.execute_command(command, key, *arguments)
    pipeline.execute()
    return keys


def costs():
    # Recent versions of redis-py repeat a block that is silent for five seconds.
    impatient = redis.Redis(host(1), socket_timeout=5, retry_on_timeout=True,
                            retry=Retry(NoBackoff(), 10))
    keys = []
    report("syncs of a block of 2,000 INCRs",
           syncs_per_call(lambda _: keys.extend(tagged(impatient, 2000, "INCR")), 1, 1), 49)
    report("its counters that are not 1", sum(n != b"1" for n in impatient.mget(keys)), 0)
    report("syncs per script", syncs_per_call(lambda db: script(db, "hot"), 16, 40), 0.5)
    report("syncs per ZINCRBY", syncs_per_call(lambda db: db.zincrby("z", 1, "m"), 16, 40), 0.5)
    report("syncs per lone SET", syncs_per_call(lambda db: db.set("lone", 1), 1, 100), 1.2)
    report("CPU time of a block of ten SETs, to one SET", statistics.median(
        cpu_time(lambda db: tagged(db, 10, "SET", "v"))
        / cpu_time(lambda db: db.set(next(serial), "v")) for _ in range(5)), 4)


def main():
    FOLDER.mkdir()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("stopped"))
    try:
        for n in NODES:
            start(n)
        cli(f"cluster init --nodes {len(NODES)} --shards 64 --if-absent")
        settle()
        cli(f"bucket set $redis.{WEAK} --r 1 --w 1")
        minority()
        costs()
    finally:
        for process in processes.values():
            process.kill()
            process.wait()
    return bool(failures)


sys.exit(main())
