# SPDX-License-Identifier: Apache-2.0
"""The soak test's four applications and a pipeline, without pauses or retries, until SIGTERM.

Fails on a wrong result, and on any error from a node that has no `.sick` file.
"""
import random
import signal
import socket
import sys
import threading
from pathlib import Path

import load

errors = []
stop = threading.Event()


def pipeline(*commands):
    ports = Path(random.choice(sys.argv[1:]))
    was_sick = ports.with_suffix(".sick").exists()
    try:
        address = dict(line.split("=") for line in ports.read_text().split())["redis"]
        with socket.create_connection(tuple(address.split(":")), load.TIMEOUT_S) as link:
            link.sendall("".join(f"{command}\r\n" for command in commands).encode())
            with link.makefile("rb") as replies:
                return [load.redis_reply(replies) for _ in commands]
    except OSError as error:
        if not was_sick and not ports.with_suffix(".sick").exists():
            errors.append(f"{ports.name}: {commands[-1]}: {error}")
        raise


class Pipeline(load.Total):
    """Scripts, blocks and conditional commands on one key take effect in the order of sending."""

    def keys(self):
        return []

    def step(self):
        key = f"pipeline{load.unique()}"
        forms = [f'EVAL "{load.RateLimiter.SCRIPT}" 1 {key}', f"INCRBYFLOAT {key} 1",
                 "MULTI", f"INCR {key}", "EXEC"]
        try:
            replies = pipeline(*forms * 8)
        except OSError:
            return
        counts = [int(reply[0] if isinstance(reply, list) else reply)
                  for reply in replies if reply not in (b"OK\r\n", b"QUEUED\r\n")]
        self.writes += len(counts)
        if counts != list(range(1, 25)):
            self.report(key, counts)


def repeat(workload):
    while not stop.wait(0.005):
        workload.step()
    for key in workload.keys():
        workload.check(key)
    print(f"{type(workload).__name__}: {workload.writes} writes")


load.redis = lambda *commands: pipeline(*commands)[-1]
load.is_fault_imminent = lambda: False
load.PAUSE_S = 0.02
signal.signal(signal.SIGTERM, lambda *_: stop.set())
workloads = [load.SessionStore(), load.RateLimiter(), load.Leaderboard(), load.Transfer(),
             Pipeline()]
load.for_each(repeat, workloads)
print(f"{len(errors)} errors at the other nodes", *errors[:20], sep="\n")
sys.exit(bool(errors) or not all(each.writes and not each.wrong for each in workloads))
