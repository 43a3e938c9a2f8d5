#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Deferred dots in one shard with three owners, a pending replica and fallback nodes.

Once a shard clock is scattered, dots enter it only in their order of issue. Any other dot that
arrives with a key's state stays in the key's extra context, and widens the deferred range.

Random schedules with faults check safety and convergence. Catch-ups under load check that repair
ends, and that the runs of the receiver's clock stay under a constant. Not modelled: watermarks,
doublings, the change feed, corruption, oversized keys, and transfers that continue with gaps.

Usage: deferred.py [SEEDS]
"""
import random
import sys
from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, field
from functools import partial, reduce
from operator import or_

Dots = int  # a set of dots: bit SPAN * actor + counter, with counters from 1
SPAN = 512
N, W = 3, 2
WINDOW = 3  # dots that a sync asks for, or that one step adopts
HOT = 2     # unrequested dots of a key that a page may carry
NO_KEY = 0  # the hash under which dots of unknown keys are adopted

# Each planted error has a seed that is known to find it.
MISTAKES = {
    "no deferral": 0,
    "no sync window": 2,
    "no sync during a transfer": 0,
    "defer a write's own dot": 14,
    "defer an acknowledged write-back": 2163,
    "do not log the deferred range": 12,
    "omit a hot key from a transfer": 275,
    "adopt extra contexts before versions": 13,
    "adopt extra contexts before another owner's versions": 1107,
    "adopt a range before another owner's versions": 603,
    "fold despite a deferred range": 147,
}


class Violation(Exception):
    pass


def require(condition: object, message: str) -> None:
    if not condition:
        raise Violation(message)


def union(sets: Iterable[Dots]) -> Dots:
    return reduce(or_, sets, 0)


def each(dots: Dots) -> Iterator[Dots]:
    while dots:
        yield dots & -dots
        dots &= dots - 1


def first(dots: Dots, count: int) -> Dots:
    return union(dot for dot, _ in zip(each(dots), range(count)))


def runs(dots: Dots) -> int:
    return (dots & ~(dots << 1)).bit_count()


def of_actor(actor: int) -> Dots:
    return ((1 << SPAN) - 1) << SPAN * actor


def hull(dots: Dots) -> Dots:
    """For each actor, one run from its lowest to its highest dot."""
    parts = (dots & of_actor(actor) for actor in range(dots.bit_length() // SPAN + 1))
    return union((1 << part.bit_length()) - (part & -part) for part in parts if part)


@dataclass(frozen=True)
class State:
    """A key's versions and its whole context. A version is just its dot."""
    versions: Dots = 0
    context: Dots = 0

    def merge(self, other: "State") -> "State":
        kept = self.versions & (other.versions | ~other.context) | other.versions & ~self.context
        return State(kept, self.context | other.context)


class Replica:
    """The methods that change a replica are its log records. None reads a threshold."""

    def __init__(self, keys: int) -> None:
        self.clock = self.deferred = self.inherited = 0
        self.floor = 0  # dots of the clock that the dot log lacks
        self.versions, self.rests, self.dot_log = [0] * keys, [0] * keys, [0] * keys
        self.fills: list[tuple[Dots, int]] = []  # fill clocks, and how many keys each has passed
        self.is_filling = self.is_complete = False

    def passed(self, key: int) -> Dots:
        return union(start for start, cursor in self.fills if key < cursor)

    def state(self, key: int) -> State:
        return State(self.versions[key], self.clock | self.rests[key] | self.passed(key))

    def has_record(self, key: int) -> bool:
        return bool(self.versions[key] or self.rests[key] & ~self.clock)

    def fill_clocks(self) -> Dots:
        return union(start for start, _ in self.fills)

    def ahead(self) -> Dots:
        return (self.fill_clocks() | self.deferred | self.inherited) & ~self.clock

    def defer(self, dots: Dots) -> None:
        self.deferred = hull(dots | (self.deferred if self.deferred & ~self.clock else 0))

    def inherit(self, dots: Dots) -> None:
        self.inherited |= dots

    def enter(self, key: int, dots: Dots) -> None:
        self.dot_log[key] |= dots & ~self.clock
        self.clock |= dots

    def apply(self, key: int, delta: State, dots: Dots) -> None:
        self.versions[key] = self.state(key).merge(delta).versions
        self.enter(key, dots | delta.versions & ~self.deferred if dots else delta.versions)
        self.rests[key] |= delta.context

    def begin_fill(self, start: Dots) -> None:
        self.fills = [fill for fill in self.fills if fill[1] and fill[0] & ~self.clock]
        self.fills.append((start, 0))
        self.is_filling = True

    def fill_key(self, item: State, dots: Dots, is_named: bool) -> None:
        """Unlike a delta, an item without dots does not stand for its versions."""
        start, key = self.fills[-1]
        old, passed = self.state(key), self.passed(key)
        self.fills[-1] = (start, key + 1)
        if is_named or self.has_record(key):
            self.versions[key] = old.merge(item).versions
            dots |= (item.versions | self.versions[key]) & ~self.deferred
            dots &= ~start & ~self.clock
            self.enter(key, dots)
            self.rests[key] |= item.context | passed if dots else item.context & ~self.passed(key)
        if key + 1 == len(self.versions):
            self.gain(start)
            self.is_filling, self.is_complete = False, True

    def gain(self, dots: Dots) -> None:
        self.floor |= dots & ~self.clock
        self.clock |= dots

    def prune(self, dots: Dots) -> None:
        self.floor |= dots & self.clock
        self.dot_log = [logged & ~dots for logged in self.dot_log]

    def restore(self, key: int, versions: Dots) -> None:
        self.versions[key] |= versions


@dataclass
class Write:
    key: int
    delta: State
    dot: Dots       # 0 for a write-back
    replaces: Dots  # versions that the client read, and did not carry on
    disks: set[int] = field(default_factory=set)  # the first W that stored it


@dataclass(eq=False)
class Node:
    disk: int
    actor: int
    replica: Replica
    log: list[Callable[[Replica], None]] = field(default_factory=list)
    durable: int = 0  # records of the log
    offered: Dots = 0
    syncs: int = 0    # since the last page of a transfer
    unacknowledged: list[Write] = field(default_factory=list)

    def record(self, change: Callable[[Replica], None]) -> None:
        self.log.append(change)
        change(self.replica)

    def flush(self) -> None:
        self.durable, self.offered = len(self.log), self.replica.clock
        for write in self.unacknowledged:
            if len(write.disks) < W:
                write.disks.add(self.disk)
        self.unacknowledged = []


class Cluster:
    def __init__(self, seed: int, mistake: str, keys: int, counts: Counter[str]) -> None:
        self.random, self.mistake, self.counts = random.Random(seed), mistake, counts
        self.keys = range(keys)
        self.nodes = [Node(i, i, Replica(keys)) for i in range(N + 2)]
        self.actors = len(self.nodes)
        self.owners = self.nodes[:N]
        self.pending: list[Node] = []
        self.network: list[Callable[[], None]] = []
        self.writes: list[Write] = []
        self.tokens = [State()] * keys
        self.issued = self.orphans = 0
        self.destroyed: set[int] = set()
        self.has_feeds = self.random.random() < .5
        self.scattered = self.random.choice([1, 2, 4])  # runs from which a clock defers dots
        for node in self.owners:
            node.record(lambda replica: setattr(replica, "is_complete", True))
            node.flush()

    def fallbacks(self) -> list[Node]:
        return [node for node in self.nodes if node not in self.owners + self.pending]

    def serving(self) -> list[Node]:
        return [node for node in self.owners if node.replica.is_complete]

    def read(self, key: int, nodes: list[Node]) -> State:
        return reduce(State.merge, (node.replica.state(key) for node in nodes))

    def defer(self, node: Node, dots: Dots, clock: Dots) -> bool:
        """Defers the dots if `clock` is scattered. The record precedes that of their delta."""
        dots &= ~node.replica.clock
        if not dots or runs(clock) < self.scattered or self.mistake == "no deferral":
            return False
        node.record(lambda replica: replica.defer(dots))
        if self.mistake == "do not log the deferred range":
            node.log.pop()
        self.counts["deferrals"] += 1
        return True

    # ---- writes

    def write(self, node: Node, key: int, kind: str, targets: list[Node]) -> None:
        seen = {"blind": State(), "put": self.tokens[key]}.get(kind, node.replica.state(key))
        last = max((self.issued & of_actor(node.actor)).bit_length(), SPAN * node.actor + 1)
        dot = 0 if kind == "write-back" else 1 << last
        carried = {"carry": first(seen.versions, 1), "write-back": seen.versions}.get(kind, 0)
        delta = State(carried | (0 if kind == "delete" else dot), seen.context | dot)
        write = Write(key, delta, dot, seen.versions & ~carried)
        self.issued |= dot
        self.writes.append(write)
        self.store(node, write)
        self.network += [partial(self.store, target, write) for target in targets]

    def store(self, node: Node, write: Write) -> None:
        if node in self.pending:
            return
        key, delta, own, clock = write.key, write.delta, write.dot, node.replica.clock
        mistake = "defer a write's own dot" if own else "defer an acknowledged write-back"
        if self.mistake == mistake and self.defer(node, own | delta.versions, clock):
            own = first(clock, 1)  # not empty, and adds nothing
        elif own:
            self.defer(node, delta.versions & ~own, clock)
        node.record(lambda replica: replica.apply(key, delta, own))
        node.unacknowledged.append(write)

    # ---- repair

    def pull(self, node: Node, source: Node) -> bool:
        """Requests one page. Returns False if the source has nothing to give."""
        source.flush()
        ours, theirs = node.replica, source.replica
        missing = theirs.clock & ~ours.clock
        start = ours.fills[-1][0] if ours.is_filling else 0
        if ours.is_filling and theirs.is_complete and not start & ~theirs.clock \
                and not missing & ~start & theirs.floor:
            if (missing & ~start).bit_count() > WINDOW and node.syncs < 7 \
                    and self.mistake != "no sync during a transfer":
                self.counts["syncs during a transfer"] += 1
                self.send_sync(node, theirs, missing & ~start)
            else:
                self.send_fill(node, theirs)
        elif theirs.is_complete and (not ours.is_complete or missing & theirs.floor):
            clock = theirs.clock
            node.record(lambda replica: replica.begin_fill(clock))
        elif missing and not missing & theirs.floor:
            self.send_sync(node, theirs, missing)
        else:
            return False
        return True

    def send(self, node: Node, theirs: Replica, is_cut: bool, take: Callable[[], None]) -> None:
        ahead = (theirs.ahead() if self.has_feeds else 0) | (theirs.clock if is_cut else 0)
        receiver = node.replica
        self.counts["cut hot keys"] += is_cut

        def deliver() -> None:
            if node.replica is receiver and node not in self.fallbacks():
                if ahead:
                    node.record(lambda replica: replica.inherit(ahead))
                take()
        self.network.append(deliver)

    def send_sync(self, node: Node, theirs: Replica, missing: Dots) -> None:
        """A page has the keys of the first dots. Its items may be lost or reordered."""
        node.syncs += 1
        window = missing if self.mistake == "no sync window" else first(missing, WINDOW)
        head = first(missing, self.random.randint(2, WINDOW))
        for key, dots in enumerate(theirs.dot_log):
            if dots & head:
                is_cut = (dots & ~window & ~node.replica.clock).bit_count() > HOT
                self.send(node, theirs, is_cut, partial(
                    self.take_sync, node, key, theirs.state(key), dots & window,
                    0 if is_cut else dots & ~window))

    def take_sync(self, node: Node, key: int, item: State, asked: Dots, others: Dots) -> None:
        others = (others | item.versions) & ~asked
        if self.defer(node, others, node.replica.clock | asked | others):
            others = 0
        node.record(lambda replica: replica.apply(key, item, asked | others))

    def send_fill(self, node: Node, theirs: Replica) -> None:
        node.syncs = 0
        start, key = position = node.replica.fills[-1]
        item, dots = theirs.state(key), theirs.dot_log[key] & ~start
        is_cut = (dots & ~node.replica.clock).bit_count() > HOT
        is_named = theirs.has_record(key) or bool(dots)
        if is_cut and self.mistake == "omit a hot key from a transfer":
            item, is_named = State(0, item.context), False

        def take() -> None:
            ours, entering = node.replica, 0 if is_cut else dots
            if ours.is_filling and ours.fills[-1] == position:
                held = item.versions | ours.state(key).merge(item).versions
                if self.defer(node, (entering | held) & ~start, ours.clock):
                    entering = 0
                node.record(lambda replica: replica.fill_key(item, entering, is_named))
        self.send(node, theirs, is_cut, take)

    def deliver_all(self) -> None:
        while self.network:
            self.network.pop(0)()

    def hand_off(self, node: Node) -> None:
        """Erases a fallback node's replica if all owners have its clock. Deferred dots are lost."""
        if node.log and not any(node.replica.clock & ~owner.offered for owner in self.owners):
            self.counts["erasures of replicas that were ahead"] += bool(node.replica.ahead())
            node.flush()
            node.replica, node.log = Replica(len(self.keys)), []
            node.flush()

    def settle(self) -> None:
        """A healthy period: any plan is aborted, and the owners reach equal clocks."""
        self.network, self.pending = [], []
        for _ in range(500):
            for node in self.owners:
                for source in self.nodes:
                    while source is not node and self.pull(node, source):
                        self.deliver_all()
                node.flush()
            if not any(a.replica.clock & ~b.offered for a in self.nodes for b in self.owners):
                break
        require(len({node.offered for node in self.owners}) == 1, "the clocks stay different")
        for node in self.fallbacks():
            self.hand_off(node)

    # ---- orphaned dots

    def adopt(self, node: Node) -> None:
        ours, others = node.replica, [other.replica for other in self.owners if other is not node]
        dead = ~ours.clock & ~union(of_actor(member.actor) for member in self.nodes)
        window = first(ours.ahead() & dead, WINDOW)
        if window and self.mistake != "adopt extra contexts before versions":
            for key, versions in enumerate(ours.versions):
                if versions := versions & window:
                    self.counts["adopted deferred versions"] += bool(versions & ours.deferred)
                    node.record(partial(Replica.apply, key=key, delta=State(versions, versions),
                                        dots=0))
            # A range can include the dot of a version that only another owner stores. Each owner
            # reports its first orphaned version, and the others adopt only the dots before it.
            limit = first(union(union(other.versions) for other in others) & dead, 1)
            if limit and self.mistake != "adopt a range before another owner's versions":
                window &= limit - 1
            self.adopt_dots(node, NO_KEY, window)
        elif not any(other.ahead() & dead for other in others) \
                or self.mistake.startswith("adopt extra contexts"):
            for key in self.keys:
                self.adopt_dots(node, key, ours.rests[key] & dead)

    def adopt_dots(self, node: Node, key: int, dots: Dots) -> None:
        if self.mistake != "adopt extra contexts before versions":
            dots &= ~node.replica.versions[key]
        if dots := dots & ~node.replica.clock:
            node.record(lambda replica: replica.apply(key, State(0, dots), dots))

    def fold(self) -> None:
        ignores = self.mistake == "fold despite a deferred range"
        if any(node.replica.ahead() & ~(node.replica.deferred if ignores else 0)
               for node in self.owners):
            self.counts["postponed folds"] += 1
            return
        self.counts["folds"] += 1
        for node in self.owners:
            node.record(partial(Replica.gain, dots=self.issued))
            node.flush()
            self.renew(node)

    def maintain(self, step: Callable[[], None]) -> None:
        """Neither an owner's versions nor the result of a read of all owners may change."""
        def versions() -> list[list[Dots]]:
            merged = [self.read(key, self.owners).versions for key in self.keys]
            return [merged] + [list(node.replica.versions) for node in self.owners]
        self.settle()
        before, clock = versions(), self.owners[0].offered
        step()
        self.orphans |= union(node.replica.clock for node in self.owners) & ~clock
        require(versions() == before, "an adoption or a fold changed a key's versions")

    def compare(self) -> None:
        """Presence wins. Only an orphaned write may have been applied by just some owners."""
        for key in self.keys:
            stored = union(node.replica.versions[key] for node in self.owners)
            undone = union(write.replaces for write in self.writes if write.dot & self.orphans)
            for node in self.owners:
                if absent := stored & ~node.replica.versions[key]:
                    require(not absent & ~undone, "equal clocks have different versions")
                    self.counts["orphaned writes undone"] += 1
                    node.record(partial(Replica.restore, key=key, versions=absent))

    # ---- faults and schedules

    def renew(self, node: Node) -> None:
        node.actor, self.actors = self.actors, self.actors + 1

    def crash(self, node: Node, kept: int) -> None:
        node.replica, node.log, node.unacknowledged = Replica(len(self.keys)), node.log[:kept], []
        for number, change in enumerate(node.log, 1):
            change(node.replica)
            require(number != node.durable or node.replica.clock == node.offered,
                    "a replay did not reach the offered clock")
        node.flush()
        self.renew(node)

    def destroy(self, node: Node) -> None:
        self.destroyed.add(node.disk)
        node.disk = self.actors
        self.crash(node, 0)

    def change_plan(self) -> None:
        if not self.pending:
            self.pending = [self.random.choice(self.fallbacks())]
        elif self.pending[0].replica.is_complete:
            self.pending[0].flush()
            self.owners[self.random.randrange(N)] = self.pending.pop()
        elif self.random.random() < .5:
            self.counts["aborted plans"] += 1
            self.pending = []

    def step(self, loss: float, pulls: float) -> None:
        choice, event = self.random.choice, self.random.random()
        node, key = choice(self.nodes), choice(self.keys[1:])
        if event < .27:
            kind = choice(["put", "blind", "replace", "delete", "carry", "carry", "write-back"])
            node = choice(self.serving()[:choice([1, 1, 1, N])])
            targets = [choice(self.fallbacks()) if self.random.random() < .2 else owner
                       for owner in self.owners if owner is not node]
            self.write(node, key, kind, [one for one in targets if self.random.random() > loss])
        elif event < .80 - pulls:
            if self.network:
                self.network.pop(self.random.randrange(len(self.network)))()
        elif event < .80:
            self.pull(choice(self.owners + self.pending * 2), choice([node, *self.serving()]))
        elif event < .87:
            node.flush()
        elif event < .90:
            self.tokens[key] = self.read(key, [choice(self.serving()) for _ in range(2)])
        elif event < .92:
            self.hand_off(choice(self.fallbacks()))
        elif event < .935:
            if node.replica.is_complete:  # its dot log overflows
                node.replica.prune(first(union(node.replica.dot_log), 4))
        elif event < .98:
            self.change_plan()
        else:
            self.crash(node, self.random.randint(node.durable, len(node.log)))
        for replica in (node.replica for node in self.nodes):
            require(not union(replica.versions)
                    & ~(replica.clock | replica.fill_clocks() | replica.deferred),
                    "a stored version is outside the clock, fill clocks and deferred range")

    def play(self) -> None:
        """The first complete owner coordinates most writes, so its loss orphans the most dots."""
        choice = self.random.choice
        for _ in range(self.random.randint(1, 3)):
            loss, pulls = choice([.1, .6, 1, 1]), choice([.05, .1, .2])
            for _ in range(self.random.randint(15, 90)):
                self.step(loss, pulls)
            if len(self.destroyed) < N - 1 and len(self.serving()) > 1 and choice(range(3)) > 0:
                self.destroy(choice(self.serving()[:choice([1, 1, N])]))
            for _ in range(choice([0, 0, 1, 3])):
                adopt: Callable[[], None] = partial(self.adopt, choice(self.owners))
                self.maintain(adopt if choice([0, 1]) else self.fold)
        self.finish()

    def finish(self) -> None:
        self.settle()
        for _ in range(200):
            if not any((node.replica.ahead() | union(node.replica.rests)) & ~node.replica.clock
                       for node in self.owners):
                break
            for node in self.random.sample(self.owners, N):
                self.maintain(partial(self.adopt, node))
            self.settle()
        else:
            raise Violation("extra context or a deferred range remains")
        self.compare()
        replaced = union(write.replaces for write in self.writes)
        for write in self.writes:
            if len(write.disks) == W and write.disks - self.destroyed:
                stored, delta = self.owners[0].replica.versions[write.key], write.delta
                require(not delta.versions & ~stored & ~replaced, "an acknowledged write is lost")
                require(not (write.dot and stored & delta.context & ~delta.versions),
                        "a deleted version has returned")

    def catch_up(self, event: str) -> None:
        """A pending, empty or returning replica catches up while clients write."""
        source, node = self.owners[0], self.nodes[N if event == "move" else N - 1]

        def load(kinds: list[str], targets: list[Node]) -> None:
            key = self.random.choice(self.keys[1:self.random.choice([3, None, None, None])])
            self.write(source, key, self.random.choice(kinds), targets)
            self.deliver_all()
            if event != "return":  # the dot log holds 20 dots
                source.replica.prune(self.issued >> 20)
        for _ in range(2 * len(self.keys)):
            load(["replace"], self.owners[1:2])
        self.pending = [node] if event == "move" else []
        if event == "replace":
            self.destroy(node)
        for _ in range(3 * len(self.keys)):
            load(["replace", "carry", "carry", "delete"], self.owners[1:])
            for _ in range(2):
                self.pull(node, source)
                self.deliver_all()
                require(runs(node.replica.clock) <= self.scattered + WINDOW + HOT,
                        "repair scattered the clock")
            if node.replica.is_complete and node.replica.clock == source.replica.clock:
                return self.finish()
        raise Violation("repair did not end under load")


def failure(seed: int, mistake: str, counts: Counter[str]) -> str:
    try:
        if event := {0: "move", 1: "replace", 2: "return"}.get(seed % 100):
            Cluster(seed, mistake, 100, Counter()).catch_up(event)
        else:
            Cluster(seed, mistake, 5, counts).play()
    except Violation as violation:
        return f"seed {seed}: {violation}"
    return ""


def first_failure(mistake: str, seeds: Iterable[int], counts: Counter[str]) -> str:
    return next(filter(None, (failure(seed, mistake, counts) for seed in seeds)), "")


def main() -> int:
    seeds = int(sys.argv[1]) if len(sys.argv) > 1 else 500
    counts: Counter[str] = Counter()
    found = first_failure("", range(seeds), counts)
    print(f"the rules fail with {found}" if found else f"the rules hold with {seeds} seeds")
    print(", ".join(f"{count} {name}" for name, count in sorted(counts.items())))
    is_good = not found and all(counts[name] for name in (
        "deferrals", "adopted deferred versions", "folds", "cut hot keys", "aborted plans"))
    for mistake, known in MISTAKES.items():
        found = first_failure(mistake, [known, *range(6000)], Counter())
        print(f"{mistake}: {found or 'not found'}")
        is_good &= bool(found)
    return 0 if is_good else 1


if __name__ == "__main__":
    sys.exit(main())
