# SPDX-License-Identifier: Apache-2.0
"""Counts errors and anomalies for each kind of call, and finds those of only the newer release."""
import itertools
from collections import Counter, defaultdict

from checkers import PERMITTED

ANY = "*"
KEYS_MIN, ROUNDS_MIN = 8, 2  # A regression must be repeatable.
FACTOR = 20  # A fault's first moments can cause a few errors of nearly every kind in any release.


def groups(history, key, call):
    """A call counts for its own kind, level and situation, and for any."""
    return itertools.product([call.client], [ANY, f"{call.style} {call.command}"],
                             [ANY, key.level], [ANY, history.situation(call)])


def may_lack_owners(history, finding):
    """Whether it is a Redis error in faults that can leave too few owners for the key's level."""
    call = finding.calls[0]
    faults = history.during(call)
    down = {node for fault in faults if fault.kind != "move" for node in fault.nodes}
    return (finding.rule.startswith(("refused", "unknown:")) and "CLUSTERDOWN" in call.error
            and (any(fault.kind == "partition" for fault in faults)
                 or len(down) > (finding.key.level != "all")))


class Tally:
    """Counts keys, because the failures of one key are not independent."""

    def __init__(self, beside_sloppy_redis=False):
        self.used, self.found = Counter(), defaultdict(dict)
        self.beside_sloppy_redis = beside_sloppy_redis

    def add(self, history, findings):
        for key in history.keys:
            self.used.update({group for call in key.calls if call.command != "final"
                              for group in groups(history, key, call)})
        for one in findings:
            if self.beside_sloppy_redis and may_lack_owners(history, one):
                continue
            for group in groups(history, one.key, one.calls[0]):
                self.found[one.rule, group][history.seed, one.key.name] = history, one

    def count(self, rule, group):
        return len(self.found.get((rule, group), ()))

    def wrong_results(self, group):
        return sum(one.rank != PERMITTED and not one.calls[0].error
                   for (_, other), found in self.found.items() if other == group
                   for _, one in found.values())


def row(rule, group, tallies):
    counts = " against ".join(f"{one.count(rule, group)} of {one.used[group]}" for one in tallies)
    return "{}: client {}, call {}, level {}, situation {}: {} keys".format(rule, *group, counts)


def table(tallies):
    return [row(rule, group, tallies) for rule, group in sorted({
        kind for tally in tallies for kind in tally.found}) if ANY not in group[:3]]


def regressions(new, old):
    """Yields a description and an example of each, without those that another one includes."""
    def expected(kind):
        """How many keys the older release would have with the newer one's rate."""
        return new.count(*kind) * min(1, old.used[kind[1]] / max(1, new.used[kind[1]]))

    reported = defaultdict(set)
    for rule, group in sorted(new.found, key=lambda kind: (-expected(kind), kind[1].count(ANY))):
        found = new.found[rule, group]
        if (expected((rule, group)) < max(KEYS_MIN, FACTOR * old.count(rule, group))
                or len({seed for seed, _ in found}) < ROUNDS_MIN
                or len(found.keys() - reported[rule]) < KEYS_MIN):
            continue
        reported[rule] |= found.keys()
        corrected = old.wrong_results(group) - new.wrong_results(group)
        if not rule.startswith("refused") or corrected < expected((rule, group)) / 2:
            yield row(rule, group, [new, old]), *next(iter(found.values()))
