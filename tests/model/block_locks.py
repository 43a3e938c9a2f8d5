#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A model of the locks of Redis blocks across hash tags (node/resp/lock_sets.c, node/core/lock).

It explores all interleavings of two blocks on two tags. Two nodes can lead each tag, and each has
its own locks. A lock can lapse at any time, and a node can begin a term without the other's
knowledge, or take the locks over from it. The checks are:

- Two blocks that succeed commit in the same order on both tags.
- Without a further fault, some block that has not ended can take a step.
"""

import sys
from collections.abc import Iterator
from typing import NamedTuple, TypeVar

MISTAKES = {
    'unguarded': 'a tag runs although its lock has lapsed',
    'any-term': 'a lock outlives the term of another node',
    'new-term': 'a lock that is taken over gets the term of its new leader',
    'late-import': 'a leader takes over a lock that is older than its own commits',
    'eager': 'a tag runs before the block has all its locks',
    'keeps-later': 'a block waits for a lock while it holds a later one',
}
TWO = (0, 1)
FAULTS_MAX = 3
NEEDED, HELD, COMMITTED = range(3)
T = TypeVar('T')


class Leader(NamedTuple):
    """What one node knows about one tag."""

    term: int = 0
    base: int = 0  # only this node has led since that term
    holder: int | None = None
    lock_term: int = 0
    commit_term: int = 0  # of its latest commit


class Tag(NamedTuple):
    leaders: tuple[Leader, ...] = (Leader(term=1), Leader())
    term: int = 1  # the only one in which a majority accepts a commit
    commits: tuple[int, ...] = ()


class Block(NamedTuple):
    tags: tuple[int, ...] = (NEEDED, NEEDED)
    waits: bool = False  # a try has failed, so it waits for its first missing lock
    has_failed: bool = False


class State(NamedTuple):
    tags: tuple[Tag, ...] = (Tag(), Tag())
    blocks: tuple[Block, ...] = (Block(), Block())
    faults: int = 0


def put(items: tuple[T, ...], at: int, item: T) -> tuple[T, ...]:
    return (*items[:at], item, *items[at + 1:])


def with_leader(state: State, t: int, n: int, leader: Leader) -> State:
    tag = state.tags[t]
    changed = tag._replace(leaders=put(tag.leaders, n, leader))
    return state._replace(tags=put(state.tags, t, changed))


def with_block(state: State, b: int, block: Block) -> State:
    return state._replace(blocks=put(state.blocks, b, block))


def with_phase(state: State, b: int, t: int, phase: int) -> State:
    block = state.blocks[b]
    return with_block(state, b, block._replace(tags=put(block.tags, t, phase), waits=False))


def released(state: State, b: int, t: int) -> State:
    for n, leader in enumerate(state.tags[t].leaders):
        if leader.holder == b:
            state = with_leader(state, t, n, leader._replace(holder=None, lock_term=0))
    return state


def acquisitions(state: State, b: int, t: int, variant: str) -> Iterator[State]:
    block = state.blocks[b]
    if block.waits and block.tags.index(NEEDED) != t:
        return
    for n, leader in enumerate(state.tags[t].leaders):
        if leader.term and leader.holder is None:
            granted = with_leader(state, t, n, leader._replace(holder=b, lock_term=leader.term))
            yield with_phase(granted, b, t, HELD)
        elif leader.term and not block.waits:
            after = state
            if t == 0 and block.tags[1] == HELD and variant != 'keeps-later':
                after = with_phase(released(state, b, 1), b, 1, NEEDED)
            yield with_block(after, b, after.blocks[b]._replace(waits=True))


def commits(state: State, b: int, t: int, variant: str) -> Iterator[State]:
    tag = state.tags[t]
    for n, leader in enumerate(tag.leaders):
        if leader.term != tag.term:
            continue
        is_held = leader.holder == b and (leader.lock_term >= leader.base or variant == 'any-term')
        if is_held or variant == 'unguarded':
            after = state._replace(tags=put(state.tags, t, tag._replace(commits=(*tag.commits, b))))
            after = with_leader(after, t, n, leader._replace(commit_term=leader.term))
            yield with_phase(released(after, b, t), b, t, COMMITTED)
        else:
            after = released(released(state, b, 0), b, 1)
            yield with_block(after, b, state.blocks[b]._replace(has_failed=True))


def steps(state: State, variant: str) -> Iterator[State]:
    for b, block in enumerate(state.blocks):
        for t in TWO if not block.has_failed else ():
            if block.tags[t] == NEEDED:
                yield from acquisitions(state, b, t, variant)
            elif block.tags[t] == HELD and (NEEDED not in block.tags or variant == 'eager'):
                yield from commits(state, b, t, variant)


def faults(state: State, variant: str) -> Iterator[State]:
    state = state._replace(faults=state.faults + 1)
    for t, tag in enumerate(state.tags):
        for n, leader in enumerate(tag.leaders):
            if leader.holder is not None:  # it lapses
                yield with_leader(state, t, n, leader._replace(holder=None, lock_term=0))
            base = leader.base if leader.term == tag.term else tag.term
            leader = leader._replace(term=tag.term + 1, base=base)
            begun = state._replace(tags=put(state.tags, t, tag._replace(term=leader.term)))
            yield with_leader(begun, t, n, leader)
            old = tag.leaders[1 - n]
            if old.holder is not None and leader.holder is None and old.lock_term >= old.base:
                term = leader.term if variant == 'new-term' else max(old.term, old.lock_term)
                moved = with_leader(begun, t, 1 - n, old._replace(holder=None, lock_term=0))
                if term >= leader.commit_term or variant == 'late-import':
                    leader = leader._replace(holder=old.holder, lock_term=term)
                yield with_leader(moved, t, n, leader)


def explore(variant: str) -> str | None:
    """Returns the first violation."""
    seen, pending = {State()}, [State()]
    while pending:
        state = pending.pop()
        first, second = (tag.commits for tag in state.tags)
        if len(first) == len(second) == len(TWO) and first != second:
            return 'the blocks are not isolated'
        following = list(steps(state, variant))
        if not following and any(not b.has_failed and set(b.tags) != {COMMITTED}
                                 for b in state.blocks):
            return 'deadlock'
        if state.faults < FAULTS_MAX:
            following += faults(state, variant)
        pending += [one for one in set(following) if one not in seen]
        seen.update(following)
    return None


def main() -> int:
    failures = 0
    for variant in ('', *MISTAKES):
        violation = explore(variant)
        failures += bool(violation) != bool(variant)
        print(f'{MISTAKES.get(variant, "the rules")}: {violation or "no violation"}')
    return failures


if __name__ == '__main__':
    sys.exit(main())
