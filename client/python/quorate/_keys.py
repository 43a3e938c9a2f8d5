# SPDX-License-Identifier: Apache-2.0
"""The keys of a bucket."""
from __future__ import annotations

import asyncio
import heapq
from collections import Counter
from typing import Any, NamedTuple

from quorate._cluster import Cluster
from quorate._errors import Error
from quorate._link import Member
from quorate._words import Duration, Level

PAGE = 1024
PAUSE = 0.1
GRACE = 0.1  # the wait for the other members, once enough have answered


class Told(NamedTuple):
    """What a member holds itself: its first keys and the writes that their values come from."""

    names: dict[bytes, tuple[str, ...]]
    is_cut: bool  # it has others behind them
    lacking: set[int]  # shards of which it cannot tell all


async def tell(cluster: Cluster, member: Member, epoch: int, params: list[Any],
               timeout: Duration | None) -> Told | None:
    """None: the member does not answer, or has other owners in mind."""
    told = Told({}, False, set())
    while True:
        try:
            reply = await cluster.request_member("keys", params, timeout, member)
        except Error as error:
            if error.code in ("INVALID", "TOO_LARGE", "DENIED", "WRONG_CLUSTER"):
                raise
            return None
        if reply["epoch"] != epoch:
            return None
        told.names.update((key["key"], tuple(key["dots"])) for key in reply["keys"])
        told.lacking.update(reply["lacking"])
        is_last = not reply["more"] or reply["ordered"] and told.names
        if len(told.names) > (PAGE if is_last else 8 * PAGE):
            first = heapq.nsmallest(PAGE, told.names.items())
            told = Told(dict(first), True, told.lacking)
        if is_last:
            return told._replace(is_cut=told.is_cut or reply["more"])
        params = [params[0], params[1] | {"after": reply["after"]}]


def most_lacking(told: list[Told]) -> int:
    """The largest number of these members that lack the same shard."""
    return max(Counter(shard for answer in told for shard in answer.lacking).values(), default=0)


async def gather_enough(asked: list[asyncio.Task[Told | None]], needed: int) -> list[Told]:
    """Waits for `needed` complete answers, and then only briefly for the others."""
    told: list[Told] = []
    pending, is_enough = set(asked), False
    try:
        while pending and not is_enough:
            is_enough = len(told) - most_lacking(told) >= needed
            done, pending = await (asyncio.wait(pending, timeout=GRACE) if is_enough else
                                   asyncio.wait(pending, return_when=asyncio.FIRST_COMPLETED))
            told += filter(None, (task.result() for task in done))
    finally:
        for task in asked:
            task.cancel()
    return told


class Page(NamedTuple):
    names: list[bytes]
    doubtful: list[bytes]  # of them, those about which owners differ: a read decides
    behind: bytes | None  # where the next one begins; None: there is none


async def look_up(cluster: Cluster, params: list[Any], r: Level, timeout: Duration | None) -> Page:
    """Asks all members, and again for a while: owners may be about to change."""
    if r in ("local", "each"):
        raise Error("INVALID", f"keys: r cannot be {r}; 'all' includes every local write")
    loop = asyncio.get_running_loop()
    end = loop.time() + cluster.seconds(timeout)
    skipped = ["dead", "left"]
    while True:
        topology = await cluster.request("topology", [{}], timeout)
        copies = topology["replicas"] if topology["epoch"] else 0
        wanted = {"one": 1, "quorum": copies // 2 + 1, "all": copies}.get(str(r), r)
        if not copies:
            raise Error("NO_CLUSTER", "keys: the nodes belong to no cluster yet")
        if not 1 <= int(wanted) <= copies:
            raise Error("INVALID", f"keys: r is {r}, but there are {copies} replicas")
        owners = [member for member in topology["members"] if member["shards"]]
        members = [Member(member["client_address"], member["id"], topology["cluster"])
                   for member in owners if member["state"] not in skipped]
        asked = [asyncio.ensure_future(tell(cluster, member, topology["epoch"], params, timeout))
                 for member in members]
        told = await gather_enough(asked, len(owners) - copies + int(wanted))
        page = put_together(told, copies - len(owners) + len(told), int(wanted))
        if page:
            return page
        if loop.time() > end:
            raise Error("UNAVAILABLE", "keys: too few replicas answered: retry when all nodes "
                                       "are back, or pass r='one' to list what is reachable")
        skipped = ["left"]  # A dead member may only be on the other side of a partition.
        await asyncio.sleep(PAUSE)


def put_together(told: list[Told], sure: int, wanted: int) -> Page | None:
    """`sure`: so many owners of each shard are among those that have told, whoever owns it. None:
    that is fewer than wanted."""
    sure -= most_lacking(told)
    if sure < wanted:
        return None
    behind = min((max(answer.names) for answer in told if answer.is_cut), default=None)
    names = sorted({name for answer in told for name in answer.names
                    if behind is None or name <= behind})
    doubtful = []
    for name in names:
        held = [answer.names[name] for answer in told if name in answer.names]
        if len(held) < sure or not held[0] or held.count(held[0]) < len(held):
            doubtful.append(name)
    return Page(names, doubtful, behind)
