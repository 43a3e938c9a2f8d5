# SPDX-License-Identifier: Apache-2.0
"""A round's nodes and their faults. All packets between two hosts pass through wan_main."""
import asyncio
import contextlib
import itertools
import json
import os
import re
import signal
import socket
import time
from asyncio.subprocess import PIPE
from collections import Counter, defaultdict
from pathlib import Path

from cluster import BIN, WORK, Node, eventually, run, spawn
from schedule import PORTS, PROXY_HOST

SPARE, CLIENTS = 7, 8  # hosts after those of the nodes
WAN_MS = 10
CRASH = r".*(by signal (?!9\b)|exited with code [1-9]).*"


def host(number):
    return f"10.78.{number}.1"


class Cluster:
    def __init__(self, history, helpers, previous):
        self.history, self.helpers, self.shape = history, helpers, history.cluster
        self.programs = [Path(folder, "quorate-node") for folder in (previous, BIN) if folder]
        self.regions = dict(enumerate(self.shape["regions"], 1))
        self.nodes = {n: Node(f"n{n}", host(n), PORTS) for n in [*self.regions, SPARE]}
        self.secrets = WORK / "secrets/admin" if self.shape["tls"] else None
        self.active, self.links, self.locks = [], {}, defaultdict(asyncio.Lock)
        self.zero, self.unfinished = time.monotonic(), list(history.faults)
        self.epoch = 0  # the newest that a move has seen

    def now(self):
        return time.monotonic() - self.zero

    async def command(self, line, node=None):
        endpoints = ",".join(f"{host(n)}:7400" for n in ([node] if node else self.regions))
        return await run(BIN / "quorate", *line.split(), "-e", endpoints, "--timeout=10s",
                         *["--secrets", self.secrets] * bool(self.secrets))

    async def start(self):
        """Linux shares processors among sessions, so busy clients cannot starve a host."""
        self.router = await spawn("setsid", self.helpers / "system/wan_main", CLIENTS, 0,
                                  stdin=PIPE)
        await eventually(asyncio.to_thread, socket.if_nametoindex, f"wan{CLIENTS}")
        for n, node in [*self.nodes.items(), (CLIENTS, Node("clients", host(CLIENTS), PORTS))]:
            if n != CLIENTS:
                await run("ip", "link", "set", f"wan{n}", "netns", await node.isolate())
            await node.ip("link set lo up", f"address add {node.host}/16 dev wan{n}",
                          f"link set wan{n} up")
            node.enter += ["setsid", "env", f"LD_PRELOAD={self.helpers}/bench/slow_disk.so",
                           f"SLOW_DISK={WORK}/slow{n}"]
        counts = ",".join(f"{name}={count}" for name, count in Counter(
            self.shape["regions"]).items() if name)
        for n, region in self.regions.items():
            await self.start_node(n, region, f"--bootstrap=n{',n'.join(map(str, self.regions))}",
                                  *[f"--bootstrap-regions={counts}"] * bool(counts))
        await self.settle()

    async def start_node(self, n, region, *more):
        node, processes = self.nodes[n], self.shape["processes"]
        node.program = self.programs[0]
        node.settings = [f"--processes={processes}", f"--memory={64 * processes}M",
                         "--value-max=1M", "--bootstrap-shards=64", *more,
                         *[f"--region={region}"] * bool(region),
                         *(f"--join={host(other)}:7401" for other in self.regions if other != n)]
        if self.secrets:
            await run(node.program.with_name("quorate"), "secrets", "secrets",
                      f"{node.name}={node.host},{PROXY_HOST}")
            node.settings += [f"--secrets=secrets/{node.name}"]
        await node.start()

    async def settle(self):
        for n in self.regions:
            await eventually(self.command, "cluster status", n)
        await eventually(self.command, "verify --wait 1m")

    def check_logs(self):
        """A node restarts a crashed process, so only its log shows that."""
        for log in WORK.glob("[nx]*.log"):
            assert not (crash := re.search(CRASH, log.read_text())), f"{log.name}: {crash[0]}"

    def link(self, source, target):
        """The delay, loss, rate and blocked port from one host to another."""
        ends = {source, target}
        is_far = len({self.regions[n] for n in ends if n in self.regions}) > 1
        link = {"delay": WAN_MS * is_far, "loss": 0, "thin": 0, "block": 0}
        for fault in self.active:
            if fault.kind == "block":
                is_hit = fault.nodes == [source, target]
            else:
                is_hit = len(ends & {*fault.nodes}) == 1 and (
                    fault.hits_clients or CLIENTS not in ends)
            if is_hit and fault.kind in (*link, "partition"):
                name, size = (fault.kind, fault.size) if fault.size else ("loss", 100)
                link[name] = max(link[name], size)
        return " ".join(map(str, link.values()))

    def apply(self):
        """Makes the network and the disks match the active faults."""
        for ends in itertools.permutations([*self.nodes, CLIENTS], 2):
            if self.links.get(ends) != (link := self.link(*ends)):
                self.links[ends] = link
                self.router.stdin.write(f"{ends[0]} {ends[1]} {link}\n".encode())
        for n in self.nodes:
            slow = [one.size for one in self.active if one.kind == "sync" and n in one.nodes]
            (WORK / f"slow{n}").write_text(str(max(slow, default=self.shape["sync_ms"])))

    async def inject(self, fault):
        """Replaces the fault's planned times with the real ones."""
        length, action = fault.end - fault.start, getattr(self, fault.kind, self.degrade)
        needs = {"kill": fault.nodes, "pause": fault.nodes, "restart": [0, *fault.nodes],
                 "move": [SPARE]}.get(fault.kind, [])
        await asyncio.sleep(fault.start - self.now())
        async with contextlib.AsyncExitStack() as stack:
            for n in sorted(needs):
                await stack.enter_async_context(self.locks[n])
            fault.start = self.now()
            await action(fault, length)
            fault.end = self.now()
        self.unfinished.remove(fault)

    async def degrade(self, fault, length):
        self.active.append(fault)
        self.apply()
        await asyncio.sleep(length)
        self.active.remove(fault)
        self.apply()

    def pids(self, n):
        process = self.nodes[n].process
        assert process.returncode is None, f"n{n} has exited with {process.returncode}"
        children = Path(f"/proc/{process.pid}/task/{process.pid}/children").read_text()
        return [process.pid, *map(int, children.split())]

    @staticmethod
    def send(pids, number):
        for pid in pids:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, number)

    async def pause(self, fault, length):
        pids = [pid for n in fault.nodes for pid in self.pids(n)[-fault.size:]]
        self.send(pids, signal.SIGSTOP)
        await asyncio.sleep(length)
        self.send(pids, signal.SIGCONT)

    async def kill(self, fault, length):
        pids = [pid for n in fault.nodes for pid in self.pids(n)]
        self.send(pids, signal.SIGKILL)
        while any(Path(f"/proc/{pid}").exists() for pid in pids):
            await asyncio.sleep(0.02)
        await asyncio.gather(*(self.revive(n, length) for n in fault.nodes))

    async def restart(self, fault, length):
        node = self.nodes[fault.nodes[0]]
        try:
            await self.command(f"cluster can-stop {node.name} --wait 3s")
        except AssertionError:
            fault.kind = "early restart"
        await node.stop()
        assert node.process.returncode == 0, f"{node.name} exits with {node.process.returncode}"
        await self.revive(fault.nodes[0], length)

    async def revive(self, n, length):
        """With two releases, a node returns as the other one."""
        node = self.nodes[n]
        await asyncio.sleep(length)
        node.program = self.programs[self.programs.index(node.program) - 1]
        await node.start()
        await eventually(run, *node.enter, "bash", "-c", f": </dev/tcp/{node.host}/7400")

    async def move(self, fault, length):
        """A new node takes over the replicas of the victim, returns them, and leaves."""
        async def commit(is_owner, *steps):
            for step in *steps, "commit":
                with contextlib.suppress(AssertionError):  # An earlier attempt may have done it.
                    await self.command(f"cluster plan {step}")
            await self.command("cluster plan show --wait")
            plan = json.loads(await self.command("cluster plan -f json"))
            assert plan["epoch"] >= self.epoch, "a node that is cut off has answered"
            self.epoch = plan["epoch"]
            assert is_owner == any(one["name"] == spare.name and one["copies"]
                                   for one in plan["members"])

        async def insist(*arguments):
            """The deadline begins when no other fault can block the move any more."""
            while any(other.kind != "move" for other in self.unfinished):
                with contextlib.suppress(AssertionError):
                    return await commit(*arguments)
                await asyncio.sleep(0.5)
            await eventually(commit, *arguments)

        spare, victim = self.nodes[SPARE], fault.nodes[0]
        spare.name = f"x{self.history.faults.index(fault)}"
        await self.start_node(SPARE, self.regions[victim])
        await insist(True, f"join {spare.name}", f"weight n{victim} 0")
        await asyncio.gather(asyncio.sleep(length),
                             *[insist(True, "balance")] if length > 10 else [])
        await insist(False, f"weight n{victim} 100", f"leave {spare.name}")
        await spare.stop()
        assert spare.process.returncode == 0, f"{spare.name} exits with {spare.process.returncode}"
