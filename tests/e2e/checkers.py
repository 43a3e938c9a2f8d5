# SPDX-License-Identifier: Apache-2.0
"""The rules of docs/guide/guarantees.md and client/failures.md that a history can show.

A checker yields every surprising result of one key, and ranks it by the guarantee's conditions."""
import itertools
import json
import subprocess
from collections import Counter, namedtuple

from history import NOTICE_SECONDS, PLANNED, READS

SAFETY = "violation"
TIMING = "violation, unless the machine was overloaded"  # Overload is a fault that is not recorded.
PERMITTED = "permitted"
SUCCESSES_MIN = 10
STRICT = ("strict", "each")  # Their reads see every acknowledged write.
Finding = namedtuple("Finding", "rule rank key calls")  # The first call is the one to count.


def rank(is_safety, is_timing=False):
    return SAFETY if is_safety else TIMING if is_timing else PERMITTED


def weakest(*ranks):
    return max(ranks, key=[SAFETY, TIMING, PERMITTED].index)


def keeps_majority(history, *calls):
    """Whether every running node reaches all other nodes but one."""
    faults = [fault for fault in history.during(*calls) if fault.kind != "move"]
    return [fault.kind for fault in faults] == ["block"] or (
        all(fault.kind in ("kill", "restart", "pause") for fault in faults)
        and len({n for fault in faults for n in fault.nodes}) < 2)


def is_calm(history, *calls):
    return all(fault.kind in PLANNED for fault in history.during(*calls))


def visibility(history, key, write, later):
    """How firmly the guarantees say that a later call sees an acknowledged write."""
    is_local = write.node and history.region(write) == history.region(later)
    is_plain = {write.style, later.style} <= {"plain", "siblings", "lww", "typed"}
    finds_owners = not (write.node or later.node or history.is_mixed) and all(
        history.situation(call) in ("healthy", "known partition") for call in (write, later))
    return rank(key.level in STRICT or write.client == "boto3"
                or key.level == "local-strict" and is_local and is_plain,
                key.level == "default" and (finds_owners or is_calm(history, write, later)))


def isolation(history, key):
    """How firmly the guarantees say that the key's writes take effect one after another."""
    def of(call):
        if call.client != "redis":
            return rank(call.client == "boto3" or key.workload == "conditional")
        if call.style == "plain":
            return rank(key.level == "strict", is_healthy)
        needs_owners = call.style == "block" or call.command == "pop"  # or it runs under locks
        return rank(key.level == "strict" or key.level == "default" and not needs_owners,
                    is_healthy or key.level == "default" and keeps_majority(history, call))

    calls = key.writes("ok", "fallback", "conflict", "unknown")
    is_healthy = calls and (
        key.level == "default" and is_calm(history, *calls)
        or key.level.startswith("local") and not history.is_mixed and not history.during(*calls)
        and len({history.region(call) for call in calls}) == 1)
    return weakest(SAFETY, *map(of, calls))


def invented_values(history, key):
    """If an error says that nothing was written, nothing was."""
    possible = {"-", *(call.value[-1:] for call in key.writes() + key.writes("unknown"))}
    for read in key.calls:
        for value in set("".join(read.result)) - possible:
            yield "a refused write took effect", SAFETY, [
                *(call for call in key.calls if call.value == value), read]


def duplicates(history, key):
    """No write applies twice. In a bucket with siblings, that would show one value twice."""
    for read in key.answers(*READS):
        if len(set(read.result)) < len(read.result):
            yield "a write applied twice", SAFETY, [
                *(call for call in key.calls if read.result.count(call.value) > 1), read]


def late_write(history, key, early, last):
    """The conditions under "Writes with an unknown outcome" in docs/reference/limits.md."""
    faults, rule = history.during(early, last), "an unknown write replaced a later write"
    own = [fault for fault in faults if last.node in fault.nodes]
    is_ordered = last.node > 0 and not any(fault.hits_clients for fault in own)
    is_ordered &= history.cluster["processes"] == 1 or last.client not in ("redis", "boto3", "go")
    is_ordered &= not history.is_mixed
    if last.command == "remove":
        rule = "an unknown write outlived a later delete"
        # "Partial results" in redis-limits.md: a partition, or a crash of several nodes at once,
        # can leave the commit with a minority that the delete does not read.
        # A history lacks the votes, so the scenarios recovered-after-* check the majority case.
        is_cut_off = any(
            (fault.kind == "partition" or fault.kind == "kill" and len(fault.nodes) > 1)
            and early.start < fault.start < early.end for fault in faults)
        is_ordered &= early.style not in ("block", "script") or (
            key.level in ("default", "strict") and not is_cut_off)
        is_ordered &= not any(fault.kind == "kill" for fault in own)
    # The node does not know these clients' timeouts, so it can still be running the write.
    is_running = early.client in ("redis", "boto3") and early.end - early.start >= early.timeout
    return rule, rank(is_ordered and not is_running, is_ordered)


def last_write(history, key):
    """A single writer reads its last acknowledged write, or a later one with an unknown outcome."""
    def shows(write):
        return write.value in read.result if write.value else not read.result

    for read in key.answers(*READS):
        writes = [one for one in key.writes("ok", "fallback", "unknown") if one.end <= read.start]
        at = max((i for i, call in enumerate(writes) if call.is_ok), default=None)
        if at is None or any(map(shows, writes[at:])):
            continue
        last, shown = writes[at], [call for call in writes[:at] if shows(call)]
        unknown = [call for call in shown if not call.is_ok]
        deletes = [call for call in writes[at:] if call.command == "remove"]
        is_final, calls = read.command == "final", [last, *shown, read]
        sees_last = SAFETY if is_final else visibility(history, key, last, read)
        if unknown:
            rule, firmness = late_write(history, key, unknown[-1], last)
            if deletes and not (is_final and last in deletes and unknown == shown):
                firmness = PERMITTED
            yield rule, weakest(firmness, sees_last), [*unknown, last, read]
        elif deletes and shown:
            yield "a deleted value is visible", weakest(
                visibility(history, key, shown[-1], last), sees_last), calls
        elif is_final:
            yield "an acknowledged write is lost", SAFETY, calls
        else:
            yield "a stale read", sees_last, [read, last, *shown]


def deleted_siblings(history, key):
    """A deleted value does not return beside a later one."""
    for write, delete in itertools.combinations(key.writes(), 2):
        for read in key.answers(*READS) if delete.command == "remove" else []:
            if delete.end <= read.start and write.value in read.result and read.result[1:]:
                yield "a deleted value is visible", weakest(
                    visibility(history, key, write, delete),
                    visibility(history, key, delete, read)), [delete, write, read]


def items(history, key):
    """An update sees the items before it. Siblings and sets keep them even if it does not."""
    for write, later in itertools.product(key.writes(), key.answers("append", "final")):
        if write.end > later.start or write.value in "".join(later.result):
            continue
        merges = write.style not in ("lww", "typed")
        is_certain = merges or not key.writes("unknown")
        if later.command == "final":
            yield "an item is lost", rank(merges or is_certain and (
                key.level in STRICT or write is key.writes()[-1])), [*key.writes(), later]
        elif later.client != "redis" and is_certain and (merges or not any(
                write.end <= other.start < later.start for other in key.writes())):
            yield "a stale read", visibility(history, key, write, later), [later, write]


def total(history, key):
    """Each acknowledged increment counts once, unless a put replaces it."""
    done, unknown = key.writes(), key.writes("unknown")
    is_exact = all(call.style in ("plain", "typed") for call in done + unknown)
    firmness = SAFETY if is_exact else isolation(history, key)
    for read in key.answers("final"):
        number = int("".join(read.result) or 0)
        if number < len(done):
            yield "an increment is lost", firmness, key.calls
        elif number > len(done + unknown):
            yield "an increment counted twice, or after a refusal", rank(
                firmness == SAFETY, True), key.calls


def numbers(history, key):
    """Totals rise, and linearizable increments never return the same one."""
    for first, second in itertools.combinations(key.answers("count"), 2):
        if first.end > second.start and first.result == second.result:
            where = " at one node" * (first.node == second.node != 0)
            yield "a repeated number" + where, isolation(history, key), [second, first]
        elif first.end <= second.start and int(first.result[0]) >= int(second.result[0]):
            yield "a total did not rise", isolation(history, key), [second, first]


def pairs(history, key):
    """A command, script, block or transaction takes effect in full or not at all."""
    for write, read in itertools.product(key.writes() or key.writes("unknown")[:1],
                                         key.answers(*READS)):
        is_final = read.command == "final"
        is_atomic = key.level == "strict" or key.level == "default" and write.style != "block"
        if any(a != b for a, b in read.result):
            yield "a torn write", rank(write.client == "boto3" or is_final and is_atomic,
                                       is_final and isolation(history, key) == TIMING), key.calls
        if write.is_ok and is_final and "-" in "".join(read.result):
            yield "an acknowledged write is lost", SAFETY, [write, read]
        elif not key.writes("unknown") and ("aa", "--") in itertools.combinations(read.result, 2):
            is_ordered = write.style == "block" and not history.is_mixed
            yield "a pipeline was reordered", weakest(
                rank(False, is_ordered), visibility(history, key, write, read)), [write, read]


def availability(history, key):
    """Maintenance fails no request at other nodes, and one silent node fails no read there."""
    for call in key.calls:
        if not call.error or call.error.startswith("WATCH Watched") or "Transaction" in call.error:
            continue
        if call.timeout > 10 and key.level in ("default", "strict"):
            is_elsewhere = not any(
                call.node in (0, *fault.nodes) for fault in history.during(call)
                if fault.kind != "move" and (call.node or call.command not in READS))
            if is_elsewhere and (is_calm(history, call) or call.command == "read"
                                 and key.workload == "register"
                                 and history.situation(call).startswith("one node down")):
                yield "a call failed although enough nodes were up", TIMING, [call]
        if (key.level == "all" and call.error.startswith("CLUSTERDOWN") and not history.is_mixed
                and history.situation(call) == "one node down"
                and call.start > history.during(call)[0].start + NOTICE_SECONDS):
            yield "a call failed although a fallback node was up", TIMING, [call]
        if not call.node and call.outcome == "refused" and call.end - call.start < call.timeout / 2:
            yield "refused long before the timeout", PERMITTED, [call]
        yield f"{call.outcome}: {call.error.split()[0].rstrip(':')}", PERMITTED, [call]


CHECKERS = {"register": [invented_values, duplicates, last_write, deleted_siblings],
            "cart": [invented_values, items],
            "counter": [total, numbers], "pipeline": [invented_values, pairs],
            "conditional": [invented_values]}


def check_key(history, key):
    return [Finding(rule, firmness, key, calls)
            for checker in CHECKERS[key.workload] + [availability]
            for rule, firmness, calls in checker(history, key)]


def linearizability(history, porcupine):
    def request(call):
        expect = {"claim": "", "replace": call.value[:1]}.get(call.command)
        return {"Call": int(call.start * 1e9), "Return": int(call.end * 1e9), "Expect": expect,
                "Outcome": "read" if call.command in READS else call.outcome,
                "Seen": "".join(call.result) if call.is_ok and expect is None else None,
                "Value": call.value[len(expect or ""):]}

    keys = [key for key in history.keys if key.workload == "conditional"]
    lines = [json.dumps([request(call) for call in key.calls if call.outcome != "refused"])
             for key in keys]
    verdicts = subprocess.check_output(porcupine, input="\n".join(lines), text=True).split()
    for key, verdict in zip(keys, verdicts, strict=True):
        if verdict != "Ok":
            firmness = weakest(isolation(history, key), rank(verdict == "Illegal", True))
            yield Finding("not linearizable" if verdict == "Illegal" else "Porcupine timed out",
                          firmness, key, key.calls)


def too_few_successes(history):
    """The clients and workloads with so few acknowledged writes that a pass would mean nothing."""
    counts = Counter(dict.fromkeys(CHECKERS, 0))
    for key in history.keys:
        for call, name in itertools.product(key.calls, [key.workload, None]):
            counts[name or call.client] += call.is_ok and call.command not in READS
    return [name for name, count in counts.items() if count < SUCCESSES_MIN]


def check(history, porcupine):
    return [*(finding for key in history.keys for finding in check_key(history, key)),
            *(linearizability(history, porcupine) if porcupine else [])]
