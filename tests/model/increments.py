#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A model of increments that the shard leader proposes (node/core/overlay/seal.c).

    increments.py [RUNS]    plays random schedules, with the rules intact and with each mistake

It runs the sums and resets of counters.py over the terms, lost disks and moving replicas of
leader.py. Leaders propose increments and deletes, and any owner makes plain ones from its own
replica. A crash ends all rounds, and leaves their proposals to the next term. The checks are:

- Every increment counts exactly once, unless a delete has seen it. Then it never counts again.
- The result of a proposed increment contains that of each earlier one, apart from what was deleted.
  So no number is returned twice between deletes.
"""

import sys
from collections import defaultdict
from collections.abc import Callable
from dataclasses import dataclass

import counters
import leader
from counters import Dot, State
from leader import ITEM, Node, Steps, Term, ViolationError, Write

MISTAKES = {
    'no-diffs': 'a proposed increment reads only the replica of the leader',
    'unrecovered': 'an increment is proposed before the recovered proposals are applied',
    'one-series': 'the plain and the proposed increments of a node continue the same sum',
    'own-sum': 'a proposal contains only its own sum, and not the others that it has read',
    'blind-retry': 'a leader proposes an increment again without looking for its first proposal',
    'reap-open': 'a reset is deleted while an owner has an open proposal',
}


@dataclass(frozen=True)
class Increment:
    request: int
    term: int
    write: Write
    result: frozenset[Dot]
    deleted: frozenset[Dot]  # according to the state that it has read


class Run(leader.Run):
    def __init__(self, seed: int, variant: str) -> None:
        super().__init__(seed, variant)
        self.rules = counters.Run(seed, '')
        self.rules.used = ''  # the messages are those of leader.py
        names = iter('abcdehijklmnopq')
        self.adders: dict[Node, list[counters.Node]] = defaultdict(
            lambda: [counters.Node(name := next(names)), counters.Node(name.upper())]
        )
        self.deltas: dict[Write, State] = {}
        self.requests: dict[Dot, int] = {}  # a repeated proposal has a new dot
        self.undecided: dict[Node, Increment] = {}
        self.answered: list[Increment] = []
        self.deletes = self.random.choice((0, 0.3))

    def state_of(self, clock: set[Write]) -> State:
        state = State()
        for write in sorted(clock, key=lambda write: write.dots, reverse=True):
            if not self.deltas[write].context <= state.context:
                state = state.merge(self.deltas[write])
        return state

    # ---- checks

    def check_total(self, state: State) -> None:
        total = +self.rules.total(state)
        requests = [self.requests.get(dot, dot) for dot in total]
        if not self.rules.is_right(state) or len(set(requests)) < len(requests):
            raise ViolationError('an increment is lost, counts twice or outlives its delete')

    def answer(self, increment: Increment) -> None:
        for other in self.answered:
            first, second = sorted((other, increment), key=lambda one: one.write)
            if not first.result - second.deleted < second.result:
                raise ViolationError('a number can be returned twice')
        self.answered.append(increment)
        self.acknowledged.add(increment.write)

    # ---- writes

    def write_make(
        self, adder: counters.Node, state: State, change: Callable[[counters.Node], None]
    ) -> Write:
        """A delta is the whole object with its whole context."""
        adder.memory = state
        change(adder)
        write = Write((self.fresh(),), ITEM, ())
        self.deltas[write] = adder.memory
        return write

    def delete(self, adder: counters.Node) -> None:
        self.rules.replace(adder, is_put=False)

    def plain_write(self, node: Node) -> Steps:
        if node.serves:
            change = self.delete if self.chance(self.deletes) else self.rules.add
            write = self.write_make(self.adders[node][0], self.state_of(node.clock), change)
            node.clock.add(write)
            if self.chance(0.5):  # otherwise only anti-entropy spreads it
                yield from self.ask(node, lambda owner: owner.clock.add(write))
                self.acknowledged.add(write)

    def increment_make(
        self, term: Term, adder: counters.Node, state: State, request: int
    ) -> Increment:
        write = self.write_make(adder, state, self.rules.add)
        delta, dot = adder.memory, (adder.actor, adder.counter)
        self.requests[dot] = request
        if self.variant == 'own-sum':
            amount = delta.sums()[dot].amount
            self.deltas[write] = State({dot: delta.versions[dot]}, frozenset(amount))
        deleted = frozenset().union(*(self.rules.replaced.get(old, ()) for old in state.context))
        return Increment(request, term.number, write, frozenset(+self.rules.total(delta)), deleted)

    # ---- the leader

    def serve(self, term: Term, key: str, recovered: list[Write]) -> Steps:
        if key == ITEM:
            yield from super().serve(term, key, recovered)

    def batch(self, term: Term, key: str) -> Steps:
        node, adder = term.node, self.adders[term.node][self.variant != 'one-series']
        is_retry = node in self.undecided and self.undecided[node].term < term.number
        earlier = self.undecided.pop(node) if is_retry else None
        clocks = yield from self.ask(node, lambda owner: set(owner.clock), term.number)
        seen = node.clock.union(*([] if self.variant == 'no-diffs' else clocks))
        state = self.state_of(seen)
        self.check_total(state)
        if earlier and earlier.write in seen and self.variant != 'blind-retry':
            return self.answer(earlier)
        if not earlier and self.chance(self.deletes / 2):
            write = self.write_make(adder, state, self.delete)
            yield from self.accept(term, [write])
            yield from self.apply(term, write)
            return self.acknowledged.add(write)
        request = earlier.request if earlier else self.fresh()
        increment = self.undecided[node] = self.increment_make(term, adder, state, request)
        yield from self.accept(term, [increment.write])
        yield from self.apply(term, increment.write)
        if self.undecided.get(node) is increment:  # otherwise another term has taken its place
            self.answer(self.undecided.pop(node))

    # ---- the environment

    def crash(self, node: Node) -> None:
        self.threads = []
        self.undecided.pop(node, None)
        for adder in self.adders[node]:
            self.rules.restart(adder)

    def converge(self) -> State:
        self.threads = []
        clock = set().union(*(owner.clock for owner in self.owners))
        for owner in self.owners:
            owner.clock = set(clock)
        state = self.state_of(clock)
        self.check_total(state)
        return state

    def rest(self, node: Node) -> None:
        """No message is in flight, so retired actors are settled and resets can be deleted."""
        state = self.converge()
        for adder in self.adders[node]:
            adder.is_settled = True
        is_open = any(owner.vote.open - node.clock for owner in self.owners)
        if state.unneeded() and (not is_open or self.variant == 'reap-open'):
            kept = {dot: state.versions[dot] for dot in state.versions.keys() - state.unneeded()}
            node.clock.add(
                self.write_make(
                    self.adders[node][0],
                    state,
                    lambda adder: self.rules.write(adder, kept, self.rules.mint(adder)),
                )
            )

    def disturb(self) -> None:
        if self.chance(0.3) and all(owner.serves for owner in self.owners):
            self.random.choice((self.crash, self.rest))(self.random.choice(self.owners))
        super().disturb()
        self.threads += [self.plain_write(node) for node in self.owners if self.chance(0.3)]

    def play(self) -> None:
        super().play()
        context = self.converge().context
        if any(not self.deltas[write].context <= context for write in self.acknowledged):
            raise ViolationError('an acknowledged write is lost')


if __name__ == '__main__':
    sys.exit(leader.main(Run, MISTAKES, runs=60))
