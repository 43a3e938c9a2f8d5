#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A model of the consistency levels of one shard whose replicas lie in several regions.

    regions.py [RUNS]    plays random schedules, with the rules intact and with each mistake

A write is a number, and a replica is the set of the writes that it has. Topologies are decided in
one sequence, but each node adopts them at its own pace. Replicas move, regions gain and lose
replicas, and one member may be declared dead while it still runs. The rules are those of
docs/internals/replication.md:

  - A replica answers only requests of its own generation of the shard.
  - A new owner acknowledges writes once it has a handoff watermark from each member that it needs,
    and answers reads once it has all writes of these watermarks.
  - A replica moves only within its region. An added replica needs every owner in every region, and
    all remaining owners in every region need a removed one.
  - A request resolves its level again, and counts from zero, when the generation changes.
"""
import random
import sys
from dataclasses import dataclass, field, replace

MISTAKES = {  # each with the first seed that finds it
    'cross': (6, 'a replica moves to another region'),
    'near-add': (14, 'an added replica needs only the owners in its own region'),
    'near-drop': (64, 'only the owners in its own region need a removed replica'),
    'old-count': (917, 'a request keeps the counts that it began with'),
    'fallback': (0, '`local` counts answers from other regions'),
    'total': (77, '`each` asks for the sum of the majorities, from any regions'),
}
NODES = ['a1', 'a2', 'a3', 'a4', 'b1', 'b2', 'b3', 'c1', 'c2']  # the letter is the region
REPLICAS_MAX = 7


@dataclass(frozen=True)
class Slot:
    owner: str
    since: int = 1
    needs: frozenset[str] = frozenset()


@dataclass(frozen=True)
class Topology:
    epoch: int
    row: tuple[Slot, ...]
    dead: str = ''

    def generation(self) -> int:
        return max(slot.since for slot in self.row)

    def owners(self, region: str = '') -> set[str]:
        return {slot.owner for slot in self.row if slot.owner.startswith(region)}


@dataclass
class Node:
    name: str
    topology: Topology
    writes: set[int] = field(default_factory=set)
    holds: int = 1  # `since` of the slot that it has taken over
    watermarks: dict[str, tuple[int, frozenset[int]]] = field(default_factory=dict)

    def slot(self) -> Slot | None:
        mine = [slot for slot in self.topology.row if slot.owner == self.name]
        return mine[0] if mine and self.topology.dead != self.name else None

    def counts(self, is_read: bool) -> bool:
        slot = self.slot()
        if not slot or self.holds == slot.since:
            return slot is not None
        marks = [self.watermarks.get(name, (0, frozenset()))
                 for name in slot.needs - {self.topology.dead}]
        if any(epoch < slot.since for epoch, _ in marks):
            return False
        if all(writes <= self.writes for _, writes in marks):
            self.holds = slot.since
        return self.holds == slot.since or not is_read


@dataclass(eq=False)
class Request:
    node: Node
    level: str
    write: int  # 0: a read
    expected: set[int]  # what a read must see
    generation: int = 0
    groups: list[tuple[set[str], int]] = field(default_factory=list)  # so many of these owners
    answers: dict[str, frozenset[int]] = field(default_factory=dict)


class Run:
    def __init__(self, seed: int, mistake: str) -> None:
        self.random = random.Random(seed)
        self.mistake = mistake
        first = self.random.choice(['a1 a2 a3', 'a1 a2 b1', 'a1 a2 a3 b1 b2 b3 c1', 'a1 b1 c1'])
        self.decided = [Topology(1, tuple(Slot(name) for name in first.split()))]
        self.nodes = {name: Node(name, self.decided[0]) for name in NODES}
        self.requests: list[Request] = []
        self.acknowledged: list[Request] = []
        self.last_write = 0

    def resolve(self, request: Request) -> None:
        topology = request.node.topology
        regions = {'quorum': [''], 'local': [request.node.name[0]],
                   'each': sorted({name[0] for name in topology.owners()})}[request.level]
        groups = [(topology.owners(r), len(topology.owners(r)) // 2 + 1) for r in regions]
        if (self.mistake, request.level) in (('fallback', 'local'), ('total', 'each')):
            groups = [(topology.owners(), sum(count for _, count in groups))]
        if self.mistake == 'old-count' and len(request.groups) == len(groups):
            groups = [(new[0], old[1]) for new, old in zip(groups, request.groups)]
        request.generation, request.groups, request.answers = topology.generation(), groups, {}

    def begin(self, node: Node, is_write: bool) -> None:
        level = self.random.choice(['local', 'quorum', 'each'] if is_write else ['local', 'quorum'])
        self.last_write += is_write
        request = Request(node, level, self.last_write * is_write, set())
        for write in self.acknowledged:
            is_near = write.node.name[0] == node.name[0]
            if write.level == 'each' or write.level == level and (level == 'quorum' or is_near):
                request.expected.add(write.write)
        self.resolve(request)
        self.requests.append(request)

    def ask(self, request: Request) -> bool:
        """Asks one owner. False: a read has missed a write."""
        if request.generation != request.node.topology.generation():
            self.resolve(request)
        node = self.nodes[self.random.choice(request.node.topology.row).owner]
        if not any(node.name in owners for owners, _ in request.groups) or \
                node.topology.generation() != request.generation:
            return True
        node.writes |= {request.write} - {0}
        if node.counts(not request.write):
            request.answers[node.name] = frozenset(node.writes)
        if any(len(owners & set(request.answers)) < count for owners, count in request.groups):
            return True
        self.requests.remove(request)
        if request.write:
            self.acknowledged.append(request)
            return True
        return self.is_excused(request) or \
            request.expected <= frozenset().union(*request.answers.values())

    def is_excused(self, read: Request) -> bool:
        """Whether a dead member alone answered the read, or acknowledged one of its writes."""
        dead = self.decided[-1].dead
        return set(read.answers) == {dead} or any(
            {name for name in write.answers if read.level == 'quorum' or name[0] == dead[:1]}
            == {dead} for write in self.acknowledged if write.write in read.expected)

    def next_row(self, now: Topology, member: str) -> list[Slot]:
        """The row after `member` gains, takes over or gives up a replica."""
        row, epoch = list(now.row), now.epoch + 1
        everyone = frozenset(now.owners()).union(*[slot.needs for slot in row]) - {member}
        is_quiet = not any(slot.needs for slot in row) and now.dead not in now.owners()
        if member in now.owners():
            return row if not is_quiet or len(row) == 1 else [
                slot if self.mistake == 'near-drop' and slot.owner[0] != member[0]
                else Slot(slot.owner, epoch, frozenset([member]))
                for slot in row if slot.owner != member]
        if is_quiet and len(row) < REPLICAS_MAX and self.random.random() < .6:
            near = frozenset(now.owners(member[0]))
            return row + [Slot(member, epoch, near if self.mistake == 'near-add' else everyone)]
        rank = self.random.randrange(len(row))
        old = row[rank]
        if old.owner[0] == member[0] or self.mistake == 'cross':
            needs = everyone if old.owner == now.dead else old.needs | {old.owner}
            row[rank] = Slot(member, epoch, needs - {member})
        return row

    def change(self, member: str) -> None:
        now = self.decided[-1]
        row, dead = now.row, now.dead
        if not dead and self.random.random() < .03:
            dead = member
            everyone = frozenset(now.owners()).union(*[slot.needs for slot in row])
            row = tuple(replace(slot, needs=everyone - {slot.owner}) if dead in slot.needs else slot
                        for slot in row)
        elif member != dead:
            row = tuple(self.next_row(now, member))
        row = tuple(replace(slot, needs=frozenset())
                    if self.nodes[slot.owner].holds == slot.since else slot for slot in row)
        self.decided.append(Topology(now.epoch + 1, row, dead))

    def report(self, sender: Node, receiver: Node) -> None:
        receiver.watermarks[sender.name] = (sender.topology.epoch, frozenset(sender.writes))
        slot = receiver.slot()
        if slot and sender.name in slot.needs and receiver.holds != slot.since:
            receiver.writes |= {write for write in sender.writes if self.random.random() < .8}
        receiver.counts(True)

    def play(self) -> bool:
        nodes = list(self.nodes.values())
        for _ in range(400):
            node, event = self.random.choice(nodes), self.random.random()
            if event < .12:
                self.begin(node, event < .04)
            elif event < .15:
                self.change(node.name)
            elif event < .50:
                node.topology = self.decided[-1]
            elif event < .70:
                for sender in self.random.sample(nodes, 6):
                    self.report(sender, node)
            elif self.requests:
                request = self.random.choice(self.requests[-8:])
                for _ in range(self.random.choice([1, 4, 16])):
                    if request in self.requests and not self.ask(request):
                        return False
        return True


def first_failure(mistake: str, seeds: list[int]) -> int | None:
    return next((seed for seed in seeds if not Run(seed, mistake).play()), None)


def main() -> int:
    runs = int(sys.argv[1]) if len(sys.argv) > 1 else 150
    seed = first_failure('', list(range(runs)))
    print(f'the rules hold in {runs} runs' if seed is None else f'the rules fail with seed {seed}')
    is_good = seed is None
    for mistake, (known, meaning) in MISTAKES.items():
        seed = first_failure(mistake, [known, *range(3000)])
        print(f'{meaning}: ' + ('not found' if seed is None else f'fails with seed {seed}'))
        is_good &= seed is not None
    return 0 if is_good else 1


if __name__ == '__main__':
    sys.exit(main())
