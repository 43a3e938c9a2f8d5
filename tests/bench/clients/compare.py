# SPDX-License-Identifier: Apache-2.0
"""Runs the workers of clients.sh in turn, and prints the tables.

A worker's arguments are "redis" or a source tree, and the addresses. It first prints its library's
version. It then reads lines of CALL CALLERS SECONDS, where 0 callers mean one caller with batches,
and answers each with the number of keys and the microseconds of CPU time that it took."""
import argparse
import os
import subprocess
import sys
import time
from pathlib import Path
from statistics import median
from typing import NamedTuple

HERE = Path(__file__).resolve().parent
TITLES = {"c": "C", "python": "Python", "asyncio": "asyncio", "node": "Node.js", "go": "Go"}
KEYS = 1000
LIBRARIES = os.environ["LIBRARIES"].split()
CALLS = os.environ.get("CALLS", "get put").split()
CALLERS = os.environ.get("CALLERS", "1 16 256 batch").split()
ROUNDS, DURATION = int(os.environ.get("ROUNDS", 3)), float(os.environ.get("DURATION", 1))
PREVIOUS = os.environ.get("PREVIOUS")


class Run(NamedTuple):
    keys: int
    rate: float
    client_us: float  # per key
    servers_us: float


class Worker:
    def __init__(self, library: str, tree: str, options: argparse.Namespace) -> None:
        c = "c" if tree in ("redis", str(HERE.parents[2])) else "previous/c"
        program = {"node": ["node", str(HERE / "worker.js")], "c": [f"{options.tools}/{c}"],
                   "go": [f"{options.tools}/go"]}.get(
                       library, [sys.executable, "-B", str(HERE / "worker.py"), library])
        own = options.http if library == "go" else options.native
        self.servers = (options.valkey if tree == "redis" else options.nodes).split(",")
        self.process = subprocess.Popen([*program, tree, options.redis if tree == "redis" else own],
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.version = self.answer()

    def answer(self) -> str:
        assert self.process.stdout
        return self.process.stdout.readline().strip() or sys.exit(f"{self.process.args!r} failed")

    def servers_us(self) -> float:
        return sum(int(path.read_text().split()[0]) for pid in self.servers
                   for path in Path(f"/proc/{pid}/task").glob("*/schedstat")) / 1000

    def run(self, call: str, callers: str, seconds: float) -> Run:
        before, start = self.servers_us(), time.monotonic()
        print(call, callers.replace("batch", "0"), seconds, file=self.process.stdin, flush=True)
        keys, client_us = map(int, self.answer().split())
        rate = keys / (time.monotonic() - start)
        return Run(keys, rate, client_us / keys, (self.servers_us() - before) / keys)


def measure(workers: list[Worker], call: str, callers: str) -> list[list[Run]]:
    """The runs of each worker. The order alternates between rounds."""
    runs: dict[Worker, list[Run]] = {worker: [] for worker in workers}
    for worker in workers:
        worker.run(call, callers, DURATION / 2)
    for number in range(ROUNDS):
        for worker in workers[::-1] if number % 2 else workers:
            runs[worker].append(worker.run(call, callers, DURATION))
    return list(runs.values())


def figure(value: float) -> str:
    return f"{value:.{0 if value >= 10 else 1}f}"


def ratio(ours: list[Run], others: list[Run]) -> str:
    ratios = [one.client_us / other.client_us for one, other in zip(ours, others)]
    return f"**{median(ratios):.2f}** ({min(ratios):.2f}–{max(ratios):.2f})"


def pair(ours: list[Run], others: list[Run], field: str, unit: float = 1) -> str:
    return "/".join(figure(median(getattr(run, field) for run in runs) / unit)
                    for runs in (ours, others))


def table(titles: list[str], rows: list[list[str]]) -> None:
    print()
    for row in ["Library", "Call", "Callers", *titles], ["---"] * 2 + ["---:"] * (1 + len(titles)):
        print("|", " | ".join(row), "|")
    for row in rows:
        print("|", " | ".join(row), "|")


def main(options: argparse.Namespace) -> None:
    rows, changes, versions = [], [], []
    for library in LIBRARIES:
        trees = [str(HERE.parents[2]), "redis"]
        trees += [os.path.abspath(PREVIOUS)] if PREVIOUS and library != "go" else []
        workers = [Worker(library, tree, options) for tree in trees]
        versions.append(workers[1].version)
        for worker in workers:
            seconds = 0.5
            while worker.run("put", "16", seconds).keys < KEYS:  # also warms a JIT compiler up
                seconds *= 2
        for call in CALLS:
            for callers in (one for one in CALLERS if (library, one) != ("go", "batch")):
                ours, redis, *previous = measure(workers, call, callers)
                case = [TITLES[library], call, callers]
                rows.append([*case, pair(ours, redis, "rate", 1000), pair(ours, redis, "client_us"),
                             ratio(ours, redis), pair(ours, redis, "servers_us")])
                changes += [[*case, ratio(ours, old), pair(ours, old, "rate", 1000)]
                            for old in previous]
        for worker in workers:
            worker.process.communicate()
    print(f"The Redis clients are {', '.join(dict.fromkeys(versions))}. Medians of {ROUNDS} rounds",
          f"of {DURATION:g} s, as quorate / Redis client.\nThe machine: {options.machine}.")
    table(["1,000 keys per second", "Client CPU (µs per key)", "Ratio (range)",
           "Server CPU (µs per key)"], rows)
    if changes:
        table(["Client CPU, to the previous release", "1,000 keys per second, now / then"], changes)


if __name__ == "__main__":
    parser = argparse.ArgumentParser()
    for name in "tools", "native", "http", "nodes", "redis", "valkey", "machine":
        parser.add_argument(f"--{name}", required=True)
    main(parser.parse_args())
