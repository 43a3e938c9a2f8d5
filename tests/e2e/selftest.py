# SPDX-License-Identifier: Apache-2.0
"""selftest.py PORCUPINE: each checker accepts a right history, and rejects its corrupted copy."""
import re
import sys
from dataclasses import replace

import checkers
import compare
from history import Call, Fault, History, Key

# Calls are COMMAND VALUE OUTCOME RESULT..., one after another unless they begin with &. "." is no
# value. {A|B} is A in the right history and B in the corrupted one. Each step takes a second.
CASES = """
register strict plain: write a {unknown|refused}, final . ok a: a refused write
register strict siblings: write a ok, final . ok a {|a}: a write applied twice
register one plain: write a ok, write b ok, final . ok {b|a}: an acknowledged write is lost
register one plain: write a unknown, write b ok, final . ok {b|a}: an unknown write replaced
register one plain: remove . unknown, write b ok, final . ok {b|}: an unknown write replaced
register default block: write a unknown, remove . ok, final . ok {|a}: an unknown write outlived
register strict lww: write a ok, remove . {unknown|ok}, final . ok a: a deleted value
register {one|strict} plain: write a ok, write b ok, read . ok a: a stale read
register default lww: write a ok, write b ok, read . ok {b|a}: a stale read
register strict siblings: write a ok, remove . ok, write b ok, final . ok {|a} b: a deleted value
register strict plain: write a unknown, write b ok, read . ok {b|a}: an unknown write replaced
pipeline strict {plain|block}: pairs a ok, &read . ok aa --: a pipeline was reordered
cart default lww: append a ok, append b ok {a|}: a stale read
cart one siblings: append a ok, append b ok, final . ok {a|} b: an item is lost
cart strict lww: append a ok, append b ok a, final . ok {ab|b}: an item is lost
counter one typed: count . ok 1, count . unknown, final . ok {1|0}: an increment is lost
counter one typed: count . ok 1, count . {unknown|refused}, final . ok 2: an increment counted twice
counter strict plain: count . ok 1, &count . ok {2|1}: a repeated number
counter default script: count . ok 2, {&|}count . ok 1: a total did not rise
pipeline strict block: pairs a unknown, final . ok aa {--|a-}: a torn write
pipeline one plain: pairs a ok, final . ok aa {aa|--}: an acknowledged write is lost
conditional default lock: claim a ok, claim b {conflict|ok}: not linearizable
conditional default lock: claim a ok, replace {b|a} conflict: not linearizable
conditional default lww: swap a ok, swap b {unknown|ok a}, latest . ok a: not linearizable
expiry {one|strict} plain: write a ok, read . ok: a value is missing before
expiry one plain: write a ok, renew . ok, wait, wait, final . ok {a|}: a renewed value expired
expiry one plain: write a ok, renew . {unknown|conflict}, wait, wait, final . ok a: a value outlived
expiry one plain: write a ok, wait, wait, {|wait, }read . ok a: a value outlived
busy default plain: increments . ok 5 2, final . ok {5|4}: a busy counter
busy default plain: increments . ok 5 2, final . ok {7|8}: a busy counter
"""
PARTITION = [Fault("partition", [1], -20, 100)]


def history_of(title, calls, faults=PARTITION, seed=1, copies=1):
    def call(at, text):
        command, value, outcome, *result = text.lstrip("&").split()
        return Call(command, value.strip("."), outcome, result, at - (text[0] == "&"), at + 0.5,
                    "c" if is_native else "redis", 0 if is_native else 1, style=style,
                    error="FAILED" * (outcome in ("refused", "unknown")))

    workload, level, style = title.split()
    is_native = style in ("siblings", "lww", "typed")
    made = [call(*one) for one in enumerate(calls.split(", ")) if one[1] != "wait"]
    return History(seed, {"regions": [""] * 5, "processes": 1}, faults,
                   [Key(str(name), workload, level, made) for name in range(copies)])


def broken(history):
    return [one.rule for one in checkers.check(history, sys.argv[1])
            if one.rank != checkers.PERMITTED and history.timeline(one.calls)]


def tally(calls, rounds=2):
    counts = compare.Tally()
    for seed in range(rounds):
        history = history_of("pipeline one block", calls, seed=seed, copies=10)
        counts.add(history, checkers.check(history, None))
    return counts


for case in CASES.strip().splitlines():
    right, wrong = (re.sub(r"{(.*?)\|(.*?)}", side, case).split(": ") for side in (r"\1", r"\2"))
    if sys.argv[1] or "linearizable" not in case:
        assert not broken(history_of(*right[:2])), case
        assert any(rule.startswith(wrong[2]) for rule in broken(history_of(*wrong[:2]))), case

for mild in ("pipeline default block", "pairs a unknown, final . ok a-"), (
        "counter default block", "count . ok 1, &count . ok 1"):
    assert not broken(history_of(*mild)) and broken(history_of(*mild, [Fault("kill", [2], 0, 9)]))

for style, kind, n in ("block", "partition", 0), ("block", "kill", 1), ("plain", "partition", 1):
    outlived = f"register strict {style}", "write a unknown, remove . ok, final . ok a"
    assert len(broken(history_of(*outlived, [Fault(kind, [2], 0.2, 9)]))) == n
for style, start, n in ("block", 0.2, 0), ("block", -0.2, 1), ("plain", 0.2, 1):
    outlived = f"register strict {style}", outlived[1]
    assert len(broken(history_of(*outlived, [Fault("kill", [2, 3], start, 9)]))) == n
for style, start, end, n in (("block", -1, 9, 0), ("script", 0.2, 9, 0), ("plain", -1, 9, 1),
                             ("block", -1, -0.1, 1), ("block", 1.1, 9, 1)):
    outlived = f"register strict {style}", outlived[1]
    rules = broken(history_of(*outlived, [Fault("loss", [2], start, end, 30)]))
    assert rules.count("an unknown write outlived a later delete") == n, (style, start)


def moved(fault, attempts, **changes):
    """The findings if n1's last unknown write replaces one that n2 has acknowledged."""
    history = history_of("register default plain", "write z unknown, " * (attempts - 1)
                         + "write a unknown, write b ok, final . ok a", [fault])
    calls = history.keys[0].calls
    calls[:attempts] = [replace(call, **{"timeout": 0.5} | changes) for call in calls[:attempts]]
    calls[attempts].node = 2
    return broken(history)


pause, stall = Fault("pause", [1], -1, 2, 1), Fault("sync", [1, 2, 3, 4, 5], -1, 9, 5000)
assert moved(pause, 1) == moved(stall, 2) == ["a write started after its client had given up"]
assert not moved(stall, 1) and not moved(replace(stall, size=200), 2)
for change in {"start": 0.1}, {"end": 0.4}, {"nodes": [3]}, {"kind": "partition"}:
    assert not moved(replace(pause, **change), 1), change
for change in {"timeout": 2}, {"client": "c"}, {"node": 0, "is_proxied": True}:
    assert not moved(pause, 1, **change), change

# At one node, the order is a matter of safety, even if a pause has delayed an attempt.
for client, timeouts in ("go", [0.5]), ("redis", [0.5, 2]):
    same = history_of("register default plain", "write a unknown, " * len(timeouts)
                      + "write b ok, final . ok a", [pause])
    for attempt, timeout in zip(same.keys[0].calls, timeouts):
        attempt.client, attempt.timeout = client, timeout
    assert checkers.SAFETY in [one.rank for one in checkers.check(same, None)], client

for rates, n in ([90, 90, 90], 0), ([20, 20, 90], 0), ([20, 20, 20], 1):
    seconds = ", ".join(f"increments . ok {rate} 0" for rate in [100] * 3 + [0] * 6 + rates)
    assert len(broken(history_of("busy default plain", seconds, [Fault("pause", [1], 3, 4)]))) == n

refusal = "register default plain", "write a refused"
assert not broken(history_of(*refusal, [Fault("restart", [1], 0, 9)]))
assert broken(history_of(*refusal, [Fault("restart", [2], 0, 9)]))
assert "redis" in checkers.too_few_successes(history_of(*refusal, copies=99))
assert "redis" not in checkers.too_few_successes(history_of(refusal[0], "write a ok", copies=99))

ordered, reordered = "pairs a ok, &read . ok -- aa", "pairs a ok, &read . ok aa --"
for new, old, count in [(tally(reordered), tally(ordered), 1),
                        (tally(reordered), tally(reordered), 0),
                        (tally(reordered, rounds=1), tally(ordered), 0),
                        (tally("pairs a refused"), tally(ordered), 1),
                        (tally("pairs a refused"), tally("pairs a ok, final . ok --"), 0)]:
    assert len(list(compare.regressions(new, old))) == count

for level, kind, nodes, is_exempt in [("default", "partition", [1], True),
                                      ("default", "kill", [1, 2], True),
                                      ("default", "kill", [2], False),
                                      ("all", "kill", [2], True), ("all", "move", [2], False)]:
    refused = history_of(f"register {level} plain", "write a refused", [Fault(kind, nodes, 0, 9)])
    refused.keys[0].calls[0].error = "CLUSTERDOWN"
    assert compare.may_lack_owners(refused, checkers.check(refused, None)[-1]) == is_exempt
