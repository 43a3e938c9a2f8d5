#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Deferred dots in one shard with three owners, a pending replica and fallback nodes.

Once a shard clock is scattered, dots enter it only in their order of issue. Any other dot that
arrives with a key's state stays in the key's extra context, and the log record has a flag for that.
A write's own dot represents the versions that it carries. A replica that defers a page's dots
inherits the source's clock instead. If inherited dots are orphaned, it publishes its keys under new
dots before any owner adopts them. Four rules cover removals and plans:

1. No owner adopts a dot while a removed member is listed.
2. An offer is flagged until its replica has published, whichever actors its node believes to run.
3. A replica has everything that another has only if it covers an offer without that flag.
4. Only a complete owner's clock proves delivery, so a fallback node first publishes what it copied.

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
    "defer a write's own dot": 1,
    "defer an acknowledged write-back": 7,
    "do not log the flag": 7,
    "do not inherit the source's clock": 10,
    "omit a hot key from a transfer": 37,
    "no publishing": 234,
    "do not publish deletes": 2756,
    "adopt extra contexts before publishing": 705,
    "adopt extra contexts before another owner has published": 1814,
    "adoption ignores the other owners' flag": 1814,
    "adoption does not carry the record's versions": 22,
    "fold despite inherited dots": 705,
    "adopt while a removed member is listed": 3449,
    "flag only the dots of actors that seem to have ended": 236,
    "a covered clock proves that nothing is missing": 177,
    "erase a replica that is ahead": 234,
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


def gaps(dots: Dots) -> int:
    actors = range(dots.bit_length() // SPAN + 1)
    return runs(dots) - sum(bool(dots & of_actor(actor)) for actor in actors)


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
        self.clock = self.inherited = 0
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

    def claims(self) -> Dots:
        """The fill clocks and inherited dots, each until the shard clock covers it."""
        clocks = [self.inherited, *(start for start, _ in self.fills)]
        return union(clock for clock in clocks if clock & ~self.clock)

    def ahead(self) -> Dots:
        return self.claims() & ~self.clock

    def inherit(self, dots: Dots) -> None:
        self.inherited = dots | (self.inherited if self.inherited & ~self.clock else 0)

    def enter(self, key: int, dots: Dots) -> None:
        self.dot_log[key] |= dots & ~self.clock
        self.clock |= dots

    def apply(self, key: int, delta: State, dots: Dots, defers: bool) -> None:
        self.versions[key] = self.state(key).merge(delta).versions
        self.enter(key, dots if defers else dots | delta.versions)
        self.rests[key] |= delta.context

    def begin_fill(self, start: Dots) -> None:
        self.fills = [fill for fill in self.fills if fill[1] and fill[0] & ~self.clock]
        self.fills.append((start, 0))
        self.is_filling = True

    def fill_key(self, item: State, dots: Dots, is_named: bool, defers: bool) -> None:
        """Unlike a delta, an item without dots does not stand for its versions."""
        start, key = self.fills[-1]
        old, passed = self.state(key), self.passed(key)
        self.fills[-1] = (start, key + 1)
        if is_named or self.has_record(key):
            self.versions[key] = old.merge(item).versions
            dots |= item.versions | self.versions[key]
            dots &= 0 if defers else ~start & ~self.clock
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
    publishing: Dots = 0  # the claims of ended actors that the current scan is for
    published: Dots = 0   # those of the last complete scan
    cursor: int = 0       # of the current scan
    stale: Dots = 0       # of ended actors that it still believes to run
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
        self.removed: list[Node] = []  # unreachable and still listed
        self.network: list[Callable[[], None]] = []
        self.writes: list[Write] = []
        self.tokens = [State()] * keys
        self.issued = self.orphans = 0
        self.untraced = [0] * keys  # dots whose deletes can take effect without any trace
        self.destroyed: set[int] = set()
        self.has_feeds = self.random.random() < .5
        self.gaps_max = self.random.choice([0, 1, 3])
        for node in self.owners:
            node.record(lambda replica: setattr(replica, "is_complete", True))
            node.flush()

    def fallbacks(self) -> list[Node]:
        return [node for node in self.nodes if node not in self.owners + self.pending]

    def serving(self) -> list[Node]:
        return [node for node in self.owners if node.replica.is_complete]

    def read(self, key: int, nodes: list[Node]) -> State:
        return reduce(State.merge, (node.replica.state(key) for node in nodes))

    def would_scatter(self, node: Node, added: int) -> bool:
        return gaps(node.replica.clock) + added > self.gaps_max and self.mistake != "no deferral"

    def log(self, node: Node, change: Callable[..., None], defers: bool) -> None:
        self.counts["deferrals"] += defers
        node.record(partial(change, defers=defers))
        if self.mistake == "do not log the flag":
            node.log[-1] = partial(change, defers=False)

    def apply(self, node: Node, key: int, delta: State, dots: Dots, defers: bool = False) -> None:
        """A delta without dots has nothing else to represent its versions, so theirs enter."""
        if dots and (carried := delta.versions & ~dots & ~node.replica.clock):
            defers |= self.would_scatter(node, carried.bit_count())
        self.log(node, partial(Replica.apply, key=key, delta=delta, dots=dots), defers)

    # ---- writes

    def write(self, node: Node, key: int, kind: str, targets: list[Node]) -> None:
        seen = {"blind": State(), "put": self.tokens[key]}.get(kind, node.replica.state(key))
        last = max((self.issued & of_actor(node.actor)).bit_length(), SPAN * node.actor + 1)
        dot = 0 if kind == "write-back" else 1 << last
        carried = {"carry": first(seen.versions, 1), "write-back": seen.versions,
                   "publish": seen.versions}.get(kind, 0)
        delta = State(carried | (0 if kind in ("delete", "publish") else dot), seen.context | dot)
        write = Write(key, delta, dot, seen.versions & ~carried)
        self.issued |= dot
        self.untraced[key] |= 0 if dot else delta.context
        self.writes.append(write)
        self.store(node, write)
        self.network += [partial(self.store, target, write) for target in targets]

    def store(self, node: Node, write: Write) -> None:
        """A pending replica takes live writes once its transfer has begun, but does not answer."""
        is_pending = node in self.pending
        if is_pending and not (write.dot and (node.replica.is_filling or node.replica.is_complete)):
            return
        mistake = "defer a write's own dot" if write.dot else "defer an acknowledged write-back"
        if self.mistake == mistake and self.would_scatter(node, 1):
            self.apply(node, write.key, write.delta, 0, True)
        else:
            self.apply(node, write.key, write.delta, write.dot)
        self.counts["live writes to a pending replica"] += is_pending
        if not is_pending:
            node.unacknowledged.append(write)

    # ---- repair

    def pull(self, node: Node, source: Node) -> bool:
        """Requests one page. Returns False if the source has nothing to give."""
        source.flush()
        ours, theirs = node.replica, source.replica
        missing = theirs.clock & ~ours.clock
        window = missing if self.mistake == "no sync window" else first(missing, WINDOW)
        start = ours.fills[-1][0] if ours.is_filling else 0
        if ours.is_filling and theirs.is_complete and not start & ~theirs.clock \
                and not missing & ~start & theirs.floor:
            if (missing & ~start).bit_count() > WINDOW and node.syncs < 7 \
                    and self.mistake != "no sync during a transfer":
                self.counts["syncs during a transfer"] += 1
                self.send_sync(node, theirs, missing & ~start)
            else:
                self.send_fill(node, theirs)
        elif theirs.is_complete and (not ours.is_complete or window & theirs.floor):
            clock = theirs.clock
            node.record(lambda replica: replica.begin_fill(clock))
            self.untraced = [dots | clock for dots in self.untraced]
        elif missing and not window & theirs.floor:
            self.send_sync(node, theirs, missing)
        else:
            return False
        return True

    def inherit(self, node: Node, dots: Dots) -> None:
        if dots & ~node.replica.clock & ~node.replica.inherited:
            node.record(lambda replica: replica.inherit(dots))

    def page_defers(self, node: Node, unordered: Dots, clock: Dots) -> bool:
        """`unordered` are the item's dots beyond the window or fill clock."""
        added = runs(unordered & ~node.replica.clock)
        defers = self.would_scatter(node, added)
        if defers and added and self.mistake != "do not inherit the source's clock":
            self.inherit(node, clock)
        return defers

    def send(self, node: Node, theirs: Replica, is_cut: bool, take: Callable[[], None]) -> None:
        ahead = theirs.claims() | (theirs.clock if is_cut else 0)
        receiver = node.replica
        self.counts["cut hot keys"] += is_cut

        def deliver() -> None:
            if node.replica is receiver and node not in self.fallbacks():
                self.inherit(node, ahead)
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
                    self.take_sync, node, key, theirs.state(key),
                    dots & window if is_cut else dots, window, theirs.clock))

    def take_sync(self, node: Node, key: int, item: State, dots: Dots, window: Dots,
                  clock: Dots) -> None:
        defers = self.page_defers(node, (dots | item.versions) & ~window, clock)
        self.apply(node, key, item, dots & window if defers else dots, defers)

    def send_fill(self, node: Node, theirs: Replica) -> None:
        node.syncs = 0
        start, key = position = node.replica.fills[-1]
        item, clock = theirs.state(key), theirs.clock
        dots = theirs.dot_log[key] & ~start & ~node.replica.clock
        is_cut = dots.bit_count() > HOT
        is_named = theirs.has_record(key) or bool(dots)
        if is_cut and self.mistake == "omit a hot key from a transfer":
            item, is_named = State(0, item.context), False

        def take() -> None:
            ours, entering = node.replica, 0 if is_cut else dots
            if ours.is_filling and ours.fills[-1] == position:
                defers = self.page_defers(node, entering, clock) if is_named \
                    else self.would_scatter(node, 1)
                self.log(node, partial(Replica.fill_key, item=item, dots=entering,
                                       is_named=is_named), defers)
        self.send(node, theirs, is_cut, take)

    def deliver_all(self) -> None:
        while self.network:
            self.network.pop(0)()

    def hand_off(self, node: Node) -> None:
        """Erases a fallback node's replica if all owners have its clock and its copied keys."""
        undelivered = union(~owner.offered for owner in self.owners)
        if self.mistake != "erase a replica that is ahead" and self.is_flagged(node, ~undelivered):
            if claims := self.unpublished(node):
                self.counts["pages that a fallback node published"] += 1
                self.publish(node, claims)
        elif node.log and not node.replica.clock & undelivered:
            for key in self.keys:
                require(not node.replica.versions[key] & ~self.read(key, self.serving()).context,
                        "a fallback node erases a version that no complete owner has seen")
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
            is_level = not any(a.replica.clock & ~b.offered
                               for a in self.nodes for b in self.owners)
            for node in self.fallbacks():
                node.stale = 0
                self.hand_off(node)
            self.network = []
            if is_level and not any(node.log for node in self.fallbacks()):
                break
        require(len({node.offered for node in self.owners}) == 1, "the clocks stay different")

    # ---- orphaned dots

    def ended(self) -> Dots:
        return ~union(of_actor(member.actor) for member in self.nodes)

    def unpublished(self, node: Node) -> Dots:
        """The claims that the node is ready to publish."""
        claims = node.replica.claims() & self.ended() & ~node.stale
        is_due = claims & ~node.replica.clock and claims != node.published
        return claims if is_due and self.mistake != "no publishing" else 0

    def is_flagged(self, node: Node, offered: Dots) -> bool:
        """OFFER_ORPHANS. `offered` are dots that other replicas can supply."""
        hidden = node.replica.ahead() & ~offered
        if self.mistake == "flag only the dots of actors that seem to have ended":
            hidden &= self.ended() & ~node.stale
        return bool(hidden & (~self.ended() | node.stale) or hidden and self.unpublished(node))

    def check_has_all(self) -> None:
        """What resets, the expiry horizon and the diffs of programs conclude from an offer."""
        node, other = self.random.sample(self.owners, 2)
        if other.replica.clock & ~node.replica.clock or self.is_flagged(other, 0) \
                and self.mistake != "a covered clock proves that nothing is missing":
            return
        for key in self.keys:
            require(not other.replica.versions[key] & ~node.replica.state(key).context,
                    "a replica lacks a version of one whose offer it covers")

    def publish(self, node: Node, claims: Dots) -> None:
        """Scans one page. A deferred delete leaves no other trace than its extra context."""
        ours, start = node.replica, node.cursor if node.publishing == claims else 0
        dead = claims & ~ours.clock
        deferred = 0 if self.mistake == "do not publish deletes" else dead & ~ours.fill_clocks()
        node.publishing, node.cursor = claims, start + self.random.randint(2, len(self.keys))
        for key in self.keys[start:node.cursor]:
            if ours.versions[key] & dead or ours.rests[key] & deferred:
                self.counts["published keys"] += 1
                self.write(node, key, "publish", [one for one in self.owners if one is not node])
        if node.cursor >= len(self.keys):
            node.publishing, node.published = 0, claims

    def adopt(self, node: Node) -> None:
        """With feeds, no owner adopts from extra contexts while one is ahead by orphaned dots."""
        ours, dead = node.replica, self.ended() & ~node.stale & ~node.replica.clock
        claims = self.unpublished(node)
        is_flagged = any(self.is_flagged(other, 0) for other in self.owners)
        takes_rests = not self.has_feeds \
            or not any(owner.replica.ahead() & dead for owner in self.owners)
        if self.mistake == ("adopt extra contexts before publishing" if claims
                            else "adopt extra contexts before another owner has published"):
            self.adopt_rests(node, dead)
        if claims:
            self.publish(node, claims)
        elif self.removed and self.mistake != "adopt while a removed member is listed":
            self.counts["adoptions that waited for a removed member"] += bool(ours.ahead() & dead)
        elif not is_flagged or self.mistake == "adoption ignores the other owners' flag":
            if takes_rests:
                self.adopt_rests(node, dead)
            self.adopt_dots(node, NO_KEY, first(ours.ahead() & dead, WINDOW))

    def adopt_rests(self, node: Node, dead: Dots) -> None:
        for key in self.keys:
            self.adopt_dots(node, key, node.replica.rests[key] & dead)

    def adopt_dots(self, node: Node, key: int, dots: Dots) -> None:
        dots &= ~node.replica.clock
        self.counts["adopted deferred versions"] += bool(union(node.replica.versions) & dots)
        for own, versions in enumerate(node.replica.versions):
            versions &= dots
            if versions and own != key and self.mistake != "adopt a version under another key":
                self.apply(node, own, State(versions, versions), versions)
        if dots := dots & ~node.replica.clock:
            carried = node.replica.versions[key] & dots
            if self.mistake == "adoption does not carry the record's versions":
                carried = 0
            self.apply(node, key, State(carried, dots), dots)

    def fold(self) -> None:
        ignores = self.mistake == "fold despite inherited dots"
        if self.removed or any(
                node.replica.ahead() & (node.replica.fill_clocks() if ignores else -1)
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
        before, clock, issued = versions(), self.owners[0].offered, self.issued
        step()
        self.orphans |= union(node.replica.clock for node in self.owners) & issued & ~clock
        require(versions() == before, "publishing, an adoption or a fold changed a key's versions")

    def compare(self) -> None:
        """Presence wins. Only the effect of an orphaned write that came with a fill clock or a
        write-back may be undone. That needs no deferral, and no deferred write may add to it."""
        for key in self.keys:
            stored = union(node.replica.versions[key] for node in self.owners)
            undone = union(write.replaces for write in self.writes
                           if write.dot & self.orphans & self.untraced[key])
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
        node.publishing = node.published = node.stale = 0
        node.flush()
        self.renew(node)

    def destroy(self, node: Node) -> None:
        """An owner that is cut off from the new process keeps the report of the old one."""
        self.destroyed.add(node.disk)
        self.random.choice(self.owners).stale |= of_actor(node.actor)
        node.disk = self.actors
        self.crash(node, 0)

    def remove(self, node: Node) -> None:
        """The node keeps its disk, and an empty one takes its place."""
        successor = Node(self.actors, self.actors, Replica(len(self.keys)))
        self.renew(successor)
        self.owners[self.owners.index(node)] = self.nodes[self.nodes.index(node)] = successor
        self.removed.append(node)
        self.network = []

    def end_removals(self) -> None:
        """Each removed member returns as a fallback node, or is removed a second time."""
        for node in self.removed:
            if self.random.random() < .7:
                self.counts["returns of removed members"] += 1
                self.nodes.append(node)
                self.crash(node, node.durable)
            else:
                self.destroyed.add(node.disk)
        self.removed = []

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
                       for owner in self.owners if owner is not node] + self.pending
            self.write(node, key, kind, [one for one in targets if self.random.random() > loss])
        elif event < .80 - pulls:
            if self.network:
                self.network.pop(self.random.randrange(len(self.network)))()
        elif event < .80:
            self.pull(choice(self.owners + self.pending * 2), choice([node, *self.serving()]))
        elif event < .87:
            if node.publishing and node in self.owners and (claims := self.unpublished(node)):
                self.publish(node, claims)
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
        for node in self.nodes:
            self.check_versions(node.replica)
        self.check_has_all()

    def check_versions(self, replica: Replica) -> None:
        known = replica.clock | replica.ahead()
        if outside := union(replica.versions) & ~known:
            carried = union(write.delta.versions for write in self.writes if write.dot & known)
            require(not outside & ~carried,
                    "neither the clock, a claim nor a known write represents a stored version")

    def play(self) -> None:
        """The first complete owner coordinates most writes, so its loss orphans the most dots."""
        choice = self.random.choice
        for _ in range(self.random.randint(1, 3)):
            loss, pulls = choice([.1, .6, 1, 1]), choice([.05, .1, .2])
            for _ in range(self.random.randint(15, 90)):
                self.step(loss, pulls)
            if len(self.destroyed) + len(self.removed) < N - 1 and len(self.serving()) > 1 \
                    and choice(range(3)) > 0:
                choice([self.destroy, self.remove])(choice(self.serving()[:choice([1, 1, N])]))
            for _ in range(choice([0, 0, 1, 3])):
                adopt: Callable[[], None] = partial(self.adopt, choice(self.owners))
                self.maintain(adopt if choice([0, 1]) else self.fold)
        self.finish()

    def finish(self) -> None:
        self.end_removals()
        self.settle()
        for _ in range(200):
            if not any((node.replica.ahead() | union(node.replica.rests)) & ~node.replica.clock
                       for node in self.owners):
                break
            for node in self.random.sample(self.owners, N):
                self.maintain(partial(self.adopt, node))
                node.stale = 0
            self.settle()
        else:
            raise Violation("extra context or a claim remains")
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
            live = self.pending if self.random.random() < .5 else []  # no conditional write is sent
            load(["replace", "carry", "carry", "delete"], self.owners[1:] + live)
            for _ in range(2):
                self.pull(node, source)
                self.deliver_all()
                require(runs(node.replica.clock) <= self.gaps_max + 1 + WINDOW + HOT,
                        "repair scattered the clock")
            if node.replica.is_complete and node.replica.clock == source.replica.clock:
                return self.finish()
        raise Violation("repair did not end under load")

    # ---- schedules that the random ones do not reach

    def pull_while(self, node: Node, source: Node, condition: Callable[[], object]) -> None:
        while condition() and self.pull(node, source):
            self.deliver_all()

    def adopt_before_transfer(self) -> None:
        """Dots that were adopted under another key reach a new replica before their versions."""
        lost, adopter, source, node, _ = self.nodes
        for key in reversed(self.keys[1:]):
            self.write(lost, key, "blind", [])
            self.write(lost, key, "carry", [adopter, source])
        self.deliver_all()
        self.destroy(lost)
        self.maintain(partial(self.adopt, adopter))
        self.pending = [node]
        self.pull(node, source)
        self.pull_while(source, adopter, lambda: True)
        self.pull_while(node, source, lambda: True)
        self.change_plan()

    def sync_unlogged_version(self) -> None:
        """A sync defers a version whose dot has left the source's dot log, and inherits nothing."""
        writer, node, source = self.owners
        for key in self.keys[1:]:
            self.write(writer, key, "blind", [source])
        self.write(source, 3, "blind", [])
        self.deliver_all()
        source.replica.prune(of_actor(source.actor))
        self.pull_while(node, source, lambda: not node.replica.versions[3])
        self.destroy(source)


# Random schedules do not reach these.
SCHEDULES = [Cluster.adopt_before_transfer, Cluster.sync_unlogged_version]


def scripted_failure(schedule: Callable[[Cluster], None], mistake: str) -> str:
    cluster = Cluster(0, mistake, 9, Counter())
    cluster.gaps_max = 0
    try:
        schedule(cluster)
        cluster.finish()
    except Violation as violation:
        return str(violation)
    return ""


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
        "deferrals", "published keys", "adopted deferred versions", "folds", "cut hot keys",
        "aborted plans", "live writes to a pending replica", "returns of removed members",
        "adoptions that waited for a removed member", "pages that a fallback node published"))
    for mistake, known in MISTAKES.items():
        found = first_failure(mistake, [known, *range(6000)], Counter())
        print(f"{mistake}: {found or 'not found'}")
        is_good &= bool(found)
    for schedule in SCHEDULES:
        found = scripted_failure(schedule, "")
        print(f"{schedule.__name__}: {found or 'holds'}")
        is_good &= not found
    found = scripted_failure(Cluster.adopt_before_transfer, "adopt a version under another key")
    print(f"adopt a version under another key: {found or 'not found'}")
    is_good &= bool(found)
    return 0 if is_good else 1


if __name__ == "__main__":
    sys.exit(main())
