# SPDX-License-Identifier: Apache-2.0
"""The client of sorted.sh: LARGE POPS "PORT PID..." "PORT PID...". Each set has its own cluster."""
import random
import socket
import statistics
import sys
import time
from pathlib import Path

ROUNDS, CALLS, BATCH = 9, 100, 500
PAGES = {"From a random score": "zrangebyscore z {0} inf limit 0 10",
         "From a random name": "zrangebylex z [m{0:08} + limit 0 10",
         "The first names": "zrangebylex z - + limit 0 10",
         "The lowest ranks": "zrange z 0 9",
         "The highest ranks": "zrange z -10 -1"}


class Cluster:
    def __init__(self, description, size):
        port, *self.pids = description.split()
        self.file = socket.create_connection(("127.0.0.1", int(port))).makefile("rwb")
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
        paths = [path for pid in self.pids for path in Path(f"/proc/{pid}").glob("task/*/schedstat")]
        return sum(int(path.read_text().split()[0]) for path in paths) / 1e6

    def settle(self):
        """Waits until checkpoints and repairs are over."""
        for _ in range(120):
            before = self.cpu_ms()
            time.sleep(1)
            if self.cpu_ms() - before < 30:
                return

    def cost(self, command, strings=10, calls=CALLS):
        before = self.cpu_ms()
        for _ in range(calls):
            assert self.call(command.format(random.randrange(self.first, self.size - 10))) == strings
        return (self.cpu_ms() - before) / calls


def compare(small, large, suffix):
    large.settle()
    for title, command in PAGES.items():
        rounds = [(small.cost(command), large.cost(command)) for _ in range(ROUNDS)]
        little, much = map(statistics.median, zip(*rounds))
        print(f"| {title}{suffix} | {little:.2f} | {much:.2f} | {much / little:.2f} |", flush=True)


def main():
    random.seed(1)
    size, pops = map(int, sys.argv[1:3])
    small, large = Cluster(sys.argv[3], 1000), Cluster(sys.argv[4], size)
    print(f"\n| Page of ten | 1,000 members, ms | {size:,} members, ms | Ratio |")
    print("|---|---:|---:|---:|")
    compare(small, large, "")
    tenths = [large.cost("zpopmin z", 2, pops // 10) for _ in range(10)]
    large.first = pops
    compare(small, large, f", after {pops:,} pops")
    print(f"\nA pop took {tenths[0]:.2f} ms in the first tenth and {tenths[-1]:.2f} ms in the last.")


main()
