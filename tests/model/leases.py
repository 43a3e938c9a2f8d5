#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The lease on a table's description (node/dynamo/operations/lease.h), in all interleavings.

A write relies on version 0 of the description, while another node changes that version. Leaders and
the changing node may fail at any step. The write must never be applied after the change.
"""
import sys
from collections.abc import Iterator
from typing import NamedTuple

LIMIT = 4  # of epochs, and of writes of the description
MISTAKES = ("verify a revoked lease", "skip the fence if already revoked", "change without CAS",
            "accept an old ticket", "keep premises in a new term", "keep premises at a fence",
            "pass a fence before writes are applied", "fence a deposed leader")


class State(NamedTuple):
    version: int = 0
    held: bool = True
    token: int = 0         # of the description
    change: str = "idle"
    expected: int = 0      # the token of the change's compare-and-set
    leads: bool = True     # the writer's leader has the newest term; otherwise a rival has
    epoch: int = 1         # of the writer's leader
    verified: int = 0
    ticket: int = 0
    checked: bool = False  # the writer has read the description since it got the ticket
    write: str = "unsent"


def writer(s: State, mistake: str) -> Iterator[State]:
    yield s._replace(ticket=s.epoch, checked=False)
    if s.ticket and s.version == 0 and (s.held or mistake == "verify a revoked lease"):
        yield s._replace(checked=True)
    if s.checked:
        yield s._replace(verified=s.epoch if mistake == "accept an old ticket" else s.ticket)
    if s.write == "unsent" and s.leads and s.verified == s.epoch:
        yield s._replace(write="open")
    if s.write == "open":
        yield s._replace(write="late" if s.version else "applied")


def elections(s: State, mistake: str) -> Iterator[State]:
    """A new term either recovers an open write or makes it void."""
    for write in {s.write, "unsent" if s.write == "open" else s.write}:
        yield s._replace(leads=False, write=write)
        yield s._replace(leads=True, write=write,
                         epoch=s.epoch + (mistake != "keep premises in a new term"))


def changer(s: State, mistake: str) -> Iterator[State]:
    yield s._replace(change="idle")  # it dies, and the client tries another node
    yield s._replace(held=True, token=s.token + 1)  # the background job grants the lease
    if s.change == "idle" and s.held:
        yield s._replace(held=False, token=s.token + 1, expected=s.token + 1, change="revoked")
    elif s.change == "idle":
        skips = mistake == "skip the fence if already revoked"
        yield s._replace(expected=s.token, change="fenced" if skips else "revoked")
    elif s.change == "revoked":
        forgets = s.leads and mistake != "keep premises at a fence"
        yield s._replace(change="draining", epoch=s.epoch + forgets)
        if mistake == "fence a deposed leader":
            yield s._replace(change="fenced")
    elif s.change == "draining":
        if s.write != "open" or mistake == "pass a fence before writes are applied":
            yield s._replace(change="fenced")
    elif s.expected == s.token or mistake == "change without CAS":
        yield s._replace(version=1, held=True, token=s.token + 1, change="idle")


def outcomes(mistake: str) -> set[tuple[str, int]]:
    seen, todo = {State()}, [State()]
    while todo and (s := todo.pop()).write != "late":
        for step in (writer, elections, changer):
            found = {one for one in step(s, mistake) if max(one.epoch, one.token) <= LIMIT} - seen
            seen |= found
            todo += sorted(found)
    return {(one.write, one.version) for one in seen}


if __name__ == "__main__":
    intact = outcomes("")
    if ("late", 1) in intact or ("applied", 1) not in intact:
        sys.exit(f"the rules do not hold: {intact}")
    for name in MISTAKES:
        if ("late", 1) not in outcomes(name):
            sys.exit(f"not found: {name}")
    print(f"note: the rules hold, and all {len(MISTAKES)} mistakes are found")
