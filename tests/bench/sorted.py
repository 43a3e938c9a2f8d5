# SPDX-License-Identifier: Apache-2.0
"""The client of sorted.sh: LARGE POPS, then "PORT,... PID..." for the cluster of each set.

With "scripts" in place of POPS, the clusters run the previous and the current release.
"""
import mmap
import os
import random
import re
import signal
import socket
import statistics
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

ROUNDS, CALLS, BATCH = 9, 100, 500
WARM_SECONDS = 5  # a node needs over 3 s to notice that its data file is cached
SLOT = 8157  # of the key
PAGES = {"From a random score": "zrangebyscore z {0} inf limit 0 10",
         "From a random name": "zrangebylex z [m{0:08} + limit 0 10",
         "The first names": "zrangebylex z - + limit 0 10",
         "The lowest ranks": "zrange z 0 9",
         "The highest ranks": "zrange z -10 -1"}
RANKS = {"`ZREVRANK` in the middle": "zrevrank z m{1:08}",
         "`ZREVRANK` of a random member": "zrevrank z m{0:08}",
         "`ZCOUNT` of half": "zcount z {1} inf",
         "Ten from the middle rank": "zrevrange z {1} {2}",
         "`ZREVRANK` in a script": "eval return(redis.call(unpack(ARGV))) 1 z zrevrank z m{1:08}"}
PLAYERS, PLAYS = 16, 200
SCRIPT = ("local sum = 0 for i = 2, #ARGV do sum = sum + redis.call(ARGV[1], KEYS[1], ARGV[i]) end "
          "return sum")


def connect(port):
    return socket.create_connection(("127.0.0.1", int(port))).makefile("rwb")


def first_owner(file):
    """Returns its port. Any other node would add a hop, perhaps in only one of the clusters."""
    file.write(b"cluster nodes\r\n")
    file.flush()
    for line in file.read(int(file.readline()[1:]) + 2).decode().splitlines():
        if any(int(low) <= SLOT <= int(high) for low, high in re.findall(r" (\d+)-(\d+)", line)):
            return re.search(r":(\d+)@", line)[1]
    sys.exit("no node serves the key")


class Cluster:
    def __init__(self, description, size):
        ports, *self.pids = description.split()
        self.ports = ports.split(",")
        self.file = connect(self.ports[0])
        self.first, self.size = 0, size
        numbers = random.sample(range(size), size)
        for at in range(0, size, BATCH):
            self.call("zadd z" + "".join(f" {n} m{n:08}" for n in numbers[at:at + BATCH]))

    def call(self, command):
        """Returns the number of strings in the reply."""
        for _ in range(100):
            self.file.write(command.encode() + b"\r\n")
            self.file.flush()
            line = self.file.readline()
            if line[:1] != b"-":
                count = int(line[1:]) if line[:1] == b"*" else 0
                return len([self.file.readline() for _ in range(2 * count)]) // 2
            time.sleep(0.1)
        sys.exit(f"{command:.40}: {line}")

    def cpu_ms(self):
        paths = [one for pid in self.pids for one in Path(f"/proc/{pid}").glob("task/*/schedstat")]
        return sum(int(path.read_text().split()[0]) for path in paths) / 1e6

    def read_kib(self):
        texts = [Path(f"/proc/{pid}/io").read_text() for pid in self.pids]
        return sum(int(re.search(r"read_bytes: (\d+)", text)[1]) for text in texts) / 1024

    def cache(self):
        """Touches each page of the trees and indexes. Readahead would create large folios."""
        for pid in self.pids:
            words = Path(f"/proc/{pid}/cmdline").read_text().split("\0")
            data = Path(words[words.index("--data") + 1])
            for path in data / "tree/data.mdb", *data.glob("index/*-*"):
                with path.open() as file, mmap.mmap(file.fileno(), 0, prot=mmap.PROT_READ) as pages:
                    pages.madvise(mmap.MADV_RANDOM)
                    _ = pages[::mmap.PAGESIZE]

    def settle(self):
        """Waits out the checkpoint and the compaction that begin when a node becomes idle."""
        quiet = 0
        for _ in range(300):
            before = self.cpu_ms()
            time.sleep(1)
            quiet = quiet + 1 if self.cpu_ms() - before < 30 else 0
            if quiet == 35:
                return

    def cost(self, command):
        before = self.cpu_ms()
        for _ in range(CALLS):
            middle = self.size // 2 + random.randrange(100)
            words = command.format(random.randrange(self.first, self.size - 10), middle, middle + 9)
            assert self.call(words) == (10 if "range" in command else 0)
        return (self.cpu_ms() - before) / CALLS

    def script_cost(self, command: str) -> float:
        """Microseconds for each call within a script. A member's rank equals its score."""
        before, scripts = self.cpu_ms(), 20
        for _ in range(scripts):
            members = random.sample(range(self.size), BATCH)
            names = " ".join(f"m{member:08}" for member in members)
            self.file.write(f'eval "{SCRIPT}" 1 z {command} {names}\r\n'.encode())
            self.file.flush()
            line = self.file.readline()
            assert line == b":%d\r\n" % sum(members), line
        return (self.cpu_ms() - before) * 1000 / (scripts * BATCH)

    def pop(self, count):
        before = self.cpu_ms()
        for _ in range(count // CALLS):
            self.file.write(b"zpopmin z\r\n" * CALLS)
            self.file.flush()
            for _ in range(CALLS):
                assert self.file.readline() == b"*2\r\n"
                assert int(float([self.file.readline() for _ in range(4)][-1])) == self.first
                self.first += 1
        return (self.cpu_ms() - before) / count

    def stop_leader(self) -> None:
        """Kills the first owner, and waits until writes succeed again."""
        at = self.ports.index(first_owner(self.file))
        del self.ports[at]
        os.kill(int(self.pids.pop(at)), signal.SIGKILL)
        self.file = connect(self.ports[0])
        self.call(f"zadd z nx 0 m{self.first:08}")


def play(cluster: Cluster, title: str) -> int:
    """Prints a row, and returns the number of failures. No request is repeated.

    One more client only writes, because all the others wait for the first rank.
    """
    errors: list[bytes] = []
    seconds: dict[str, list[float]] = {"zincrby z 0.001": [], "zrevrank z": []}

    def player(number: int) -> None:
        file = connect(cluster.ports[number % len(cluster.ports)])
        for command in list(seconds)[:2 if number < PLAYERS else 1] * PLAYS:
            member, began = random.randrange(cluster.first, cluster.size), time.monotonic()
            file.write(f"{command} m{member:08}\r\n".encode())
            file.flush()
            line = file.readline()
            if "zincrby" in command and line[:1] == b"$":
                assert int(float(file.readline())) == member
            elif line != b":%d\r\n" % (cluster.size - 1 - member):
                errors.append(line)
            seconds[command].append(time.monotonic() - began)

    before, rounds = cluster.cpu_ms(), PLAYERS * PLAYS
    with ThreadPoolExecutor(PLAYERS + 1) as pool:
        list(pool.map(player, range(PLAYERS + 1)))
    slowest = " | ".join(f"{max(each) * 1000:.0f}" for each in seconds.values())
    print(f"| {title} | {len(errors)} of {2 * rounds + PLAYS} |",
          f"{(cluster.cpu_ms() - before) / rounds:.2f} | {slowest} |", *errors[:1], flush=True)
    return len(errors)


def leaderboard(cluster: Cluster, title: str) -> int:
    print(f"\n| {title}, {PLAYERS} clients | Failed or wrong | CPU time of a pair, ms",
          "| Slowest `ZINCRBY`, ms | Slowest `ZREVRANK`, ms |\n|---|" + "---:|" * 4)
    return play(cluster, "From the first rank") + play(cluster, "Warm")


def measure(small, large, command):
    before = large.read_kib()
    rounds = [(small.cost(command), large.cost(command)) for _ in range(ROUNDS)]
    little, much = map(statistics.median, zip(*rounds))
    kib = (large.read_kib() - before) / (ROUNDS * CALLS)
    return f"{little:.2f} | {much:.2f} | {much / little:.2f} | {kib:.1f}"


def warm(clusters, command):
    for cluster in clusters:
        cluster.cache()
    end = time.monotonic() + WARM_SECONDS
    while time.monotonic() < end:
        for cluster in clusters:
            cluster.cache()
            cluster.cost(command)


def compare(small, large, suffix, commands):
    large.settle()
    for cluster in small, large:
        cluster.file = connect(first_owner(cluster.file))
    first = {title: measure(small, large, command) for title, command in commands.items()}
    for title, command in commands.items():
        warm((small, large), command)
        steady = measure(small, large, command)
        print(f"| {title}{suffix} | {first[title]} | {steady} |", flush=True)


def scripts_compare(size: int, descriptions: list[str]) -> float:
    """Prints the medians of alternating rounds, and returns the current release's ratio."""
    print("\n| Release | `ZSCORE`, us | `ZRANK`, us | Ratio |\n|---|" + "---:|" * 3)
    for name, description in zip(("previous", "current"), descriptions):
        cluster = Cluster(description, size)
        cluster.file = connect(first_owner(cluster.file))
        cluster.call(f"zrank z m{size // 2:08}")
        rounds = [(cluster.script_cost("zscore"), cluster.script_cost("zrank"))
                  for _ in range(2 * ROUNDS)]
        score, rank = map(statistics.median, zip(*rounds[ROUNDS:]))
        print(f"| {name} | {score:.1f} | {rank:.1f} | {rank / score:.2f} |", flush=True)
    return rank / score


def main():
    random.seed(1)
    if sys.argv[2] == "scripts":
        sys.exit(scripts_compare(int(sys.argv[1]), sys.argv[3:]) > 2)
    size, pops = map(int, sys.argv[1:3])
    small, large = Cluster(sys.argv[3], 1000), Cluster(sys.argv[4], size)
    columns = f"1,000 members, ms | {size:,} members, ms | Ratio | KiB read"
    failures = leaderboard(large, "Three nodes")
    print(f"\n| Rank or page of ten | First: {columns} | Warm: {columns} |")
    print("|---|" + "---:|" * 8)
    compare(small, large, "", RANKS | (PAGES if pops else {}))
    if pops:
        tenths = [large.pop(pops // 10) for _ in range(10)]
        compare(small, large, f", after {pops:,} pops", PAGES)
        print(f"\nA pop took {tenths[0]:.2f} ms in the first tenth,",
              f"{tenths[-1]:.2f} ms in the last.")
    large.stop_leader()
    failures += leaderboard(large, "One node down")
    sys.exit(failures > 0)


main()
