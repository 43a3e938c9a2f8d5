#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A model of the rules for counters (node/data/counter.h, node/core/types).

    counters.py [RUNS]    plays random schedules, with the rules intact and with each mistake

One key lives on three owners and two fallback nodes. Any of them coordinates increments, puts and
deletes. Messages are lost, repeated and delayed, nodes restart and lose their last writes, and
fallback nodes erase their replicas. An amount is the set of its increments, so the checks can see
which ones a total contains. They hold at every read:

- No increment counts twice.
- An increment that a put or delete has seen does not count on any replica that has that write.
- Any other increment counts, unless a put replaces it that is later, or that falls within its
  series of increments.
- After convergence, no reset remains without a sum that needs it.
"""

import random
import sys
from collections import Counter
from dataclasses import dataclass, field

OWNERS, FALLBACKS = 'abc', 'fg'
MISTAKES = {
    'own-text': 'a sum counts only on the text that it names, as in release 0.4',
    'any-text': 'a sum counts on any text',
    'no-reset': 'a delete leaves no reset, as in release 0.4',
    'put-no-reset': 'only a delete leaves a reset',
    'drop-resets': 'a put or delete drops the earlier resets',
    'no-merged': 'a sum does not name the series that it has merged',
    'fold-early': 'a node folds the sums of its retired actors before all owners have them',
    'fold-erased': 'a fallback node folds a sum from before it erased its replica',
    'reap-early': 'a reset is deleted before all owners have it',
    'reap-fallback': 'a reset is deleted while a fallback node has a replica',
}

Dot = tuple[str, int]  # an actor is the name of its node and a number
Amount = frozenset[Dot]


@dataclass(frozen=True)
class Text:
    stamp: int


@dataclass(frozen=True)
class Sum:
    text: Dot | None
    amount: tuple[Dot, ...]
    stamp: int
    first_stamp: int
    origin: Dot
    merged: tuple[Dot, ...]


@dataclass(frozen=True)
class Reset:
    seen: tuple[tuple[Dot, int, tuple[Dot, ...]], ...]  # origin, last counter, amount


@dataclass(frozen=True)
class State:
    versions: dict[Dot, Text | Sum | Reset] = field(default_factory=dict)
    context: Amount = frozenset()

    def merge(self, other: 'State') -> 'State':
        kept = {
            dot: version
            for one, two in ((self, other), (other, self))
            for dot, version in one.versions.items()
            if dot in two.versions or dot not in two.context
        }
        return State(dict(sorted(kept.items())), self.context | other.context)

    def text(self) -> Dot | None:
        texts = [
            (version.stamp, dot)
            for dot, version in self.versions.items()
            if isinstance(version, Text)
        ]
        return max(texts)[1] if texts else None

    def sums(self) -> dict[Dot, Sum]:
        return {dot: version for dot, version in self.versions.items() if isinstance(version, Sum)}

    def resets(self) -> dict[Dot, Reset]:
        return {
            dot: version for dot, version in self.versions.items() if isinstance(version, Reset)
        }

    def seen(self, origin: Dot) -> tuple[Dot, ...]:
        entries = [
            entry for reset in self.resets().values() for entry in reset.seen if entry[0] == origin
        ]
        return max(entries)[2] if entries else ()

    def removed(self, part: Sum) -> tuple[Dot, ...]:
        return self.seen(part.origin) or tuple(
            dot for origin in part.merged for dot in self.seen(origin)
        )

    def unneeded(self) -> list[Dot]:
        return [
            dot
            for dot, reset in self.resets().items()
            if not any(State({dot: reset}).removed(part) for part in self.sums().values())
        ]


@dataclass
class Node:
    name: str
    life: int = 0
    counter: int = 0
    own_from: int = 1
    is_settled: bool = False
    memory: State = State()
    disk: State = State()

    @property
    def actor(self) -> str:
        return f'{self.name}{self.life}'


class Run:
    def __init__(self, seed: int, mistake: str) -> None:
        self.random = random.Random(seed)
        self.mistake = mistake
        self.nodes = {name: Node(name) for name in OWNERS + FALLBACKS}
        self.messages: list[tuple[Node, State]] = []
        self.used = self.random.choice([OWNERS, OWNERS + FALLBACKS, OWNERS + FALLBACKS])
        self.busy = self.random.choice(self.used) * self.random.choice([0, 6]) + self.used
        self.erases, self.flushes = self.random.choice([0.2, 1]), self.random.choice([0.3, 1])
        self.now = 0
        self.stamps: dict[Dot, int] = {}  # of the increments
        self.first_stamps: dict[Dot, int] = (
            {}
        )  # of the oldest increment that has shared a sum with each
        self.puts: dict[Dot, int] = {}
        self.replaced: dict[Dot, set[Dot]] = {}  # the increments that each put or delete has seen

    # ---- the rules

    def total(self, state: State) -> Counter[Dot]:
        text = state.text()
        total: Counter[Dot] = Counter()
        for part in state.sums().values():
            removed = state.removed(part)
            if part.text != text and self.mistake != 'any-text':
                is_later = (
                    text is None or (part.stamp if removed else part.first_stamp) > self.puts[text]
                )
                if not is_later or self.mistake == 'own-text':
                    continue
            total.update(part.amount)
            total.subtract(removed)
        return total

    def is_own(self, node: Node, dot: Dot) -> bool:
        if dot[0] == node.actor:
            return dot[1] >= node.own_from or self.mistake == 'fold-erased'
        return dot[0][0] == node.name and (node.is_settled or self.mistake == 'fold-early')

    def add(self, node: Node) -> None:
        state, dot = node.memory, self.mint(node)
        folded = {
            old: part
            for old, part in state.sums().items()
            if part.text == state.text() and self.is_own(node, old) and not state.removed(part)
        }
        origin, merged = dot, tuple(
            part.origin for part in folded.values() if self.mistake != 'no-merged'
        )
        if [old[0] for old in folded] == [node.actor]:
            origin, merged = next((part.origin, part.merged) for part in folded.values())
        amount = (dot, *(old for part in folded.values() for old in part.amount))
        first_stamp = min([self.now, *(part.first_stamp for part in folded.values())])
        self.stamps[dot] = self.now
        self.first_stamps |= dict.fromkeys(amount, first_stamp)
        kept = {old: version for old, version in state.versions.items() if old not in folded}
        self.write(
            node,
            kept | {dot: Sum(state.text(), amount, self.now, first_stamp, origin, merged)},
            dot,
        )

    def replace(self, node: Node, is_put: bool) -> None:
        state, dot, reset_dot = node.memory, self.mint(node), self.mint(node)
        seen = tuple(
            (part.origin, old[1], part.amount)
            for old, part in state.sums().items()
            if not self.is_own(node, old)
        )
        if self.mistake == 'no-reset' or (self.mistake == 'put-no-reset' and is_put):
            seen = ()
        is_fallback = node.name in FALLBACKS

        def is_superseded(origin: Dot, counter: int) -> bool:
            return any(
                last >= counter and (new == origin if is_fallback else new[0] == origin[0])
                for new, last, _ in seen
            )

        versions: dict[Dot, Text | Sum | Reset] = {
            old: reset
            for old, reset in state.resets().items()
            if self.mistake != 'drop-resets'
            and not all(is_superseded(*entry[:2]) for entry in reset.seen)
        }
        if seen:
            versions[reset_dot] = Reset(seen)
        if is_put:
            versions[dot], self.puts[dot] = Text(self.now), self.now
        self.replaced[dot] = {old for part in state.sums().values() for old in part.amount}
        self.write(node, versions, dot, reset_dot)

    def reap(self, node: Node) -> None:
        """The delay before a reset is deleted stands for the messages in flight."""
        disks = [self.nodes[name].disk for name in OWNERS]
        has_fallback = (
            any(self.nodes[name].memory.context for name in FALLBACKS)
            and self.mistake != 'reap-fallback'
        )
        for dot in node.memory.unneeded():
            has_all = all(
                dot in disk.context and disk.context <= node.memory.context for disk in disks
            )
            if not self.messages and not has_fallback and (has_all or self.mistake == 'reap-early'):
                kept = {old: version for old, version in node.memory.versions.items() if old != dot}
                self.write(node, kept, self.mint(node))

    def settle(self, node: Node) -> None:
        states = [
            state for name in OWNERS for state in (self.nodes[name].memory, self.nodes[name].disk)
        ]
        node.is_settled |= (
            not self.messages
            and all(state.context == node.memory.context for state in states)
            and not any(self.nodes[name].memory.context for name in FALLBACKS)
        )

    def erase(self, node: Node) -> None:
        if all(node.memory.context <= self.nodes[name].disk.context for name in OWNERS):
            node.memory = node.disk = State()
            node.own_from = node.counter + 1

    # ---- the world

    def mint(self, node: Node) -> Dot:
        self.now += 1
        node.counter += 1
        return node.actor, node.counter

    def write(self, node: Node, versions: dict[Dot, Text | Sum | Reset], *dots: Dot) -> None:
        node.memory = State(versions, node.memory.context | set(dots))
        self.messages += [
            (other, node.memory)
            for other in self.nodes.values()
            if other is not node and other.name in self.used and self.random.random() < 0.4
        ]

    def restart(self, node: Node) -> None:
        node.memory = node.disk
        node.life, node.counter, node.own_from, node.is_settled = node.life + 1, 0, 1, False

    def converge(self, names: str, flushes: bool) -> None:
        while flushes and self.messages:
            self.deliver()
        merged = State()
        for name in names:
            merged = merged.merge(self.nodes[name].memory)
        for name in set(names) & set(OWNERS):
            self.nodes[name].memory = self.nodes[name].disk = merged

    def deliver(self) -> None:
        node, state = self.messages.pop(self.random.randrange(len(self.messages)))
        node.memory = node.memory.merge(state)

    def is_right(self, state: State) -> bool:
        total, text = self.total(state), state.text()
        replaced = {
            old for dot, seen in self.replaced.items() if dot in state.context for old in seen
        }
        for dot in self.stamps.keys() & state.context | total.keys():
            if total[dot] not in (0, 1) or (total[dot] and dot in replaced):
                return False
            if (
                not total[dot]
                and dot not in replaced
                and not (text and self.first_stamps[dot] < self.puts[text])
            ):
                return False
        # A series that ended before a put does not count on it.
        return not any(
            text and part.text != text and part.stamp < self.puts[text] and total[dot]
            for dot, part in state.sums().items()
        )

    def step(self) -> None:
        event, node = self.random.random(), self.nodes[self.random.choice(self.busy)]
        if event < 0.3:
            self.add(node)
        elif event < 0.42:
            self.replace(node, is_put=event < 0.35)
        elif event < 0.6 and self.messages:
            self.deliver()
        elif event < 0.7:
            node.disk = node.memory
        elif event < 0.76:
            self.restart(node)
        else:
            if event < 0.92:
                self.converge(
                    ''.join(name for name in self.nodes if self.random.random() < 0.8),
                    self.random.random() < self.flushes,
                )
            for name in FALLBACKS if self.random.random() < self.erases else '':
                self.erase(self.nodes[name])
            for name in OWNERS:
                self.settle(self.nodes[name])
            self.reap(self.nodes[self.random.choice(OWNERS)])

    def play(self) -> bool:
        for _ in range(self.random.randint(10, 80)):
            self.step()
            one, two = self.random.sample(OWNERS, 2)
            if not self.is_right(self.nodes[one].memory.merge(self.nodes[two].memory)):
                return False
        owner = self.nodes[OWNERS[0]]
        for _ in range(20):
            self.converge(OWNERS + FALLBACKS, flushes=True)
            if not self.is_right(owner.memory) or not owner.memory.unneeded():
                return self.is_right(owner.memory)
            for name in FALLBACKS:
                self.erase(self.nodes[name])
            self.reap(owner)
        return False


def first_failure(mistake: str, runs: int) -> int | None:
    return next((seed for seed in range(runs) if not Run(seed, mistake).play()), None)


def main() -> int:
    runs = int(sys.argv[1]) if len(sys.argv) > 1 else 200
    seed = first_failure('', runs)
    print(f'the rules hold in {runs} runs' if seed is None else f'the rules fail with seed {seed}')
    is_good = seed is None
    for mistake, meaning in MISTAKES.items():
        seed = first_failure(mistake, 2000)
        print(f'{meaning}: ' + ('not found' if seed is None else f'fails with seed {seed}'))
        is_good &= seed is not None
    return 0 if is_good else 1


if __name__ == '__main__':
    sys.exit(main())
