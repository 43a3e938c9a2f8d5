# SPDX-License-Identifier: Apache-2.0
"""Many Redis clients of one node increment one key, and reconnect when they time out.

They use bare sockets, because redis-py would need more CPU than the nodes. The history has one
call for each second, whose result counts the acknowledged increments and the unknown ones."""
import asyncio
import contextlib
import random
from collections import Counter

from history import RATE_SECONDS, Call, Key
from nemesis import host
from schedule import PORTS

CLIENTS, TIMEOUT, THINK = 64, 0.3, 0.2


class BusyKey:
    api, style = "redis", "plain"  # of the final read

    def __init__(self, cluster):
        self.cluster, self.rng = cluster, random.Random(cluster.history.seed)
        self.key, self.node = Key("busy", "busy", "default"), self.rng.choice([*cluster.regions])
        self.acknowledged, self.unknown = Counter(), Counter()  # by second
        self.end = float("inf")
        # On busy disks, an increment of this key can wait for about ten syncs without any fault.
        self.timeout = max(TIMEOUT, 0.015 * cluster.shape["sync_ms"])

    async def think(self):
        await asyncio.sleep(self.rng.uniform(0, 2 * THINK))
        return self.cluster.now() < self.end

    async def increment(self, replies, requests):
        reply = b""
        requests.write(b"*2\r\n$4\r\nINCR\r\n$4\r\nbusy\r\n")
        with contextlib.suppress(OSError):  # which includes TimeoutError
            async with asyncio.timeout(self.timeout):
                reply = await replies.readline()
        if not reply.startswith((b"-CLUSTERDOWN", b"-TRYAGAIN")):
            counts = self.acknowledged if reply.startswith(b":") else self.unknown
            counts[int(self.cluster.now())] += 1
        return reply

    async def client(self):
        while await self.think():
            with contextlib.suppress(OSError):
                replies, requests = await asyncio.wait_for(
                    asyncio.open_connection(host(self.node), PORTS["redis"]), 1)
                while await self.increment(replies, requests) and await self.think():
                    pass
                requests.transport.abort()

    async def run(self, disturbance):
        """Continues after the faults, until the last one can be judged too."""
        history = self.cluster.history
        clients = asyncio.gather(*(self.client() for _ in range(CLIENTS)))
        await disturbance
        self.end = max((fault.rate_due for fault in history.faults), default=0) + RATE_SECONDS + 1
        await clients
        self.key.calls = [
            Call("increments", result=[str(self.acknowledged[at]), str(self.unknown[at])],
                 start=at, end=at + 1, client="sockets", node=self.node, timeout=self.timeout)
            for at in range(int(self.cluster.now()) + 1)]
        history.keys.append(self.key)
