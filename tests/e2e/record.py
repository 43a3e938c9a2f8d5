# SPDX-License-Identifier: Apache-2.0
"""record.py OPTIONS: runs the round that $TMPDIR/history.json plans, and adds its calls to that
file. campaign.py starts it in namespaces of its own, so that its processes end with it."""
import asyncio
import contextlib
import itertools
import json
import random
import re
import sys
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import checkers
import clients
import proxy
from busy import BusyKey
from cluster import WORK, eventually
from history import READS, Call, History, Key
from nemesis import Cluster, host
from outside import Dynamo, Redis
from schedule import PORTS, PROXY_HOST, PROXY_PORTS
from workloads import ImpatientSession, Session

OPTIONS = SimpleNamespace(**json.loads(sys.argv[1]))
LEVELS = {"default": "--strict no", "strict": "--strict yes", "one": "--r 1 --w 1",
          "all": "--r 1 --w all"}
REGIONAL = {"local": "--r local --w local", "local-strict": "--r local --w local --strict yes",
            "each": "--r local --w each --strict yes"}
SESSIONS = {"native": 16, "redis": 36, "dynamo": 3}
IMPATIENT_SESSIONS = {"redis": 14, "dynamo": 2}
TIMEOUTS = 0.25, 2, 20
RECOVERY_SECONDS = 10  # A leader looks for unfinished commits at a shorter interval.


class Load:
    def __init__(self, cluster):
        self.cluster, self.history, self.sessions = cluster, cluster.history, []
        self.levels = LEVELS | (REGIONAL if any(cluster.shape["regions"]) else {})
        self.clients, self.is_over = {api: [] for api in SESSIONS}, False
        self.rushes = sorted(fault.start for fault in self.history.faults)

    def bucket(self, level, style):
        return f"$redis.{[*self.levels].index(level)}" if style == "typed" else f"{style}-{level}"

    async def connect(self):
        def add(api, client, node):
            client.node, client.timeout, client.lock = node, timeout, asyncio.Lock()
            client.is_proxied = api != "native" and not node
            self.clients[api].append(client)

        def add_outside(node, is_retrying):
            name, ports = (host(node), PORTS) if node else (PROXY_HOST, PROXY_PORTS)
            common = timeout, 2 if is_retrying and timeout < max(TIMEOUTS) else 0, secrets
            add("redis", Redis((name, ports["redis"]), *common, self.levels), node)
            add("dynamo", Dynamo((name, ports["http"]), *common, api_key), node)

        rng, nodes = random.Random(self.history.seed), list(self.cluster.regions)
        secrets, api_key = self.cluster.secrets, ["test", "test"]
        if secrets:
            text = await eventually(self.cluster.command, "user key admin")
            api_key = re.findall(r"(?m)^(?:access key id|secret access key) +(\S+)", text)
        for timeout in TIMEOUTS:
            for client in clients.available():
                if client.name in ("c", "go"):
                    client.program = [Path(OPTIONS.adapters, client.name)]
                node = rng.choice(nodes) if timeout < 1 and rng.random() < 0.5 else 0
                endpoints = ",".join(f"{host(n)}:{PORTS[client.port]}"
                                     for n in ([node] if node else rng.sample(nodes, len(nodes))))
                assert await client.ask("open", endpoints, int(timeout * 1000), 0, int(not node),
                                        secrets or "-", "-") == "ok"
                add("native", client, node)
            for n in nodes:
                add_outside(n, n % 2)
            for is_retrying in [False, True] * self.cluster.shape["proxy"]:
                add_outside(0, is_retrying)

    def patient(self, api):
        return next(one for one in self.clients[api] if one.timeout == max(TIMEOUTS))

    async def prepare(self):
        """Creates the buckets and the table before their first use."""
        async def create():
            call = await self.call(self.patient("dynamo"), Key("", "", ""), "create", "", "")
            assert call.is_ok or "ResourceInUse" in call.error, call

        async def configure(level, style):
            bucket, rule = self.bucket(level, style), "--conflict lww" * (style == "lww")
            await eventually(self.cluster.command,
                             f"bucket set {bucket} {self.levels[level]} {rule}")

        await asyncio.gather(self.connect(), *itertools.starmap(
            configure, itertools.product(self.levels, ["siblings", "lww", "typed"])))
        await eventually(create)
        await self.cluster.settle()

    async def call(self, client, key, command, value, style):
        """Each attempt that an outside client repeats is recorded with an unknown outcome."""
        def on_retry():
            key.calls.append(replace(call, outcome="unknown", error="RETRIED", end=now()))
            call.start, call.routes = now(), []

        now = self.cluster.now
        call = Call(command, value, start=now(), client=client.name, node=client.node,
                    timeout=client.timeout, style=style, is_proxied=client.is_proxied)
        if isinstance(client, clients.Adapter):
            async with client.lock:
                call.start = now()
                answer = await client.ask(command.replace("final", "read"),
                                          self.bucket(key.level, style), key.name, value or "-")
        else:
            answer = await asyncio.to_thread(client.call, key, call, on_retry)
        call.end, (call.outcome, *words) = now(), answer.split()
        if call.is_ok:
            call.result = words
        elif words[0].startswith("PRECONDITION") and command in ("claim", "replace", "renew"):
            call.outcome = "conflict"
        else:
            call.outcome, call.error = "refused" if command in READS else call.outcome, " ".join(
                words)
        key.calls.append(call)
        return call

    async def think(self, rng, lag):
        """The clients mostly wait, but all of them are busy when a fault begins."""
        now = self.cluster.now()
        rush = next((at for at in self.rushes if at > now + 0.1), float("inf"))
        wait = min(rng.uniform(0, 2 * OPTIONS.think), rush - now + rng.uniform(-0.07, lag))
        await asyncio.sleep(0 if self.is_over else wait)

    async def application(self, kind, api, number):
        for serial in itertools.count():
            name = f"{api[0]}{number}{serial:04}"
            session = kind(self, api, random.Random(f"{self.history.seed} {name}"), name)
            self.sessions.append(session)
            self.history.keys.append(session.key)
            await getattr(session, session.key.workload)()
            if self.is_over:
                return

    async def disturb(self):
        """A busy machine gets more time to reach enough successes."""
        await asyncio.gather(asyncio.sleep(OPTIONS.round),
                             *map(self.cluster.inject, self.history.faults))
        deadline = self.cluster.now() + 120
        while checkers.too_few_successes(self.history) and self.cluster.now() < deadline:
            await asyncio.sleep(2)
        self.is_over = True

    async def run(self):
        disturbance, numbers = self.disturb(), itertools.count()
        if self.cluster.shape["busy"]:
            self.sessions.append(busy := BusyKey(self.cluster))
            disturbance = busy.run(disturbance)
        await asyncio.gather(disturbance, *(
            self.application(kind, api, next(numbers))
            for kind, counts in [(Session, SESSIONS), (ImpatientSession, IMPATIENT_SESSIONS)]
            for api, count in counts.items() for _ in range(count)))

    async def read_all(self, sessions):
        async def read(session):
            session.key.calls = [call for call in session.key.calls if call.command != "final"]
            call = await self.call(self.patient(session.api), session.key, "final", "",
                                   session.style)
            assert call.outcome == "ok", f"{session.key.name}: {call}"

        async def reader():
            for session in waiting:
                await eventually(read, session)

        await asyncio.sleep(RECOVERY_SECONDS)
        await self.cluster.settle()
        waiting = (one for one in sessions if one.key.workload != "conditional")
        await asyncio.gather(*(reader() for _ in range(8)))


async def main(history):
    asyncio.get_running_loop().set_default_executor(ThreadPoolExecutor(128))
    cluster = Cluster(history, Path(OPTIONS.helpers), OPTIONS.upgrade_from)
    load = Load(cluster)
    await cluster.start()
    if history.cluster["proxy"]:
        await proxy.start(cluster)
    await load.prepare()
    cluster.apply()
    cluster.zero += cluster.now()
    await load.run()
    await load.read_all(load.sessions)
    if history.cluster["proxy"]:
        proxy.assign_nodes(history)
    # No deadline limits when a write with an unknown outcome is completed or retracted.
    if unsettled := [one for one in load.sessions if any(
            finding.rank != checkers.PERMITTED and re.search("outlived|torn", finding.rule)
            for finding in checkers.check_key(history, one.key))]:
        await load.read_all(unsettled)
    cluster.check_logs()


with contextlib.suppress(OSError):  # A higher priority keeps short faults short on a busy machine.
    Path("/proc/self/autogroup").write_text("-7")
recorded = History.load(WORK / "history.json")
try:
    asyncio.run(main(recorded))
    recorded.problems = []
except AssertionError as error:
    recorded.problems = [f"the round did not finish: {str(error)[:1500]}"]
    raise
finally:
    recorded.save(WORK / "history.json")
