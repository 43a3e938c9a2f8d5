# SPDX-License-Identifier: Apache-2.0
"""The table of give_up_test.sh. The arguments are the pids of three nodes.

A client sends a write to n1, which is delayed, and ends its connection after a timeout. Each row
has a cell for every transport, for both ends, and for a later write through n1, n2 or no node.
The values that remain are judged:

    REFUSED  The delayed write left no value, and an acknowledged later write remains.
    RUNS     The delayed write is stored, unless there is a later write, which then remains.
    OPEN     There is no promise. The test only reports what happened.
"""
import contextlib
import itertools
import os
import re
import signal
import sys
import time
from pathlib import Path
from types import SimpleNamespace

from give_up_links import FOLDER, TRANSPORTS, Link, answered, has_failed, http, read, write

PIDS = dict(enumerate(map(int, sys.argv[1:]), 1))
KEYS = (f"k{number}" for number in itertools.count())
REFUSED, RUNS, OPEN = "refused", "runs", "no promise"
PLAIN, CI, RELEASE = range(3)  # the smallest run that includes a row
SHORT, LONG = 0.27, 0.8  # timeouts in seconds, below and above the time to notice a stall

# What precedes the write:
#   read      a read whose reply the client awaits, so both usually fall into one millisecond
#   pipeline  a request in the same packet: a read, or with stalled disks a write of the same key
#   packets   two writes of the same key, each in its own packet, so the write stays in the socket
#   queued    as for `pipeline`, but the write is a GETSET, which Redis sessions queue themselves
# A timeout of 0 is a batch, which has no later write. A pair of results is for plain and TLS.
CLIENTS = (
    # delay, API, what precedes, timeout, after a close, after a half-close, run
    ("hold", "redis", "nothing", 0, RUNS, RUNS, RELEASE),
    ("hold", "redis", "nothing", SHORT, REFUSED, REFUSED, RELEASE),
    ("hold", "redis", "nothing", LONG, REFUSED, REFUSED, RELEASE),
    ("hold", "redis", "read", SHORT, REFUSED, REFUSED, CI),
    ("hold", "redis", "read", LONG, REFUSED, REFUSED, RELEASE),
    ("hold", "redis", "pipeline", SHORT, REFUSED, REFUSED, CI),
    ("hold", "redis", "pipeline", LONG, REFUSED, REFUSED, RELEASE),
    ("hold", "http", "nothing", 0, RUNS, RUNS, RELEASE),
    ("hold", "http", "nothing", SHORT, REFUSED, REFUSED, RELEASE),
    ("hold", "http", "nothing", LONG, REFUSED, REFUSED, RELEASE),
    ("hold", "http", "read", SHORT, REFUSED, REFUSED, RELEASE),
    ("hold", "http", "read", LONG, REFUSED, REFUSED, PLAIN),
    ("hold", "http", "pipeline", SHORT, REFUSED, REFUSED, RELEASE),
    ("hold", "http", "pipeline", LONG, REFUSED, REFUSED, CI),

    ("pause", "redis", "nothing", 0, (RUNS, REFUSED), (RUNS, REFUSED), RELEASE),
    ("pause", "redis", "nothing", SHORT, REFUSED, REFUSED, RELEASE),
    ("pause", "redis", "nothing", LONG, REFUSED, REFUSED, RELEASE),
    ("pause", "redis", "read", SHORT, REFUSED, REFUSED, RELEASE),
    ("pause", "redis", "read", LONG, REFUSED, REFUSED, RELEASE),
    ("pause", "redis", "pipeline", SHORT, REFUSED, REFUSED, CI),
    ("pause", "redis", "pipeline", LONG, REFUSED, REFUSED, RELEASE),
    ("pause", "http", "nothing", 0, (RUNS, REFUSED), (RUNS, REFUSED), RELEASE),
    ("pause", "http", "nothing", SHORT, REFUSED, REFUSED, CI),
    ("pause", "http", "nothing", LONG, REFUSED, REFUSED, RELEASE),
    ("pause", "http", "read", SHORT, REFUSED, REFUSED, RELEASE),
    ("pause", "http", "read", LONG, REFUSED, REFUSED, RELEASE),
    ("pause", "http", "pipeline", SHORT, REFUSED, REFUSED, RELEASE),
    ("pause", "http", "pipeline", LONG, REFUSED, REFUSED, RELEASE),

    # Without a pipeline, the write has started before its client ends.
    ("disks", "redis", "nothing", SHORT, RUNS, RUNS, RELEASE),
    ("disks", "redis", "nothing", LONG, RUNS, RUNS, RELEASE),
    ("disks", "redis", "read", SHORT, RUNS, RUNS, RELEASE),
    ("disks", "redis", "read", LONG, RUNS, RUNS, RELEASE),
    ("disks", "redis", "pipeline", 0, OPEN, RUNS, CI),
    ("disks", "redis", "pipeline", SHORT, REFUSED, OPEN, RELEASE),
    ("disks", "redis", "pipeline", LONG, REFUSED, REFUSED, PLAIN),
    ("disks", "redis", "packets", LONG, REFUSED, REFUSED, CI),
    ("disks", "redis", "queued", LONG, (REFUSED, OPEN), (REFUSED, OPEN), RELEASE),
    ("disks", "http", "nothing", SHORT, RUNS, RUNS, RELEASE),
    ("disks", "http", "nothing", LONG, RUNS, RUNS, RELEASE),
    ("disks", "http", "read", SHORT, RUNS, RUNS, RELEASE),
    ("disks", "http", "read", LONG, RUNS, RUNS, RELEASE),
    ("disks", "http", "pipeline", 0, OPEN, RUNS, RELEASE),
    ("disks", "http", "pipeline", SHORT, REFUSED, OPEN, RELEASE),
    ("disks", "http", "pipeline", LONG, REFUSED, OPEN, RELEASE))

# Loaders add members to sets, half-close after these seconds, and read all replies.
# The first two get a reply early, and end while they wait for a loader that has ended before them.
LOADER_ENDS = 0.58, 0.88, 0.05, 0.25, 0.5, 2
LOADERS = (
    # what slows them, API, their sets, transports, result, run
    ("syncs", "http", "shared", TRANSPORTS, RUNS, CI),
    ("syncs", "redis", "shared", TRANSPORTS, OPEN, RELEASE),  # Two such syncs count as a stall.
    *(("scripts", "redis", "shared", [transport], RUNS, RELEASE) for transport in TRANSPORTS),
    # These keep sending through a stall of 0.6 s, and end with their last request.
    ("stall", "http", "shared", TRANSPORTS, RUNS, RELEASE),
    ("stall", "redis", "shared", ["plain"], RUNS, RELEASE),
    ("stall", "redis", "shared", TRANSPORTS[1:], OPEN, RELEASE),  # Each TLS close holds the key.
    ("stall", "redis", "separate", TRANSPORTS, RUNS, CI),
    ("hold", "http", "separate", TRANSPORTS, RUNS, CI),  # They read first, and find the key held.
    ("hold", "redis", "separate", TRANSPORTS, OPEN, RELEASE),  # Its later writes have had no reply.
    ("kill", "redis", "separate", TRANSPORTS, RUNS, CI))
SLOW_SCRIPT = "for i = 1, 4000000 do end return redis.call('sadd', KEYS[1], ARGV[1])"


def sleep_until(moment):
    time.sleep(max(0, moment - time.monotonic()))


@contextlib.contextmanager
def slow_syncs(ms=60000):
    (FOLDER / "slow").write_text(str(ms))
    try:
        yield
    finally:
        (FOLDER / "slow").unlink()


@contextlib.contextmanager
def paused():
    os.kill(PIDS[1], signal.SIGSTOP)
    try:
        while Path(f"/proc/{PIDS[1]}/stat").read_text().split()[2] != "T":
            time.sleep(0)
        yield
    finally:
        os.kill(PIDS[1], signal.SIGCONT)


def hold_keys(api, writes):
    links = [Link(1, api) for _ in writes]
    for link, request in zip(links, writes):
        link.send(request)
    time.sleep(0.1)
    for link in links:
        link.end("close")
    time.sleep(0.03)


def packets_of(delay, api, precedes, key):
    first = write(api, key, "first") if delay == "disks" else read(api, "other")
    delayed = write(api, key, "delayed")
    return {"pipeline": [first + delayed], "packets": [first, first, delayed],
            "queued": [first + "GET" + delayed]}.get(precedes, [delayed])


def give_up(delay, api, precedes, timeout, cells):
    """Runs the cells through one fault, and sets each one's `value` and `is_acknowledged`."""
    for cell in cells:
        cell.link = Link(1, api, cell.transport)
        cell.next = cell.later and Link(cell.later, api)
    answered(api, "".join(write(api, cell.key, "before") for cell in cells))
    time.sleep(0.03)
    with contextlib.ExitStack() as fault:
        if delay != "pause":
            fault.enter_context(slow_syncs())
        if delay == "hold":
            hold_keys(api, [write(api, cell.key, "holder") for cell in cells])
        for cell in cells:
            *earlier, last = packets_of(delay, api, precedes, cell.key)
            if precedes == "read":
                cell.link.send(read(api, "other"))
                cell.link.receive()
            if delay == "pause" and cell is cells[0]:
                fault.enter_context(paused())
            for packet in earlier:
                cell.link.send(packet)
                time.sleep(0.003)
            cell.link.send(last) if timeout else cell.link.end(cell.end, last)
            cell.deadline = time.monotonic() + timeout
        for cell in cells if timeout else ():
            sleep_until(cell.deadline)
            cell.link.end(cell.end)
        time.sleep(0.02 if timeout else LONG)
        for cell in cells:
            if cell.later:
                cell.next.send(write(api, cell.key, "later"))
        time.sleep(0.03)
    for cell in cells:
        cell.is_acknowledged = cell.later and not has_failed(cell.next.receive())
        if cell.end == "half-close":
            cell.link.rest()
    time.sleep(0.2)  # A closed connection does not show when its write has ended.
    for cell in cells:
        cell.value = answered(api, read(api, cell.key)).split()[-1]


def is_right(cell):
    if cell.later:
        return cell.is_acknowledged and cell.value == "later"
    return (cell.value == "delayed") == (cell.promise == RUNS)


def client_row(delay, api, precedes, timeout, *promises):
    """Returns the cells that broke their promise."""
    cells = [SimpleNamespace(
        key=next(KEYS), transport=transport, end=end, later=later,
        promise=promise[transport != "plain"] if isinstance(promise, tuple) else promise)
        for later in ((None, 1, 2) if timeout else (None,)) for transport in TRANSPORTS
        for end, promise in zip(("close", "half-close"), promises)]
    # Only one client can get a reply in the millisecond before a pause.
    for group in zip(cells) if (delay, precedes) == ("pause", "read") else [cells]:
        give_up(delay, api, precedes, timeout, group)
    if values := [cell.value for cell in cells if cell.promise == OPEN]:
        print(f"    {OPEN}: {values.count('delayed')} of {len(values)} have the delayed value")
    lost = [cell for cell in cells
            if cell.promise != OPEN and cell.is_acknowledged and cell.value != "later"]
    assert not lost, f"acknowledged writes were replaced: {lost}"
    return [f"{cell.transport}, {cell.end}, later write at node {cell.later}: promised "
            f"'{cell.promise}', found '{cell.value}', acknowledged: {cell.is_acknowledged}"
            for cell in cells if cell.promise != OPEN and not is_right(cell)]


def addition(cause, api, loader):
    loader.members.append(member := f"m{loader.seconds}-{len(loader.members)}")
    if cause == "scripts":
        return f'EVAL "{SLOW_SCRIPT}" 1 {loader.key} {member}\r\n'
    return (f"SADD {loader.key} {member}\r\n" if api == "redis"
            else http(f"POST /hashes/web/{loader.key}?field=n&add={weight(loader)}"))


def weight(loader):
    """HTTP holds single members, so its loaders share a counter, in which each has two digits."""
    return 100 ** LOADER_ENDS.index(loader.seconds)


def stored(api, loader):
    if api == "redis":
        return len(set(answered(api, f"SMEMBERS {loader.key}\r\n").split()) & set(loader.members))
    total = answered(api, http(f"GET /hashes/web/{loader.key}?field=n")).split()[-1]
    return int(total) // weight(loader) % 100


def load_at_once(cause, api, loaders):
    with slow_syncs(300 if cause == "syncs" else 0):
        began = time.monotonic()
        for loader in loaders:
            loader.link.send("".join(addition(cause, api, loader) for _ in range(3)))
            time.sleep(0.002)
        for loader in sorted(loaders, key=lambda loader: loader.seconds):
            sleep_until(began + loader.seconds)
            loader.link.end()
        return [loader.link.rest() for loader in loaders]


def stream(cause, api, loaders):
    """The gaps between requests are so long that none must be mistaken for a part of the close."""
    with contextlib.ExitStack() as stall:
        if cause == "hold":
            stall.enter_context(slow_syncs())
            hold_keys(api, [addition(cause, api, loader) for loader in loaders])
            for loader in loaders:
                loader.link.send(read(api, "other") + addition(cause, api, loader))
        began, sending = time.monotonic(), list(loaders)
        for turn in itertools.takewhile(lambda _: sending, itertools.count()):
            sleep_until(began + turn * 0.03)
            if turn == 1 and cause != "hold":
                stall.enter_context(slow_syncs())
            if turn == 2 and cause == "kill" and 3 in PIDS:
                os.kill(PIDS.pop(3), signal.SIGKILL)
            if turn == 21:
                stall.close()
            for loader in sending[:]:
                if turn * 0.03 < loader.seconds:
                    loader.link.send(addition(cause, api, loader))
                else:
                    loader.link.end(last=addition(cause, api, loader))
                    sending.remove(loader)
    return [loader.link.rest() for loader in loaders]


def loader_row(cause, api, sets, transports, promise):
    """Without a promise, a loader must still get an error for each member that is not stored."""
    keys = {transport: next(KEYS) for transport in transports}
    loaders = [SimpleNamespace(key=keys[transport] if sets == "shared" else next(KEYS),
                               transport=transport, seconds=seconds,
                               link=Link(1, api, transport), members=[])
               for seconds in LOADER_ENDS for transport in transports]
    results = (load_at_once if cause in ("syncs", "scripts") else stream)(cause, api, loaders)
    wrong = []
    for loader, replies in zip(loaders, results):
        found = stored(api, loader)
        missing = len(loader.members) - found
        acknowledged = len(re.findall(r"^:|HTTP/1.1 2", replies, re.MULTILINE))
        assert found >= acknowledged, f"{found} of {acknowledged} acknowledged members: {loader}"
        refused = replies.count("waited too long")
        interrupted = replies.count("may still take effect") if cause == "kill" else 0
        text = (f"{loader.transport}, ends after {loader.seconds} s: of {len(loader.members)} "
                f"members, {refused} were refused and {missing} are missing")
        if (refused and promise == RUNS) or not refused <= missing <= refused + interrupted:
            wrong.append(f"{text}: {replies[-150:]!r}")
        elif refused:
            print(f"    {OPEN}: {text}")
    return wrong


def key_update_row(_):
    """OpenSSL answers key updates while the node looks ahead for the close of a held connection.
    The node must send those answers, or the connection hangs until the socket times out."""
    links = {next(KEYS): Link(1, "http", "TLS 1.3") for _ in range(4)}
    with slow_syncs():
        hold_keys("http", [write("http", key, "holder") for key in links])
        for key, link in links.items():
            link.send(read("http", "other") + write("http", key, "held"))
        time.sleep(0.35)
        for link in links.values():
            link.update_key()
            link.update_key()
            link.send(write("http", next(KEYS), "last"))
            link.end()
        time.sleep(0.3)
    return [replies for link in links.values() if (replies := link.rest()).count("HTTP/1.1 ") != 3]


def starved_seconds():
    """How long n1 has waited for a processor, if the kernel counts that."""
    path = Path(f"/proc/{PIDS[1]}/schedstat")
    return int(path.read_text().split()[1]) / 1e9 if path.exists() else 0


def passes(function, row):
    """A lost acknowledged write ends the test at once. Any other wrong cell gets another attempt
    only if n1 lacked a processor for so long that it may rightly have seen a stall."""
    for _ in range(int(os.environ.get("ATTEMPTS", 6))):
        before = starved_seconds()
        if not (wrong := function(*row)):
            return True
        starved = starved_seconds() - before
        print(f"    {len(wrong)} wrong, n1 starved for {starved:.2f} s:", *wrong, sep="\n        ")
        if starved < 0.25:
            break
    return False


def main():
    pattern = os.environ.get("ROWS", "")
    size = (RELEASE if pattern or os.environ.get("THOROUGH")
            else PLAIN if os.environ.get("PLAIN") else CI)
    failed = []
    for function, rows in ((client_row, CLIENTS), (key_update_row, [("key updates", CI)]),
                           (loader_row, LOADERS)):
        for *row, run in rows:
            name = " ".join(map(str, row[:4]))
            if run <= size and re.search(pattern, name):
                print(name)
                if not passes(function, row):
                    failed.append(name)
    sys.exit(f"failed rows: {failed}" if failed else 0)


main()
