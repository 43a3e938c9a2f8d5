# SPDX-License-Identifier: Apache-2.0
"""What the applications do. A session makes a few calls on a new key and then leaves it, so that
later writes cannot hide a wrong result. Each write of a key has its own letter as its value."""
import asyncio
import itertools
import string

from history import Key

UNSUPPORTED = {"native": ["pipeline", "expiry"], "redis": [], "dynamo": ["cart", "expiry"]}
LEVEL_WEIGHTS = {"default": 2, "local": 5, "local-strict": 3, "each": 2}  # Few rounds have regions.


class Session:
    WORKLOADS = {"register": 5, "cart": 2, "counter": 3, "conditional": 1, "pipeline": 3,
                 "expiry": 2}
    LAG = 0.03  # A step begins at most this long after the start of a fault.

    def __init__(self, load, api, rng, name):
        self.load, self.api, self.rng, self.letters = load, api, rng, iter(string.ascii_letters)
        names = [one for one in self.WORKLOADS if one not in UNSUPPORTED[api]]
        workload = rng.choices(names, [self.WORKLOADS[one] for one in names])[0]
        weights = [LEVEL_WEIGHTS.get(one, 1) for one in load.levels]
        level = "default" if api == "dynamo" else rng.choices([*load.levels], weights)[0]
        self.key = Key(name, workload, level)
        self.style = rng.choice({"native": ["siblings", "lww", "typed"], "dynamo": ["item"],
                                 "redis": ["plain", "block", "script"]}[api])

    def team(self, size):
        """Half of the teams share one node. The command line cannot update."""
        clients = [one for one in self.load.clients[self.api]
                   if one.name != "cli" or self.key.workload in ("register", "counter")]
        node = self.rng.choice(clients).node
        if self.rng.random() < 0.5:
            clients = [one for one in clients if one.node == node]
        return self.rng.choices(clients, k=size)

    def after_error(self, client):
        return client

    async def think(self):
        await self.load.think(self.rng, self.LAG)

    async def call(self, client, command, value="", style=None):
        return await self.load.call(client, self.key, command, value, style or self.style)

    async def steps(self, team, act):
        """The members act at nearly the same moment, a few times."""
        async def member(client):
            await asyncio.sleep(self.rng.uniform(0, 0.02))
            await act(client)

        for _ in range(self.rng.randint(2, 4)):
            await self.think()
            await asyncio.gather(*map(member, team))

    async def register(self):
        """A single writer. After an error or retry, it soon writes again, and usually stops."""
        async def write(deletes):
            words = ["remove"] if self.rng.random() < deletes else ["write", next(self.letters)]
            return (await self.call(client, *words)).is_ok

        client, = self.team(1)
        for _ in range(self.rng.randint(2, 5)):
            await self.think()
            attempts = len(self.key.calls)
            if not await write(0.15) or len(self.key.calls) > attempts + 1:
                for attempt in range(6):
                    client = self.after_error(client)
                    if await write(0.5):
                        break
                    await asyncio.sleep(0.1 * attempt)
                if self.rng.random() < 0.8:
                    return
            if self.rng.random() < 0.4:
                await self.call(client, "read")

    async def expiry(self):
        """A value gets a short TTL, and sometimes a renewal. Reads surround its deadline."""
        writer, reader = self.team(2)
        await self.think()
        await self.call(writer, "write", "a")
        if self.rng.random() < 0.5:
            await self.think()
            await self.call(writer, "renew", style="plain")
        await self.steps([reader], lambda client: self.call(client, "read"))

    async def cart(self):
        merges = self.style == "siblings" or self.api == "redis"
        await self.steps(self.team(self.rng.randint(1, 2) if merges else 1),
                         lambda client: self.call(client, "append", next(self.letters)))

    async def counter(self):
        programs = ["script", "block", "watched"]
        self.style = "typed" if self.api == "native" else self.style
        styles = itertools.cycle([self.style] if self.api != "redis" else [
            self.rng.choice(["plain", self.rng.choice(programs)]) for _ in range(2)])
        await self.steps(self.team(self.rng.choice([1, 2, 2, 3])),
                         lambda client: self.call(client, "count", "", next(styles)))

    async def conditional(self):
        async def act(client):
            command, value = self.rng.choice(commands), next(self.letters)
            last = ["z", *(call.value[-1] for call in self.key.writes() if call.value)][-1]
            values = {"replace": last + value * (self.api == "dynamo"), "pop": "", "latest": ""}
            if len(self.key.writes("unknown")) < 4:  # Each can double Porcupine's search.
                await self.call(client, command, values.get(command, value),
                                self.rng.choice(styles))

        commands, styles = self.rng.choice({
            "native": [(["claim", "swap", "swap", "latest"], [one]) for one in ("siblings", "lww")],
            "dynamo": [(["claim", "swap", "replace", "pop"], ["item"])],
            "redis": [(["claim", "replace"], ["lock"]), (["swap", "swap", "pop"], ["set"]),
                      (["swap", "swap", "pop"], ["script", "watched"])]}[self.api])
        for _ in range(2):
            await self.steps(self.team(3), act)

    async def pipeline(self):
        """One client writes, and another reads until the writer has its replies."""
        writer, reader = self.team(2)
        self.style = self.rng.choice(["plain", "hash"]) if self.style == "plain" else self.style
        await self.think()
        writing = asyncio.create_task(self.call(writer, "pairs", "a"))
        for wait in self.rng.uniform(0, 0.05), 0.05, 0.2:
            if not (await asyncio.wait([writing], timeout=wait))[0]:
                await self.call(reader, "read")
        await writing


class ImpatientSession(Session):
    """A writer with the shortest timeout, which changes nodes through the proxy or by itself."""

    WORKLOADS = {"register": 1}
    LAG = 0.2

    def team(self, size):
        clients = [one for one in self.load.clients[self.api] if one.timeout < 1]
        return self.rng.choices([one for one in clients if one.is_proxied] or clients, k=size)

    def after_error(self, client):
        return self.team(1)[0]
