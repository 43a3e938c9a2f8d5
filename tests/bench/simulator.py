#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Measures two figures of quorate-sim on real nodes, and prints both.

    simulator.py [detection] [recovery]

It takes about three minutes and 3 GB of memory. Set TMPDIR to a tmpfs, so that only the repair
rate limits the recovery. On a busy machine, SCALE=16 divides the real nodes' repair rate and values
by 16, which leaves the expected time the same.
"""
import contextlib
import datetime
import json
import os
import pathlib
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
import urllib.request

BIN = os.environ.get("QUORATE_BIN", "build/release/bin")
SCALE = int(os.environ.get("SCALE", "1"))
ROUNDS, KEYS, VALUE_BYTES = 5, 2000, 100000


def until(condition):
    deadline = time.monotonic() + 120
    while not (result := condition()):
        if time.monotonic() > deadline:
            sys.exit("the nodes did not reach the expected state")
        time.sleep(0.05)
    return result


def simulate(arguments, script=""):
    command = [f"{BIN}/quorate-sim", *arguments, "--format=json"]
    return json.loads(subprocess.check_output(command, input=script.encode()))


class Node:
    def __init__(self, stack, folder, seed, *options):
        self.folder = pathlib.Path(folder)
        self.folder.mkdir(exist_ok=True)
        ports = self.folder / "ports"
        ports.unlink(missing_ok=True)
        with open(self.folder / "log", "w") as log:
            self.process = subprocess.Popen(
                [f"{BIN}/quorate-node", f"--data={folder}/data", f"--name={self.folder.name}",
                 f"--port-file={ports}", "--log-format=json",
                 *(f"--{kind}=127.0.0.1:0" for kind in ("listen", "peer", "gossip", "http")),
                 *([f"--join={seed.address['gossip']}"] if seed else []), *options], stderr=log)
        stack.callback(self.kill)
        lines = until(lambda: ports.exists() and ports.read_text()).split()
        self.address = dict(line.split("=") for line in lines)
        self.started = time.time()

    def kill(self):
        self.process.kill()
        self.process.wait()

    def logged(self, name, event):
        """The times at which this node has logged an event of a member."""
        lines = map(json.loads, (self.folder / "log").read_text().split("\n")[:-1])
        return [datetime.datetime.fromisoformat(line["time"]).timestamp() for line in lines
                if line["message"].startswith(f"gossip: {name} ")
                and line["message"].endswith(event)]

    def http(self, path, value=None):
        request = urllib.request.Request(f"http://{self.address['http']}{path}", value,
                                         method="PUT" if value else "GET")
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as reply:
            return reply.read().decode()

    def is_complete(self):
        metrics = dict(line.split(" ", 1) for line in self.http("/metrics").splitlines())
        return metrics.get("quorate_shards_born", "0") == metrics.get("quorate_shards_owned") != "0"


def pool_start(stack, size, *options):
    folder = stack.enter_context(tempfile.TemporaryDirectory())
    nodes = []
    for i in range(1, size + 1):
        nodes.append(Node(stack, f"{folder}/n{i}", nodes[0] if nodes else None, *options))
    until(lambda: all(a is b or a.logged(b.folder.name, "is alive") for a in nodes for b in nodes))
    return nodes


def report(name, real, simulated):
    mean = statistics.mean(real)
    print(f"{name}: real {mean:.2f} s ({min(real):.2f} to {max(real):.2f}), "
          f"simulated {simulated:.2f} s, ratio {mean / simulated:.2f}", flush=True)


def detect(options):
    with contextlib.ExitStack() as stack:
        *others, victim = pool_start(stack, 5, *options)
        killed = time.time()
        victim.kill()
        noticed = [until(lambda node=node: node.logged("n5", "is dead"))[0] for node in others]
        return max(noticed) - killed


def detection():
    for interval in "500ms", "1s", "2s":
        options = [f"--gossip-timing=probe-interval={interval}"]
        rows = simulate(["gossip", "--nodes=5", "--loss=0", "--repetitions=50", *options])["rows"]
        report(f"detection, probe-interval={interval}", [detect(options) for _ in range(ROUNDS)],
               next(row["mean"] for row in rows
                    if (row["subject"], row["metric"]) == ("udp+tcp", "detection")))


def recovery():
    script = (f"nodes 3\nkeys {KEYS}\nvalue-bytes {VALUE_BYTES}\nrate 1\nseconds 10\n"
              "at 0s replace n3 for=1s\n")
    simulated, = simulate(["cluster", "--script=-"], script)["recoveries"]
    times, rate = [], f"--repair-rate={(64 << 20) // SCALE}"
    with contextlib.ExitStack() as stack:
        first, second, node = pool_start(stack, 3, rate)
        subprocess.run([f"{BIN}/quorate", "-e", first.address["client"], "cluster", "init",
                        "--nodes=3"], check=True, stdout=subprocess.DEVNULL)
        until(lambda: first.is_complete() and second.is_complete() and node.is_complete())
        for key in range(KEYS):
            first.http(f"/kv/default/{key}?w=all&timeout=20s", os.urandom(VALUE_BYTES // SCALE))
        for count in range(ROUNDS):
            node.kill()
            shutil.rmtree(node.folder)
            until(lambda count=count: all(len(other.logged("n3", "is dead")) > count
                                          for other in (first, second)))
            # At a new address, the node would first wait for 30 s.
            node = Node(stack, node.folder, first, "--replace=n3", rate,
                        *(f"--{kind}={node.address[kind]}" for kind in ("gossip", "peer")),
                        f"--listen={node.address['client']}")
            until(node.is_complete)
            times.append(time.time() - node.started)
    report(f"recovery, {rate}", times, simulated["complete"] - simulated["started"])


for part in sys.argv[1:] or ("detection", "recovery"):
    {"detection": detection, "recovery": recovery}[part]()
