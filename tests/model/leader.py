#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A model of the shard leader (docs/internals/conditional-writes.md).

    leader.py [RUNS]    plays random schedules, with the rules intact and with each mistake

One shard has three owners, a table item and a native key. Any owner can start a term at any time.
Messages are lost and delayed, applies fail, disks are lost, and replicas move. A change of owners
ends all rounds at once, whereas real nodes learn of it one by one. A value is the list of the
writes that led to it, which makes the checks simple:

- Of any two values of a key that are applied or returned, one extends the other.
- A request sees every write that was acknowledged before it arrived, including plain writes.
- No quorum read misses an acknowledged write, whenever each replica answers it.

The variant `early` replies after the accept round. It is not implemented; see decisions.md.
"""

import random
import sys
from collections.abc import Callable, Generator, Iterable
from dataclasses import dataclass, field, replace
from typing import Any

MISTAKES = {
    'late-join': 'a request joins a batch whose read has begun',
    'hasty-refusal': 'a reply that follows a write in its batch does not wait for the proposal',
    'chain': 'each write of a batch is a proposal of its own',
    'no-clocks': 'a new leader trusts its own replica',
    'promise-clocks': 'the shard clocks come with the promises',
    'failed-apply': 'a leader stays complete after its own apply has failed',
    'unrecovered': 'a batch runs before the recovered proposals are applied',
    'unconfirmed': 'a complete leader answers a read without a round',
    'bypass': 'a plain write to a table bypasses the leader',
    'one-source': 'a lost disk is replaced from one other owner',
    'vote-stays': 'a replica moves without its Paxos state',
    'early-blind': 'early replies, and quorum reads ignore accepted proposals',
    'early-forgets': 'early replies, and an acceptor forgets a proposal without applying it',
    'early-any-term': 'early replies, and a quorum read combines answers from two terms',
}
ITEM, NATIVE = 'item', 'native'
Steps = Generator[None, None, Any]


class ViolationError(Exception):
    pass


@dataclass(frozen=True, order=True)
class Write:
    dots: tuple[int, ...]
    key: str
    value: tuple[int, ...]  # empty for a plain write


@dataclass(frozen=True)
class Vote:
    promised: int = 0
    begun: int = 0
    open: frozenset[Write] = frozenset()
    settled: frozenset[Write] = frozenset()


@dataclass(eq=False)
class Node:
    clock: set[Write] = field(default_factory=set)
    vote: Vote = Vote()
    serves: bool = True


@dataclass
class Term:
    number: int
    node: Node
    open: set[Write] = field(default_factory=set)
    settled: set[Write] = field(default_factory=set)
    inherited: set[Write] | None = None


def votes_join(votes: list[Vote]) -> Vote:
    begun = max(vote.begun for vote in votes)
    newest = [vote for vote in votes if vote.begun == begun]
    settled = frozenset(write for vote in newest for write in vote.settled)
    accepted = frozenset(write for vote in newest for write in vote.open)
    return Vote(max(vote.promised for vote in votes), begun, accepted - settled, settled)


class Run:
    def __init__(self, seed: int, variant: str) -> None:
        self.random, self.variant = random.Random(seed), variant
        self.is_early = variant.startswith('early')
        self.owners = [Node(), Node(), Node()]
        self.held: dict[Node, list[Node]] = {}  # by sender: the receivers whose messages wait
        self.threads: list[Steps] = []
        self.counter = 0
        self.longest: dict[str, tuple[int, ...]] = {ITEM: (), NATIVE: ()}
        self.decided: set[int] = set()
        self.acknowledged: set[Write] = set()
        self.missed: dict[tuple[Write, int], Node] = {}

    def fresh(self) -> int:
        self.counter += 1
        return self.counter

    def chance(self, odds: float) -> bool:
        return self.random.random() < odds

    # ---- checks

    def observe(self, key: str, value: tuple[int, ...]) -> None:
        short, long = sorted((value, self.longest[key]), key=len)
        if long[: len(short)] != short:
            raise ViolationError('two winners')
        self.longest[key] = long

    def check_quorum_reads(self) -> None:
        """With early replies, a read waits for accepted proposals and needs answers of one term."""
        for node in (node for node in self.owners if node.serves):
            unknown = self.acknowledged - node.clock
            if self.is_early and self.variant != 'early-blind':
                unknown -= node.vote.open
            term = node.vote.begun if self.is_early and self.variant != 'early-any-term' else 0
            if any(self.missed.setdefault((write, term), node) is not node for write in unknown):
                raise ViolationError('a quorum read misses a write')

    # ---- rounds

    def ask(self, sender: Node, handle: Callable[[Node], Any], term: int = 0) -> Steps:
        """Returns the answers of a majority. It never returns if too many owners refuse."""
        answers: list[Any] = []

        def message(node: Node) -> Steps:
            while not node.serves or node in self.held.get(sender, []) or self.chance(0.3):
                if len(answers) >= 2 and self.chance(0.5):
                    return
                yield
            if not term or node.vote.promised <= term:
                answers.append(handle(node))

        self.threads += [message(node) for node in self.owners]
        while len(answers) < 2:
            yield
        return answers[:2]

    def accept(self, term: Term, writes: Iterable[Write]) -> Steps:
        term.open.update(writes)
        new, whole, settled = frozenset(writes), frozenset(term.open), frozenset(term.settled)

        def handle(node: Node) -> None:
            vote = node.vote if node.vote.begun == term.number else Vote(open=whole)
            if self.is_early and self.variant != 'early-forgets':
                node.clock |= vote.open & settled
            done = vote.settled | settled
            node.vote = Vote(term.number, term.number, (vote.open | new) - done, done)

        yield from self.ask(term.node, handle, term.number)
        self.decided.update(dot for write in new for dot in write.dots)

    def apply(self, term: Term, write: Write) -> Steps:
        self.observe(write.key, write.value)
        if not self.decided.issuperset(write.value):
            raise ViolationError('a write survives without its predecessor')
        yield from self.ask(term.node, lambda node: node.clock.add(write))
        term.open.discard(write)
        term.settled.add(write)

    # ---- the leader

    def lead(self, node: Node) -> Steps:
        term = Term(self.fresh(), node)

        def promise(owner: Node) -> tuple[Vote, set[Write]]:
            owner.vote = replace(owner.vote, promised=term.number)
            return owner.vote, set(owner.clock)

        answers = yield from self.ask(node, promise, term.number)
        if self.variant in ('no-clocks', 'promise-clocks'):
            term.inherited = set() if self.variant == 'no-clocks' else answers[0][1] | answers[1][1]
        recovered = sorted(votes_join([vote for vote, _ in answers]).open)
        yield from self.accept(term, recovered)
        self.threads += [self.serve(term, key, recovered) for key in (ITEM, NATIVE)]

    def serve(self, term: Term, key: str, recovered: list[Write]) -> Steps:
        for write in (write for write in recovered if write.key == key):
            if self.variant == 'unrecovered':
                self.threads.append(self.apply(term, write))
            else:
                yield from self.apply(term, write)
        while True:
            yield from self.batch(term, key)
            while self.chance(0.5):
                yield

    def read(self, term: Term, key: str, has_writes: bool) -> Steps:
        own = term.node.clock
        is_complete = term.inherited is not None and own >= term.inherited
        is_complete &= own >= term.settled or self.variant == 'failed-apply'
        if key == ITEM and is_complete and (has_writes or self.variant == 'unconfirmed'):
            return set(own)
        first, second = yield from self.ask(term.node, lambda node: set(node.clock), term.number)
        merged = first | second
        term.inherited = merged if term.inherited is None else term.inherited & merged
        return merged

    def batch(self, term: Term, key: str) -> Steps:
        """Up to two writes, and then a read or a refusal."""
        dots = tuple(self.fresh() for _ in range(self.random.randrange(3)))
        required = set(self.acknowledged)
        seen = yield from self.read(term, key, bool(dots))
        if self.variant == 'late-join':
            required = set(self.acknowledged)
        before = max((write.value for write in seen if write.key == key), key=len, default=())
        write = Write(dots, key, before + dots)

        def reply() -> None:
            self.observe(key, write.value)
            if any(missed.key == key for missed in required - seen):
                raise ViolationError('a request misses an acknowledged write')
            self.acknowledged.update([write] if dots else [])

        if not dots:
            return reply()
        if self.variant == 'hasty-refusal':
            self.observe(key, write.value)
        if self.variant == 'chain' and len(dots) == 2:
            write = replace(write, dots=dots[1:])
            first = self.accept(term, [Write(dots[:1], key, before + dots[:1])])
            next(first)
            yield from self.accept(term, [write])
            yield from first
        else:
            yield from self.accept(term, [write])
        if self.is_early:
            reply()
        yield from self.apply(term, write)
        return reply()

    # ---- the environment

    def plain_write(self, node: Node) -> Steps:
        write = Write((self.fresh(),), ITEM if self.variant == 'bypass' else NATIVE, ())
        yield from self.ask(node, lambda owner: owner.clock.add(write))
        self.acknowledged.add(write)

    def take_over(self, node: Node, sources: list[Node]) -> Steps:
        votes = []
        for source in sources:
            node.clock |= source.clock
            votes.append(source.vote)
            yield
        if self.variant != 'vote-stays':
            node.vote = votes_join(votes)
        node.serves = True

    def replace_owner(self, old: Node) -> None:
        self.owners.remove(old)
        is_lost = self.chance(0.5)
        sources = self.owners[: 1 if self.variant == 'one-source' else 2] if is_lost else [old]
        self.owners.append(Node(serves=False))
        self.threads = [self.take_over(self.owners[2], sources)]
        self.missed.clear()

    def disturb(self) -> None:
        node, other = self.random.sample(self.owners, 2)
        if self.chance(0.1) and all(owner.serves for owner in self.owners):
            self.replace_owner(other)
        if self.chance(0.3):  # anti-entropy
            node.clock |= other.clock
        if self.chance(0.3):
            self.threads.append(self.plain_write(node))
        if self.chance(0.5) and node.serves:
            self.threads.append(self.lead(node))
        if self.chance(0.7):
            self.held.clear()
        self.held[node] = self.random.sample(self.owners, self.random.randrange(3))

    def play(self) -> None:
        for _ in range(12):
            self.disturb()
            for _ in range(self.random.choice((10, 150, 150))):
                if not self.threads:
                    break
                thread = self.random.choice(self.threads)
                if next(thread, 'ended'):
                    self.threads.remove(thread)
                    self.check_quorum_reads()


def first_failure(model: type[Run], variant: str, runs: int) -> str:
    for seed in range(runs):
        try:
            model(seed, variant).play()
        except ViolationError as error:
            return f'{error} with seed {seed}'
    return ''


def main(
    model: type[Run], mistakes: dict[str, str], runs: int = 200, sound: Iterable[str] = ('rules',)
) -> int:
    runs = int(sys.argv[1]) if len(sys.argv) > 1 else runs
    is_good = True
    for variant in sound:
        failure = first_failure(model, variant, runs)
        print(f'{variant}: {failure or f"no violation in {runs} runs"}')
        is_good &= not failure
    for mistake, meaning in mistakes.items():
        failure = first_failure(model, mistake, 3000)
        print(f'{meaning}: {failure or "not found"}')
        is_good &= bool(failure)
    return 0 if is_good else 1


if __name__ == '__main__':
    sys.exit(main(Run, MISTAKES, sound=('rules', 'early')))
