# SPDX-License-Identifier: Apache-2.0
"""Usage: suspend.py KIND PID:PORT:SHIFTS...; see suspend_test.sh."""

import os
import signal
import socket
import struct
import sys
import time
from pathlib import Path

TTL = 3600
NIGHT = 8 * 3600
TOLERANCE = 2  # the report of a clock can be a second old
# How many nodes stop, for how long, and what their monotonic, boot and wall clocks gain.
KINDS = {
    "laptop": (3, 0, (0, NIGHT, NIGHT)),
    "guest": (3, 0, (0, 0, NIGHT)),  # in a virtual machine on that laptop
    "vm": (1, 4, (-4, -4, -4)),
}


def shifts(path):
    return struct.unpack("3q", Path(path).read_bytes())


def suspend(nodes, seconds, gains):
    for pid, _, _ in nodes:
        os.kill(int(pid), signal.SIGSTOP)
        for task in Path(f"/proc/{pid}/task").iterdir():
            while "(stopped)" not in (task / "status").read_text():
                time.sleep(0.01)
    time.sleep(seconds)
    for _, _, path in nodes:
        with open(path, "r+b") as file:
            file.write(struct.pack("3q", *(old + gains[i] for i, old in enumerate(shifts(path)))))
    for pid, _, _ in nodes:
        os.kill(int(pid), signal.SIGCONT)


def pipeline(port, commands):
    with socket.create_connection(("127.0.0.1", int(port)), 60) as connection:
        connection.sendall("".join(f"{command}\r\n" for command in commands).encode())
        replies = connection.makefile()
        return [replies.readline().strip() for _ in commands]


def main():
    kind, nodes = sys.argv[1], [word.split(":") for word in sys.argv[2:]]
    count, seconds, gains = KINDS[kind]
    for _, port, _ in nodes:  # each node learns the time
        pipeline(port, [f"SET warm{n} v" for n in range(16)])
    suspend(nodes[:count], seconds, gains)
    earliest = time.time() + shifts(nodes[-1][2])[2] + TTL - TOLERANCE
    checked = 0
    for turn in range(100):
        port = nodes[(turn + 1) % len(nodes)][1]
        keys = [f"{kind}-{turn}-{n}" for n in range(30)]
        sets = [f"SET {key} v EX {TTL} {'NX' * (n % 2)}" for n, key in enumerate(keys)]
        written = [keys[n] for n, reply in enumerate(pipeline(port, sets)) if reply == "+OK"]
        for reply in pipeline(port, [f"PEXPIRETIME {key}" for key in written]):
            if reply.startswith(":"):
                checked += 1
                if int(reply[1:]) / 1000 < earliest:
                    sys.exit(f"a value expires at {reply[1:]} ms, before {earliest:.3f} s")
        if checked >= 90:
            return
        time.sleep(0.1)
    sys.exit("the cluster does not recover")


main()
