# SPDX-License-Identifier: Apache-2.0
"""The rules of docs/guide/guarantees.md and client/failures.md that a history can show.

A checker yields every surprising result of one key, and ranks it by the guarantee's conditions."""
import itertools
import json
import statistics
import subprocess
from collections import Counter, namedtuple

from history import PLANNED, RATE_SECONDS, READS, TTL_SECONDS

SAFETY = "violation"
TIMING = "violation, unless the machine was overloaded"  # Overload is a fault that is not recorded.
PERMITTED = "permitted"
SUCCESSES_MIN = 10
RATE_SHARE_MIN = 0.5  # of the throughput before the first fault
CLOSE_SECONDS = 0.1  # until a client's close has reached the node
CLOCK_SECONDS = 0.25  # by which a TTL may be off
CLOSING_CLIENTS = ("redis", "boto3", "go")  # They close the connection when they give up.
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
    finds_owners = all(
        not call.node and not call.is_proxied
        and history.situation(call) in ("healthy", "known partition") for call in (write, later))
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
        or key.level.startswith("local") and not history.during(*calls)
        and not any(call.is_proxied and not call.node for call in calls)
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


def cannot_start(history, key, write):
    """Whether the write was delayed until its client had given up: by a pause of its node, or
    behind an abandoned write that no disk could sync."""
    def has_timed_out(call):
        return call.outcome == "unknown" and call.end - call.start >= call.timeout

    def delays(fault):
        if fault.kind == "pause":
            return fault.size >= processes and fault.start < write.start
        first = next(call for call in key.calls if not call.is_ok)
        return (fault.kind == "sync" and len(fault.nodes) == len(history.cluster["regions"])
                and processes == 1 and history.during(first, write) == [fault]
                and first.command == "write" and first.node == write.node and has_timed_out(first)
                and fault.start < first.start < write.start
                and closed < first.start + fault.size / 1000)

    closed, processes = write.end + CLOSE_SECONDS, history.cluster["processes"]
    own = [fault for fault in history.during(write) if write.node in fault.nodes]
    return (write.client in CLOSING_CLIENTS and has_timed_out(write)
            and not any(fault.hits_clients for fault in own)
            and any(closed < fault.end and delays(fault) for fault in own))


def late_write(history, key, early, last):
    """The conditions under "What a client must do" in docs/internals/abandoned-writes.md."""
    faults, rule = history.during(early, last), "an unknown write replaced a later write"
    own = [fault for fault in faults if last.node in fault.nodes]
    is_ordered = early.node == last.node > 0 and not any(fault.hits_clients for fault in own)
    is_ordered &= history.cluster["processes"] == 1 or last.client not in CLOSING_CLIENTS
    if last.command == "remove":
        rule = "an unknown write outlived a later delete"
        # "Partial results" in redis-limits.md: a partition, packet loss, or a crash of several
        # nodes at once can leave the commit with a minority that the delete does not read.
        # A history lacks the votes, so the scenarios recovered-after-* check the majority case.
        is_cut_off = any(
            (fault.kind == "partition" or fault.kind == "kill" and len(fault.nodes) > 1)
            and early.start < fault.start < early.end for fault in faults)
        is_cut_off |= any(fault.kind == "loss" and fault.start < early.end
                          and early.start < fault.end for fault in faults)
        is_ordered &= early.style not in ("block", "script") or (
            key.level in ("default", "strict") and not is_cut_off)
        is_ordered &= not any(fault.kind == "kill" for fault in own)
    # The node does not know these clients' timeouts, so it can still be running the write.
    is_running = early.client in ("redis", "boto3") and early.end - early.start >= early.timeout
    is_running |= early.is_proxied  # The proxy can end a connection at any time.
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
        started = [call for call in unknown if not cannot_start(history, key, call)
                   or late_write(history, key, call, last)[1] != PERMITTED]
        if unknown and not started:
            # An acknowledged retry has the same value, which a read or delete may not have seen.
            firmness = weakest(TIMING, *(
                weakest(sees_last, visibility(history, key, call, last) if deletes else SAFETY)
                for call in shown if call.is_ok), SAFETY if read.result else sees_last)
            yield "a write started after its client had given up", firmness, [*shown, last, read]
        elif unknown:
            latest = {call.node: call for call in started}.values()
            rules, ranks = zip(*(late_write(history, key, call, last) for call in latest))
            is_one_node = all(call.node == last.node for call in unknown)
            rule, firmness = rules[0], weakest(*ranks, rank(is_one_node, True))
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
            is_ordered = write.style == "block"
            yield "a pipeline was reordered", weakest(
                rank(False, is_ordered), visibility(history, key, write, read)), [write, read]


def lifetime(history, key):
    """A value lives for its TTL and no longer, unless it is renewed."""
    writes = key.answers("write")
    if not writes or any(call.command == "write" for call in key.writes("unknown")):
        return
    write, renewals = writes[0], key.answers("renew")
    earliest = write.start + TTL_SECONDS - CLOCK_SECONDS
    latest = write.end + TTL_SECONDS + CLOCK_SECONDS
    for read in key.answers(*READS):
        is_final = read.command == "final"
        if read.result:
            if read.start > latest and not renewals and not key.writes("unknown"):
                # A node that has just started may not know the cluster's time.
                has_started = any(fault.kind in ("kill", "restart", "early restart")
                                  and fault.start < read.end for fault in history.faults)
                yield "a value outlived its TTL", rank(
                    is_final, not has_started or not history.during(read)), [read, write]
        elif read.end < earliest:
            yield "a value is missing before its deadline", weakest(
                TIMING, visibility(history, key, write, read)), [read, write]
        elif renewals and renewals[0].end < earliest:
            # A nearly full disk keeps only the renewals of a majority.
            is_majority = key.level in ("default", "all", *STRICT)
            firmness = rank(is_majority, True) if is_final else weakest(
                TIMING, *(visibility(history, key, call, read) for call in key.writes()))
            yield "a renewed value expired", firmness, [*renewals, write, read]


def busy_total(history, key):
    """Each acknowledged increment of the busy key counts once."""
    seconds = key.answers("increments")
    done, unknown = (sum(int(call.result[i]) for call in seconds) for i in (0, 1))
    for read in key.answers("final"):
        if not done <= int("".join(read.result) or 0) <= done + unknown:
            yield "a busy counter has a wrong total", SAFETY, key.calls


def recoveries(history, key):
    """Yields the busy key's throughput in each quiet period after a fault, as the ratio of its
    best second to the median before the first fault. Also yields the seconds of both periods."""
    def is_quiet(second):
        return not any(fault.start < second.end and second.start < fault.rate_due
                       for fault in history.faults)

    def rates(seconds):
        return [int(second.result[0]) for second in seconds]

    periods = [list(seconds) for quiet, seconds in itertools.groupby(
        key.answers("increments"), is_quiet) if quiet]
    for period in periods[1:]:
        if len(period) >= RATE_SECONDS:
            before = statistics.median(rates(periods[0]))
            yield max(rates(period)) / before if before else 0, period + periods[0]


def throughput(history, key):
    """The throughput returns after a fault."""
    for share, seconds in recoveries(history, key):
        if share < RATE_SHARE_MIN:
            yield "the throughput did not return", TIMING, seconds


def availability(history, key):
    """Maintenance fails no request at other nodes, and one silent node fails no read there."""
    for call in key.calls:
        if not call.error or call.error.startswith("WATCH Watched") or "Transaction" in call.error:
            continue
        if call.timeout > 10 and key.level in ("default", "strict"):
            is_elsewhere = not any(
                call.node in (0, *fault.nodes) for fault in history.during(call)
                if fault.kind != "move"
                and (call.node or call.is_proxied or call.command not in READS))
            if is_elsewhere and (is_calm(history, call) or call.command == "read"
                                 and key.workload == "register"
                                 and history.situation(call).startswith("one node down")):
                yield "a call failed although enough nodes were up", TIMING, [call]
        if not call.node and call.outcome == "refused" and call.end - call.start < call.timeout / 2:
            yield "refused long before the timeout", PERMITTED, [call]
        yield f"{call.outcome}: {call.error.split()[0].rstrip(':')}", PERMITTED, [call]


CHECKERS = {"register": [invented_values, duplicates, last_write, deleted_siblings],
            "cart": [invented_values, items],
            "counter": [total, numbers], "pipeline": [invented_values, pairs],
            "conditional": [invented_values], "expiry": [invented_values, lifetime],
            "busy": [busy_total, throughput]}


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
    counts = Counter(dict.fromkeys(CHECKERS.keys() - {"busy"}, 0))
    for key in (key for key in history.keys if key.workload != "busy"):
        for call, name in itertools.product(key.calls, [key.workload, None]):
            counts[name or call.client] += call.is_ok and call.command not in READS
    return [name for name, count in counts.items() if count < SUCCESSES_MIN]


def check(history, porcupine):
    return [*(finding for key in history.keys for finding in check_key(history, key)),
            *(linearizability(history, porcupine) if porcupine else [])]
