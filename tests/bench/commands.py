# SPDX-License-Identifier: Apache-2.0
"""The client of commands.sh: PART "PORT..." "PID...". Costs exclude the nodes' idle load."""
import itertools
import os
import signal
import socket
import statistics
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

SIZE = int(os.environ.get("SIZE", "2000"))
LARGE = int(os.environ.get("LARGE", "100000"))
QUIET = int(os.environ.get("QUIET", "35"))
CALL = "return(redis.call(unpack(ARGV)))"

# T, H, S and Z are a string, hash, set and sorted set. F is a set of three, C a counter and K a
# spare key. N is a number from the middle, which changes with each call. A part before ";" prepares
# the call and is not measured. "smembers H" has the wrong type.
#
# Redis takes constant or logarithmic time for these:
FLAT = f"""strlen T, getrange T 0 9, substr T 0 9, append T x, setrange T 5 x,
copy T K;set K v, copy T K;setex K 99 v, copy T K;psetex K 99000 v, copy T K;mset K v, setnx T v,
incr C, decr C, incrby C 2, decrby C 2, incrbyfloat C 1,
hget H mN, hmget H mN m1, hexists H mN, hstrlen H mN, hlen H, hrandfield H, hscan H 0, hset H mN 1,
hmset H mN 1, hsetnx H mN 1, hincrby H mN 1, hincrbyfloat H mN 1, hdel H mN,
sismember S mN, smismember S mN m1, scard S, srandmember S, sscan S 0, sinter S F, sdiff F S,
sintercard 2 S F, sadd S nN, srem S nN, spop S, smembers H,
zscore Z mN, zmscore Z mN m1, zcard Z, zrandmember Z, zscan Z 0, zrank Z mN, zrevrank Z mN,
zcount Z N inf, zlexcount Z [m1 +, zrange Z N N, zrevrange Z N N, zrangebyscore Z N N,
zrevrangebyscore Z N N, zrangebylex Z [mN [mN, zrevrangebylex Z [mN [mN, zadd Z N nN,
zincrby Z 1 nN, zrem Z nN, zpopmin Z, zpopmax Z, zmpop 1 Z min, zremrangebyscore Z N N,
zremrangebyrank Z N N, zadd Z N nN;zremrangebylex Z [nN [nN,
exists S, touch S, type S, memory usage S, expire S 999, pexpire S 999000, expireat S 4000000000,
pexpireat S 4000000000000, ttl S, pttl S, expiretime S, pexpiretime S, expire S 999;persist S,
unwatch;watch S, eval {CALL} 1 H hset H mN 1, eval_ro {CALL} 2 S F sinter S F,
scan 0, keys *, dbsize, copy S K;del C;rename K C, copy S K;del C;renamenx K C"""
LINEAR = """get T, getex T, mget T, copy T K;getset K v, copy T K;getdel K, hgetall H, hkeys H,
hvals H, smembers S, sunion S F, copy S K, copy S K;del K, copy S K;unlink K"""


class Refused(Exception):
    pass


class Link:
    def __init__(self, port: str) -> None:
        self.file = socket.create_connection(("127.0.0.1", int(port))).makefile("rwb")

    def read(self) -> "str | list":
        line = self.file.readline().decode().rstrip()
        if line[0] == "-":
            raise Refused(line[1:])
        if line[0] == "$" and line != "$-1":
            return self.file.read(int(line[1:]) + 2)[:-2].decode()
        return [self.read() for _ in range(int(line[1:]))] if line[0] == "*" else line[1:]

    def call(self, command: str) -> "str | list":
        """A full scan counts as one command."""
        if command.startswith("full scan"):
            cursor = None
            while cursor != "0":
                cursor = self.call(command.replace("full scan", f"scan {cursor or 0}"))[0]
            return cursor
        words = [f"${len(word)}\r\n{word}\r\n" for word in command.split()]
        self.file.write(f"*{len(words)}\r\n{''.join(words)}".encode())
        self.file.flush()
        return self.read()


class Cluster:
    def __init__(self, ports: str, pids: str) -> None:
        self.links, self.pids = [Link(port) for port in ports.split()], pids.split()
        self.prepare("del probe")
        time.sleep(5)
        self.idle = statistics.median(self.second() for _ in range(3))

    def cpu_ms(self) -> float:
        paths = [one for pid in self.pids for one in Path(f"/proc/{pid}").glob("task/*/schedstat")]
        return sum(int(path.read_text().split()[0]) for path in paths) / 1e6

    def work_ms(self) -> float:
        return self.cpu_ms() - self.idle * time.monotonic()

    def second(self) -> float:
        before = self.cpu_ms()
        time.sleep(1)
        return self.cpu_ms() - before

    def settle(self) -> None:
        quiet = 0
        while quiet < QUIET:
            quiet = quiet + 1 if self.second() < self.idle + 30 else 0

    def prepare(self, command: str) -> None:
        """Repeats a command that fails on a busy machine."""
        for _ in range(100):
            try:
                self.links[0].call(command)
                return
            except Refused:
                time.sleep(0.2)
        self.links[0].call(command)

    def fill(self, command: str, entry: str, count: int) -> None:
        for first in range(0, count, 500):
            numbers = range(first, min(first + 500, count))
            self.prepare(" ".join([command, *(entry.format(n) for n in numbers)]))

    def once(self, link: Link, commands: str) -> float:
        *setup, command = commands.split(";")
        for step in setup:
            link.call(step)
        before = self.work_ms()
        try:
            link.call(command)
        except Refused as error:
            if "WRONGTYPE" not in str(error):
                raise
        time.sleep(0.002)  # the last replica finishes, and the kernel updates its counters
        return self.work_ms() - before

    def cost(self, form: str, size: int = 0) -> float:
        """The median of five rounds through all nodes, or fewer if they are slow. NaN: it fails."""
        form = " ".join(f"{{t}}{word}{size}" if word in "THSZFCK" else word
                        for word in form.replace(";", " ; ").split())
        rounds: list[float] = []
        try:
            while len(rounds) < 5 and sum(rounds) < (20 if len(rounds) > 2 else 100):
                first = size // 2 + len(rounds) * len(self.links)
                rounds.append(statistics.mean(self.once(link, form.replace("N", str(number)))
                                              for number, link in enumerate(self.links, first)))
        except Refused as error:
            print(f"{form}: {error}", file=sys.stderr)
            return float("nan")
        return statistics.median(rounds)


def heading(*columns: str) -> None:
    print(f"\n| {' | '.join(columns)} |\n|---|" + "---:|" * (len(columns) - 1))


def row(title: str, *figures: float) -> None:
    print(f"| {title} | {' | '.join(f'{figure:,.2f}' for figure in figures)} |", flush=True)


def compare(cluster: Cluster, title: str, forms: str, sizes: tuple[int, int]) -> None:
    heading(title, *(f"{size:,} entries, ms" for size in sizes), "Ratio")
    for form in forms.split(","):
        little, much = (cluster.cost("del K;" * ("K" in form) + form, size) for size in sizes)
        row(f"`{form.split(';')[-1].strip().replace(CALL, '...')}`", little, much, much / little)


def sets_fill(cluster: Cluster, size: int) -> None:
    cluster.fill(f"sadd {{t}}F{size}", "m{}", 3)
    cluster.fill(f"sadd {{t}}S{size}", "m{}", size)
    cluster.fill(f"zadd {{t}}Z{size}", "{0} m{0}", size)


def table(cluster: Cluster) -> None:
    sizes = SIZE, 10 * SIZE
    measured = {form.split(";")[-1].split()[0] for form in f"{FLAT},{LINEAR}".split(",")}
    keyed = {entry[0] for entry in cluster.links[0].call("command") if entry[3] != "0"}
    if missing := keyed - measured - {"quorate"}:
        sys.exit(f"commands without a row: {sorted(missing)}")
    for size in sizes:
        sets_fill(cluster, size)
        cluster.fill(f"hset {{t}}H{size}", "m{0} {0}", size)
        cluster.prepare(f"set {{t}}T{size} {os.urandom(25 * size).hex()}")
    cluster.settle()
    compare(cluster, "Flat in Redis", FLAT, sizes)
    compare(cluster, "Linear in Redis", LINEAR, sizes)


def small(cluster: Cluster) -> None:
    for size in 1000, LARGE:
        sets_fill(cluster, size)
        cluster.prepare(f"zrevrank {{t}}Z{size} m{size // 2}")
    cluster.settle()
    compare(cluster, "Small answer", f"""zrevrank Z mN, zcount Z N inf, sinter S F, sdiff F S,
            eval {CALL} 2 S F sinter S F, eval {CALL} 2 S F sdiff F S""", (1000, LARGE))


def delete(cluster: Cluster) -> None:
    heading(f"`DEL` of {LARGE:,} members", "Until the reply, ms", "With background work, ms")
    costs = []
    for number in range(len(cluster.links)):
        cluster.fill(f"sadd {{t}}{number}", "m{}", LARGE)
    cluster.settle()
    cluster.idle = statistics.mean(cluster.second() for _ in range(10))
    before = cluster.work_ms()
    for number, link in enumerate(cluster.links):
        costs.append(cluster.once(link, f"del {{t}}{number}"))
    cluster.settle()
    row("Through each node", statistics.mean(costs), (cluster.work_ms() - before) / len(costs))


def listing(cluster: Cluster) -> None:
    forms = "full scan match k1*", "full scan match k1* count 1000", "keys k1*", "dbsize"
    heading("Database", *(f"`{form}`, ms" for form in forms))
    cluster.fill("mset", "k{} " + "v" * 50, 600)
    for number in range(2000):
        cluster.fill(f"hset h{number}", "f{} " + "v" * 50, 20)
    cluster.settle()
    row("600 strings and 2,000 hashes of 20 fields", *map(cluster.cost, forms))
    for link in cluster.links:
        link.call("select 1")
    cluster.fill("mset", "k{} v", 10)
    row("Ten strings beside that database", *map(cluster.cost, forms))


def expired(cluster: Cluster) -> None:
    size = 30000
    sets_fill(cluster, size)
    cluster.links.pop()
    os.kill(int(cluster.pids.pop()), signal.SIGKILL)
    for key in "SZ":
        cluster.prepare(f"pexpire {{t}}{key}{size} 500")
    time.sleep(2)
    for name in 0, size:
        cluster.fill(f"sadd {{t}}S{name}", "n{}", 5)
        cluster.fill(f"zadd {{t}}Z{name}", "99999{0} n{0}", 5)
    # Scripts and pops delete some of the expired members that they pass.
    for title in "First reads, by expired members", "Later reads":
        time.sleep(10)
        compare(cluster, title, f"""zrange Z 0 0, zadd Z 99999 n;zpopmin Z, type S, smembers S,
                eval {CALL} 1 S scard S""", (0, size))


def pipeline_ms(link: Link, commands: list[str]) -> float:
    began = time.monotonic()
    link.file.write("".join(f"{command}\r\n" for command in commands).encode())
    link.file.flush()
    for _ in commands:
        link.read()
    return 1000 * (time.monotonic() - began)


def pipelines(cluster: Cluster) -> None:
    """redis-py's default pipeline() is a block. Another client writes one of its keys meanwhile."""
    link, other = cluster.links[:2]
    heading("Pipeline", "Without a block, ms", "As a block, ms", "Ratio",
            "Longest wait of a writer, ms")
    for form, count in itertools.product(("set k{} v", "get k{}"), (2, 20, 1000)):
        commands = [form.format(number) for number in range(count)]
        block = ["multi", *commands, "exec"]
        rounds = [(pipeline_ms(link, commands), pipeline_ms(link, block)) for _ in range(15)]
        plain, locked = map(statistics.median, zip(*rounds))
        with ThreadPoolExecutor(1) as pool:
            running, waits = pool.submit(pipeline_ms, link, block), [0.0]
            while not running.done():
                waits.append(pipeline_ms(other, ["set k0 w"]))
        row(f"{count:,} × `{form.split()[0].upper()}`", plain, locked, locked / plain, max(waits))


PARTS = {part.__name__: part for part in (table, small, delete, listing, expired, pipelines)}
PARTS[sys.argv[1]](Cluster(*sys.argv[2:]))
