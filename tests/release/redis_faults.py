# SPDX-License-Identifier: Apache-2.0
"""redis_faults.py NAMESPACE-PREFIX NODES: one cluster of redis_faults_test.sh, and its clients."""
import itertools
import os
import random
import signal
import statistics
import subprocess
import sys
import time
from collections import Counter, defaultdict
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

PREFIX, NODES = sys.argv[1], range(1, int(sys.argv[2]) + 1)
BIN, FOLDER = Path(os.environ["QUORATE_BIN"]), Path(os.environ["TMPDIR"], sys.argv[2])
DEFAULT, STRICT, WEAK = range(3)  # databases
KEYS, CLIENTS_PER_KEY, THINK_SECONDS = 6, 3, 0.04
processes, serial, failures = {}, itertools.count(1), []


def report(name, value, limit, detail=""):
    if value > limit:
        failures.append(name)
    print("FAIL:" if value > limit else "note:",
          f"{len(NODES)} nodes, {name}: {value:.3g} (limit {limit}) {detail}", flush=True)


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


# ---- programs: each returns something that Redis hands out only once, or None

TRANSFER = """local a, b = redis.call('get', KEYS[1]) or 0, redis.call('get', KEYS[2]) or 0
    redis.call('set', KEYS[1], a - 1) redis.call('set', KEYS[2], b + 1) return b + 1"""
UPDATE = """local n = (redis.call('hget', KEYS[1], 'n') or 0) + 1
    redis.call('hset', KEYS[1], 'n', n) return n"""


def transfer(db, key):
    return db.eval(TRANSFER, 2, key + "a", key + "b")


def block(db, key):
    return db.pipeline().decr(key + "a").incr(key + "b").execute()[1]


def script(db, key):
    return db.eval(UPDATE, 1, key)


def watched(db, key):
    with db.pipeline() as pipeline:
        pipeline.watch(key)
        n = int(pipeline.hget(key, "n") or 0) + 1
        pipeline.multi()
        try:
            return pipeline.hset(key, "n", n).execute() and n
        except redis.WatchError as error:
            if "changed" not in str(error):
                raise
    return None


def zpopmin(db, key):
    db.zadd(key, {next(serial): 0})
    return tuple(db.zpopmin(key)) or None


def spop(db, key):
    db.sadd(key, next(serial))
    return db.spop(key)


def incr(db, key):
    return db.incr(key)


def strict_incr(db, key):
    return db.incr(key)


def mset(db, key):
    db.mset({key + "a": -1, key + "b": 1})


def hset(db, key):
    db.hset(key + "h", mapping={"a": -1, "b": 1})


CONTENDED = transfer, block, script, watched, zpopmin, spop, strict_incr
PAIRED = transfer, block, mset, hset  # their two numbers add up to 0


def is_torn(db, key):
    return sum(int(n or 0) for n in db.mget(key + "a", key + "b") + db.hvals(key + "h")) != 0


class Load:
    """The clients of a key use different nodes, and never repeat a command."""

    def __init__(self, event, is_planned):
        self.event, self.is_planned, self.is_over = event, is_planned, False
        self.programs = CONTENDED + (incr,) * is_planned
        self.results, self.pairs, self.interrupted, self.errors = defaultdict(list), set(), [], []
        self.away_until = defaultdict(float)
        self.pool, self.clients = ThreadPoolExecutor(256), []

    def __enter__(self):
        for program, k in itertools.product(self.programs, range(KEYS)):
            key = f"{{{next(serial)}}}"
            if program in PAIRED:
                self.pairs.add(key)
            self.clients += [self.pool.submit(self.run, program, NODES[(k + i) % len(NODES)], key)
                             for i in range(CLIENTS_PER_KEY)]
        self.clients += [self.pool.submit(self.run, program, n, None)
                         for program in PAIRED for n in NODES if not self.is_planned]
        time.sleep(1)
        return self

    def run(self, program, n, shared):
        """Without a shared key, each call has a new one, so no later write can hide a tear."""
        db = connect(n, STRICT if program is strict_incr else DEFAULT)
        while not self.is_over:
            key, began = shared or f"{{{next(serial)}}}", time.monotonic()
            try:
                if (result := program(db, key)) is not None and shared:
                    self.results[program].append((key, result))
            except redis.RedisError as error:
                if began > self.away_until[n]:
                    self.errors.append(f"{program.__name__} at n{n}: {error}")
                if not shared and "connecting to" not in str(error):
                    self.interrupted.append(key)
                time.sleep(0.1)
            if shared:
                time.sleep(random.uniform(0, 2 * THINK_SECONDS))

    def restart(self, turn, number):
        n = NODES[turn % len(NODES)]
        cli(f"cluster can-stop n{n} --wait 1m")
        self.away_until[n] = float("inf")
        processes[n].send_signal(number)
        assert processes[n].wait() in (0, -signal.SIGKILL)
        time.sleep(0.3)
        start(n)
        time.sleep(3)  # it catches up, and takes its shards back
        self.away_until[n] = time.monotonic()

    def __exit__(self, error, *_):
        self.is_over = True
        for client in self.clients:
            client.result()
        if error:
            return
        settle()
        for program in self.programs:
            results = self.results[program]
            assert len(results) > KEYS, f"{program.__name__} has made no progress"
            report(f"{self.event}: repeated results of {program.__name__}",
                   len(results) - len(set(results)), 0, f"of {len(results)}")
        db = connect(1)
        report(f"{self.event}: torn pairs",
               sum(is_torn(db, key) for key in [*self.pairs, *self.interrupted]), 0,
               f"of {len(self.pairs)} contended and {len(self.interrupted)} interrupted")
        if self.is_planned:
            report(f"{self.event}: failures at other nodes", len(self.errors), 0,
                   Counter(self.errors).most_common(4) or "")


# ---- the parts

def restarts():
    count = int(os.environ.get("RESTARTS", 26))
    with Load(f"{count} graceful restarts", is_planned=True) as load:
        for turn in range(count):
            load.restart(turn, signal.SIGTERM)


def rebalancing():
    extra = len(NODES) + 1
    start(extra)
    with Load("join, balance and leave", is_planned=True):
        for step in f"join n{extra}", "balance", f"leave n{extra}":
            if "plan commit" in cli(f"cluster plan {step}") or step != "balance":
                cli("cluster plan commit --wait")
            else:
                print("note: the balance has found nothing to move")
    processes[extra].terminate()
    assert processes.pop(extra).wait() == 0


def kills():
    with Load("kills", is_planned=False) as load:
        for turn in range(int(os.environ.get("KILLS", 6))):
            load.restart(turn, signal.SIGKILL)
    assert load.interrupted


def pauses():
    with Load("pauses", is_planned=False):
        for n in NODES[:3]:
            signal_all([n], signal.SIGSTOP)
            time.sleep(3)
            signal_all([n], signal.SIGCONT)
            time.sleep(2)


def link():
    """The packets from n1 to n2 go to a hardware address that no host has."""
    neighbour = ["ip", "-n", f"{PREFIX}1", "neigh"]
    with Load("a lost link", is_planned=False):
        subprocess.check_call([*neighbour, "replace", host(2), "dev", "e0",
                               "lladdr", "02:00:00:00:00:01"])
        time.sleep(int(os.environ.get("LINK_SECONDS", 30)))
        subprocess.check_call([*neighbour, "del", host(2), "dev", "e0"])
        time.sleep(3)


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
    parts = {f.__name__: f for f in (minority, costs, restarts, rebalancing, kills, pauses, link)}
    FOLDER.mkdir()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("stopped"))
    try:
        for n in NODES:
            start(n)
        cli(f"cluster init --nodes {len(NODES)} --shards 64 --if-absent")
        settle()
        cli(f"bucket set $redis.{STRICT} --strict yes")
        cli(f"bucket set $redis.{WEAK} --r 1 --w 1")
        for name in os.environ.get("PARTS", "").split() or parts:
            parts[name]()
    finally:
        for process in processes.values():
            process.kill()
            process.wait()
    return bool(failures)


sys.exit(main())
