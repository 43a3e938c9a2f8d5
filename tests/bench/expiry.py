# SPDX-License-Identifier: Apache-2.0
"""The paced writer of expiry.sh: RATE TTL SECONDS, then "PORT PID..." for each cluster.

The clusters get the same writes in alternating batches, so they store the same keys and meet the
same noise. After two TTLs it measures for SECONDS, and prints the rate and each cluster's CPU
nanoseconds per successful write.
"""
import base64
import os
import random
import socket
import sys
import time
from collections import Counter
from pathlib import Path

CLIENTS, DEPTH = 32, 8
DEPTH_MAX = 32  # while the writer catches up
OK = b"+OK\r\n"
VALUE = base64.b64encode(os.urandom(150))


class Cluster:
    def __init__(self, description):
        port, *self.pids = description.split()
        address = "127.0.0.1", int(port)
        self.files = [socket.create_connection(address).makefile("rwb") for _ in range(CLIENTS)]
        self.replies = Counter()

    def cpu_ns(self):
        rows = [Path(f"/proc/{pid}/stat").read_text().split() for pid in self.pids]
        return sum(int(row[13]) + int(row[14]) for row in rows) * 1e9 / os.sysconf("SC_CLK_TCK")

    def write(self, pipelines, depth):
        for file, pipeline in zip(self.files, pipelines):
            file.write(pipeline)
            file.flush()
        self.replies.update(file.readline() for file in self.files * depth)


def command_format(ttl):
    words = b"".join(b"$%d\r\n%s\r\n" % (len(word), word) for word in (VALUE, b"ex", b"%d" % ttl))
    return b"*5\r\n$3\r\nset\r\n$20\r\nsession:%012d\r\n" + words


def load(clusters, rate, ttl, seconds):
    """Returns the number of writes that each cluster was sent."""
    began, sent, command = time.monotonic(), 0, command_format(ttl)
    for cluster in clusters:
        cluster.replies.clear()
    while time.monotonic() < began + seconds:
        behind = int((time.monotonic() - began) * rate) - sent
        depth = min(max(DEPTH, behind // CLIENTS), DEPTH_MAX)
        pipelines = [b"".join(command % random.getrandbits(39) for _ in range(depth))
                     for _ in range(CLIENTS)]
        for cluster in random.sample(clusters, len(clusters)):
            cluster.write(pipelines, depth)
        sent += CLIENTS * depth
        time.sleep(max(0, began + sent / rate - time.monotonic()))
    return sent


def main():
    rate, ttl, seconds = map(int, sys.argv[1:4])
    clusters = [Cluster(description) for description in sys.argv[4:]]
    load(clusters, rate, ttl, 2 * ttl)
    before = [cluster.cpu_ns() for cluster in clusters]
    sent = load(clusters, rate, ttl, seconds)
    for cluster in clusters:
        if cluster.replies[OK] < sent:
            print(f"Replies to {sent} writes:", cluster.replies.most_common(3), file=sys.stderr)
        if cluster.replies[OK] < 0.95 * sent:
            sys.exit("too many writes have failed: lower RATE")
    print(sent // seconds,
          *(round((each.cpu_ns() - ns) / each.replies[OK]) for each, ns in zip(clusters, before)))


main()
