# SPDX-License-Identifier: Apache-2.0
"""Runs the rows of cases.txt on one cluster, and then checks what their keys hold."""
import asyncio
import itertools
import re
import time
from collections import Counter

import quorate
from quorate._topology import Topology

import calls
from clients import HERE
from cluster import BIN, eventually, run

failures = []
skipped = set()
answers = Counter()  # by situation
ROWS = [[cell.strip() for cell in line.split("|", 2)]
        for line in (HERE / "cases.txt").read_text().splitlines() if line and line[0] != "#"]


def fail(text):
    failures.append(text)
    print("FAIL:", text[:400], flush=True)


def skip(why, *situations):
    print(f"skipped: {why}, so these cases are not tested: {', '.join(situations)}")
    skipped.update(situations)


def cases_of(situation, client):
    cases = {}
    for _, names, outcome in (row for row in ROWS if row[0] == situation):
        for only, _, name in (word.rpartition(":") for word in names.split()):
            if only in ("", client.name):
                group = {"READS": calls.READS, "WRITES": calls.WRITES}.get(name, [name])
                cases |= dict.fromkeys(group, outcome)
    return cases


class Table:
    def __init__(self, nodes, clients, secrets=None):
        self.nodes, self.clients, self.secrets = nodes, clients, secrets
        self.numbers = itertools.count()
        self.made = []  # calls whose keys have not been checked yet

    async def command(self, *words, **options):
        secrets = ["--secrets", self.secrets] if self.secrets else []
        await run(BIN / "quorate", *words, "-e", self.nodes[0].addresses["listen"], *secrets,
                  "--timeout=20s", **options)

    async def start(self):
        for node in self.nodes:
            node.settings += [f"--join={other.addresses['gossip']}"
                              for other in self.nodes if other is not node]
            node.settings += ["--bootstrap", ",".join(other.name for other in self.nodes),
                              "--bootstrap-shards=64",
                              f"--bootstrap-replicas={min(3, len(self.nodes))}"]
            await node.start()
        await eventually(self.command, "cluster", "status")
        self.admin = quorate.AsyncClient([node.addresses["listen"] for node in self.nodes],
                                         timeout=20, r="all", w="all", strict=True,
                                         secrets=self.secrets)
        view = await eventually(self.view, self.nodes[0])
        self.topology = Topology(view)
        by_name = {node.name: node for node in self.nodes}
        self.by_id = {member["id"]: by_name[member["name"]] for member in view["members"]}
        # The outage takes the owners of this bucket's properties, and so the last three nodes.
        last = self.owners(b"$buckets", b"siblings")
        self.nodes.sort(key=last.__contains__)
        await eventually(self.admin.bucket("lww").set_properties, conflict="lww")
        await eventually(self.admin.bucket("r1").set_properties, r=1)

    async def view(self, node):
        return await self.admin._cluster.request("topology", [{}], 20, node.addresses["listen"])

    async def until_sees(self, side):
        """Until these nodes see each other, and no other node."""
        async def check():
            for node in side:
                for member in (await self.view(node))["members"]:
                    is_near = self.by_id[member["id"]] in side
                    assert member["state"] == ("alive" if is_near else "dead"), member
                    assert member["linked"] or not is_near, member

        await eventually(check)

    def owners(self, bucket, key):
        return [self.by_id[owner] for owner in self.topology.owners(bucket, key)]

    def bucket_of(self, call):
        return {"siblings": "siblings", "lock": "siblings", "lww": "lww", "r1": "r1",
                "crowded": "$redis.crowded"}.get(call.kind, "$redis.0")

    async def new_key(self, call, placed):
        bucket = self.admin.bucket(self.bucket_of(call))
        key = next(key for key in map("k{:07}".format, self.numbers)
                   if not placed or placed(self.owners(bucket._bucket, bucket._record(key))))
        if call.before:
            await eventually(calls.store, bucket, call.kind, key)
        return key

    async def prepare(self, name, nodes, *, placed=None, without="", keys=3, **options):
        """Stores keys whose owners satisfy `placed`, for all clients but those in `without`."""
        situation = Situation(self, name, nodes, options,
                              [one for one in self.clients if one.name not in without.split()])

        async def fill(client, call):
            situation.keys[client, call] = await asyncio.gather(
                *(self.new_key(calls.CALLS[call], placed) for _ in range(keys)))

        await asyncio.gather(*(fill(client, call) for client in situation.clients
                               for call in cases_of(name, client)))
        return situation

    async def check(self, name, nodes, call=None, **options):
        situation = await self.prepare(name, nodes, **options)
        await situation.run(call, reopens=True)

    async def audit(self):
        async def check(title, call, key, answer):
            bucket = self.admin.bucket(self.bucket_of(call))
            value = await eventually(calls.stored, bucket, call.kind, key)
            if value not in calls.allowed(call, answer):
                fail(f"{title}: {key} holds '{value}' after: {answer}")

        await eventually(self.command, "verify", "--wait", "20s")
        await asyncio.gather(*(check(*made) for made in self.made))
        self.made = []


class Situation:
    def __init__(self, table, name, nodes, options, clients):
        self.table, self.name, self.nodes, self.clients = table, name, nodes, clients
        self.options = {"timeout": 20000, "cancel": 0, "discover": 1, "secrets": "-",
                        "password": "-"} | options
        self.keys = {}

    async def open(self, client, **options):
        endpoints = ",".join(node.addresses[client.port] for node in self.nodes)
        return await client.ask("open", endpoints, *(self.options | options).values())

    async def warm_up(self):
        """Opens the clients before the fault, and lets them connect to the owners."""
        async def warm(client):
            await self.open(client)
            for number in range(0 if client.name == "cli" else 20):
                await client.ask("get", "siblings", number)

        await asyncio.gather(*map(warm, self.clients))

    async def run(self, wrapper=None, reopens=False):
        """`wrapper(ask, call, key)` can act around each call, and rewrite its answer."""
        async def run_client(client):
            for name in cases_of(self.name, client):
                started = time.monotonic()
                answer = await self.open(client) if reopens else "ok"
                if answer == "ok":
                    answer = await self.run_case(client, name, wrapper)
                if (took := time.monotonic() - started) > 5:
                    print(f"{self.name}: {client.name}: {name}: took {took:.0f} s")
                self.judge(client, name, answer)

        await asyncio.gather(*map(run_client, self.clients))

    def judge(self, client, name, answer):
        outcome = cases_of(self.name, client)[name]
        answers[self.name] += answer != "absent"
        if answer != "absent" and not re.match(outcome, answer):
            fail(f"{self.name}: {client.name}: {name}: not '{outcome}' but: {answer}")

    async def run_case(self, client, name, wrapper):
        """Any call can time out on a busy machine. It is then repeated with another key."""
        call, keys = calls.CALLS[name], self.keys[client, name]

        async def ask():
            answer = await client.ask(call.command, self.table.bucket_of(call), key)
            if answer != "absent":
                self.table.made.append((f"{self.name}: {client.name}: {name}", call, key, answer))
            return answer

        # Go retries a refusal until its timeout, so such a case begins with a short one.
        is_hurried = client.name == "go" and "UNAVAILABLE" in cases_of(self.name, client)[name]
        for attempt in itertools.count():
            key = keys.pop()
            if is_hurried:
                await self.open(client, timeout=min(400 * 5 ** attempt, self.options["timeout"]))
            answer = await (wrapper(ask, call, key) if wrapper else ask())
            if is_hurried:
                await self.open(client)
            if not keys or not re.match(r"\w+ (TIMEOUT|CONNECT .*no answer in time)", answer):
                return answer
            print(f"{self.name}: {client.name}: {name}: repeated after: {answer[:200]}")
