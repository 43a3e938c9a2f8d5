#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A model of Redis programs at the shard leader (node/core/conditional/execute.h).

    programs.py [RUNS]    plays random schedules, with the rules intact and with each mistake

It adds commits of two records to leader.py, and keeps that model's terms, lost disks and moving
replicas. Anti-entropy copies one record at a time, an apply can stop between the records, and plain
writes go to the same records. A program extends the value of both. The checks are:

- No reply shows a part of a commit, and no two programs extend the same value.
- A program sees every write that was acknowledged before it arrived, including plain writes.
- No quorum read misses a record of an acknowledged commit.
"""

import sys
from dataclasses import replace

import leader
from leader import ITEM, Node, Steps, Term, ViolationError, Write

MISTAKES = {
    'no-diffs': 'a program reads only the replica of the leader',
    'unconfirmed': 'a program that only reads replies without confirming the term again',
    'unrecovered': 'a program runs before the recovered commits are applied',
    'partial': 'a replica acknowledges a commit of which it has applied a part',
    'unaccepted': 'a commit is applied without an accept round',
    'one-source': leader.MISTAKES['one-source'],
    'vote-stays': leader.MISTAKES['vote-stays'],
}
RECORDS = ('x', 'y')


def records_of(commit: Write) -> list[Write]:
    return [replace(commit, key=record) for record in RECORDS]


class Run(leader.Run):
    def serve(self, term: Term, key: str, recovered: list[Write]) -> Steps:
        if key == ITEM:  # it stands for the slot
            yield from super().serve(term, key, recovered)

    def apply(self, term: Term, write: Write) -> Steps:
        def handle(node: Node) -> None:
            is_cut = self.variant == 'partial' and self.chance(0.3)
            node.clock.update(records_of(write)[: 1 if is_cut else 2])

        self.observe(ITEM, write.value)
        if self.chance(0.5):  # an attempt that stops halfway
            self.random.choice(self.owners).clock.add(records_of(write)[0])
        yield from self.ask(term.node, handle)
        term.open.discard(write)
        term.settled.add(write)

    def batch(self, term: Term, key: str) -> Steps:
        required, asked = set(self.acknowledged), set(term.node.clock)
        clocks = yield from self.ask(term.node, lambda node: set(node.clock), term.number)
        while self.chance(0.9):  # the answers are in flight
            yield
        seen = term.node.clock.union(*([] if self.variant == 'no-diffs' else clocks))
        first, second = (
            max((write.value for write in seen if write.key == record), key=len, default=())
            for record in RECORDS
        )
        if self.chance(0.6):
            dot = self.fresh()
            commit = Write((dot,), key, (*first, dot))
            if self.variant != 'unaccepted':
                yield from self.accept(term, [commit])
            yield from self.apply(term, commit)
            self.acknowledged.update(records_of(commit))
        elif any(clock != asked for clock in (*clocks, seen)) and self.variant != 'unconfirmed':
            yield from self.ask(term.node, lambda _: None, term.number)
        self.observe(key, first)
        if first != second:
            raise ViolationError('a program sees a part of a commit')
        if required - seen:
            raise ViolationError('a program misses an acknowledged write')

    def plain_write(self, node: Node) -> Steps:
        write = Write((self.fresh(),), self.random.choice(RECORDS), ())
        yield from self.ask(node, lambda owner: owner.clock.add(write))
        self.acknowledged.add(write)

    def disturb(self) -> None:
        super().disturb()
        node, other = self.random.sample(self.owners, 2)
        record = self.random.choice(RECORDS)
        node.clock |= {write for write in other.clock if write.key == record}


if __name__ == '__main__':
    sys.exit(leader.main(Run, MISTAKES))
