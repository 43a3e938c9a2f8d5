# SPDX-License-Identifier: Apache-2.0
"""The Python agent of tests/lib/agents.sh."""
import os
import sys
import threading

import quorate
from quorate._blocking import Driver

perform = Driver.perform
routes: list[str] = []


async def perform_and_record(driver: Driver, ask) -> object:
    result = await perform(driver, ask)
    if isinstance(result, dict) and result.get("explain"):
        routes.append(f"{ask.link.node.address}={result['explain']['coordinator']}")
    return result


def key_of(number: int) -> str:
    return (f"{number}{{tag{number}}}" if number % 2 else f"{number}{{}}").ljust(number, "x")


class Agent:
    def __init__(self, endpoints: list[str]) -> None:
        self.client = quorate.Client(endpoints, timeout=10,
                                     discover="AGENT_PINNED" not in os.environ)

    def use(self, name: str, count: str) -> None:
        bucket = self.client.bucket(name)
        routes.clear()
        for key in map(key_of, range(int(count))):
            bucket.put(key, key, blind="overwrite", explain=True)
            assert bucket.get(key, explain=True).text == key

    def routes(self) -> str:
        return " ".join(routes)

    def where(self, key: str) -> str:
        return self.client.get(key, r="local", explain=True).explain["coordinator"]

    def lock(self, key: str, ttl: str, wait: str) -> int:
        self.lost = threading.Event()
        self.current = self.client.lock(key, int(ttl) / 1000, wait=int(wait) / 1000, renew=True,
                                        on_lost=self.lost.set)
        return self.current.fence

    def lease(self) -> str:
        return "held" if self.current.held else "lost" if self.lost.is_set() else "ended"

    def release(self) -> None:
        self.current.release()

    def shards(self, name: str) -> None:
        bucket = self.client.bucket(name)
        keys = [os.urandom(size) for size in [*range(1, 300), *range(1010, 1030), 2040]]
        for key, entry in zip(keys, bucket.get_many(keys, explain=True)):
            topology = bucket._calls._clusters.newest.directory.topology
            shard = topology.shard(name.encode(), bucket._calls._record(key))
            assert shard == entry.explain["shard"], key

    def watch(self, name: str) -> None:
        next(self.client.bucket(name).watch())


Driver.perform = perform_and_record
agent = Agent(sys.argv[1].split(","))
for command, *arguments in map(str.split, sys.stdin):
    try:
        print(getattr(agent, command)(*arguments) or "ok", flush=True)
    except quorate.Error as error:
        print(error, flush=True)
