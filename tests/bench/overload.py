# SPDX-License-Identifier: Apache-2.0
"""Generates the requests of scale.sh that `quorate bench` lacks: scripts and DynamoDB writes.

The options and the JSON result are a subset of those of `quorate bench`. With --rate, a request
that finds every connection full is dropped, and counts as failed. So does a reply after 2 s.
"""
import argparse
import json
import random
import re
import select
import socket
from collections import Counter, deque
from itertools import cycle
from time import monotonic

TIMEOUT = 2
REDIS_REPLY = re.compile(rb"(?::|-(?:ERR )?(\S+)).*\n")
HTTP_HEAD = re.compile(rb"HTTP/1.1 (?:200|(\d+)).*?content-length: (\d+).*?\r\n\r\n", re.I | re.S)


def script(key: int) -> bytes:
    words = b"EVAL", b"return redis.call('incr',KEYS[1])", b"1", b"counter%d" % key
    return b"*4\r\n" + b"".join(b"$%d\r\n%s\r\n" % (len(word), word) for word in words)


def put_item(key: int) -> bytes:
    body = b'{"TableName":"items","Item":{"k":{"S":"%d"},"v":{"S":"%0100d"}}}' % (key, key)
    return (b"POST / HTTP/1.1\r\nHost: 127.0.0.1\r\nX-Amz-Target: DynamoDB_20120810.PutItem\r\n"
            b"Content-Length: %d\r\n\r\n%s" % (len(body), body))


class Connection:
    def __init__(self, endpoint: str) -> None:
        host, port = endpoint.split(":")
        self.socket = socket.create_connection((host, int(port)))
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.sent: deque[float] = deque()
        self.unread = b""

    def receive(self, pattern: re.Pattern[bytes]) -> list[bytes | None]:
        """Returns the error of each complete reply, or None for a success."""
        if not (data := self.socket.recv(65536)):
            raise ConnectionError("a node closed a connection")
        data, at, errors = self.unread + data, 0, []
        while reply := pattern.match(data, at):
            end = reply.end() + (int(reply[2]) if pattern is HTTP_HEAD else 0)
            if end > len(data):
                break
            errors.append(reply[1])
            at = end
        self.unread = data[at:]
        return errors


def measure(options: argparse.Namespace) -> dict[str, object]:
    is_script = options.workload == "script"
    request, pattern = (script, REDIS_REPLY) if is_script else (put_item, HTTP_HEAD)
    endpoints, poller, connections = options.endpoint.split(","), select.epoll(), {}
    for number in range(options.connections):
        connection = Connection(endpoints[number % len(endpoints)])
        connections[connection.socket.fileno()] = connection
        poller.register(connection.socket, select.EPOLLIN)
    requests = cycle([request(key) for key in random.sample(range(options.keys), options.keys)])
    free = deque([*connections.values()] * options.depth)
    latencies: list[list[float]] = [[] for _ in range(options.duration)]
    errors: list[Counter[str]] = [Counter() for _ in range(options.duration)]
    start, issued = monotonic(), 0
    while (second := int((monotonic() - start - options.warm_up) // 1)) < options.duration:
        good, bad = (latencies[second], errors[second]) if second >= 0 else ([], Counter())
        due = int((monotonic() - start) * options.rate) - issued if options.rate else len(free)
        issued += due
        bad["dropped"] += max(0, due - len(free))
        for _ in range(min(due, len(free))):
            connection = free.popleft()
            connection.sent.append(monotonic())
            connection.socket.sendall(next(requests))
        for descriptor, _ in poller.poll(0.002):
            connection = connections[descriptor]
            for error in connection.receive(pattern):
                free.append(connection)
                took = monotonic() - connection.sent.popleft()
                if error or took > TIMEOUT:
                    bad[(error or b"late").decode()] += 1
                else:
                    good.append(took)
    return {"rate": sum(map(len, latencies)) / options.duration, "errors": sum(errors, Counter()),
            "seconds": [{"operations": len(good), "failed": bad.total(),
                         "p99_us": 1e6 * sorted(good or [TIMEOUT])[len(good) * 99 // 100]}
                        for good, bad in zip(latencies, errors)]}


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--workload", choices=["script", "put-item"], required=True)
    parser.add_argument("--endpoint", required=True)
    for name, default in {"keys": 100000, "connections": 64, "depth": 1, "rate": 0, "warm-up": 1,
                          "duration": 10}.items():
        parser.add_argument("--" + name, type=int, default=default)
    print(json.dumps(measure(parser.parse_args())))
