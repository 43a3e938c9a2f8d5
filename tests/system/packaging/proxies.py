# SPDX-License-Identifier: Apache-2.0
"""The clients of proxies_test.sh. Arguments: the nodes' pids, and each proxy's two ports."""
import base64
import contextlib
import http.client
import json
import os
import re
import signal
import socket
import struct
import sys
import threading
import time
from collections import Counter
from pathlib import Path

PIDS = [int(pid) for pid in sys.argv[1].split()]
HTTP, REDIS = ([int(port) for port in sys.argv[first::2]] for first in (2, 3))
stop = threading.Event()


def until(test):
    end = time.monotonic() + 60
    while not test():
        assert time.monotonic() < end, "no progress"
        time.sleep(0.05)


def answered(is_answer, read, *arguments):
    """Repeats a read, which can fail while the proxies and the leaders adjust to a restart."""
    end = time.monotonic() + 60
    while not is_answer(reply := read(*arguments)):
        assert time.monotonic() < end, reply
        time.sleep(0.05)
    return reply


@contextlib.contextmanager
def paused(pids):
    for pid in pids:
        os.kill(pid, signal.SIGSTOP)
    try:
        yield
    finally:
        for pid in pids:
            os.kill(pid, signal.SIGCONT)


def web(port, *request):
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=60)) as link:
        try:
            link.request(*request)
            reply = link.getresponse()
            return reply.status, reply.read()
        except ConnectionError:
            return 502, b""


def http2_put(body):
    """Returns the preface, and the frames SETTINGS, HEADERS and DATA."""
    head = b"\2\3PUT\x86\4\x08/kv/b/h2\1\x09127.0.0.1"
    return b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + b"".join(
        struct.pack(">xHBBI", len(data), kind, flags, stream) + data
        for kind, flags, stream, data in ((4, 0, 0, b""), (1, 4, 1, head), (0, 1, 1, body)))


def unread_uploads():
    """Counts the open connections on which a node has at least 4 KiB to read."""
    ports = re.findall(r"server n\d \S+:(\d+)", Path("haproxy.cfg").read_text())
    rows = re.findall(r":(\w+) (\S+) 01 \w+:(?!00000)", Path("/proc/net/tcp").read_text())
    return sum(str(int(port, 16)) in ports for port, _ in set(rows))


def long_context(port, path):
    """Returns a context of the key that is as long as one after 300 restarts."""
    head = base64.urlsafe_b64decode(json.loads(
        web(port, "GET", path, None, {"Accept": "application/json"})[1])["context"][:8])[:5]
    actors = b"".join(actor.to_bytes(8, "little") + b"\1\0" for actor in range(1, 301))
    return base64.urlsafe_b64encode(head + b"\xac\2" + actors).rstrip(b"=")


def is_down(server):
    return Path("haproxy.log").read_text().split(f"Server {server} is ")[-1][:4] == "DOWN"


def is_served(link):
    link.request("GET", "/healthz")
    reply = link.getresponse()
    reply.read()
    return reply.status == 200


def answers_ping(link):
    with contextlib.suppress(ConnectionError):
        link.sendall(b"PING\r\n")
        return link.recv(16) == b"+PONG\r\n"
    return False


def pinged():
    """Returns a Redis connection through HAProxy that a node has answered."""
    link = socket.create_connection(("127.0.0.1", REDIS[1]), 90)
    assert answers_ping(link)
    return link


def block_send(port, key, amount=1):
    link = socket.create_connection(("127.0.0.1", port), 60)
    with contextlib.suppress(OSError):  # If the proxy resets, block_result() finds no reply.
        link.sendall(f"MULTI\r\nINCRBY {key} {amount}\r\nEXEC\r\n".encode())
        link.shutdown(socket.SHUT_WR)
    return link


def block_result(link):
    """Returns the reply to EXEC, or nothing."""
    with link, contextlib.suppress(ConnectionError):
        return link.makefile("rb").read().partition(b"+QUEUED\r\n")[2].removeprefix(b"*1\r\n")
    return b""


class Client(threading.Thread):
    def __init__(self, port):
        super().__init__(daemon=True)
        self.port, self.outcomes = port, []
        self.start()

    def path(self, number):
        return f"/kv/b/{self.name}-{number}"

    def write(self):
        if self.port in HTTP:
            path = self.path(len(self.outcomes))
            status = web(self.port, "PUT", path, "v", {"If-None-Match": "*"})[0]
            return {204: "done", 503: "refused", 502: "unknown", 504: "unknown"}.get(status, status)
        reply = block_result(block_send(self.port, self.name))
        if reply.startswith((b"-TRYAGAIN", b"-CLUSTERDOWN")):
            return "refused"
        return "done" if reply[:1] == b":" else "unknown"

    def run(self):
        while not stop.wait(0.1):
            self.outcomes.append(self.write())

    def check(self):
        counts = Counter(self.outcomes)
        assert set(counts) <= {"done", "refused", "unknown"}, counts
        if self.port in REDIS:
            total = int(answered(lambda reply: reply[:1] == b":",
                                 lambda: block_result(block_send(self.port, self.name, 0)))[1:])
            assert 0 <= total - counts["done"] <= counts["unknown"], (total, counts)
            return
        for number, outcome in enumerate(self.outcomes):
            status = answered(lambda reply: reply[0] not in (502, 503, 504), web, self.port, "GET",
                              self.path(number) + "?latest=true&timeout=30s")[0]
            assert status == {"done": 200, "refused": 404}.get(outcome, status), (outcome, status)


def progress():
    before = {client: client.outcomes.count("done") for client in clients}
    until(lambda: all(one.outcomes.count("done") > count + 2 for one, count in before.items()))


for front in HTTP:
    until(lambda port=front: web(port, "PUT", "/kv/b/a//b?timeout=30s", bytes(2 << 20))[0] == 204)
    assert web(front, "GET", "/kv/b/a/b?timeout=30s")[0] == 404
    old = "/kv/b/old?timeout=30s"
    assert web(front, "PUT", old, "v")[0] == 204
    answer = web(front, "PUT", old, "v", {"Quorate-Context": long_context(front, old)})
    assert answer[0] == 204, answer

# Both proxies probe idle Redis clients. In /proc/net/tcp, timer 2 is the keepalive timer.
for front in REDIS:
    with socket.create_connection(("127.0.0.1", front), 90) as idle:
        ends = rf":{front:04X} \w+:{idle.getsockname()[1]:04X} 01 \S+ 02:0000[01]"
        until(lambda row=ends: re.search(row, Path("/proc/net/tcp").read_text()))

# A node learns that its client has given up, and HAProxy still serves one that half-closes.
*uploads, script = (socket.create_connection(("127.0.0.1", port), 60)
                    for port in HTTP + HTTP[1:] * 2)
PUT = b"PUT /kv/b/ended?timeout=30s HTTP/1.1\r\nHost: 127.0.0.1\r\n"
with paused(PIDS):
    for upload in uploads[:2]:
        upload.sendall(PUT + b"Accept-Encoding: gzip\r\nContent-Length: 4096\r\n\r\n" + bytes(4096))
    uploads[2].sendall(http2_put(bytes(4096)))
    script.sendall(PUT + b"\r\n")
    script.shutdown(socket.SHUT_WR)
    until(lambda: unread_uploads() == len(uploads))
    for upload in uploads:
        upload.close()
    until(lambda: not unread_uploads())
with script:
    assert b"quorate-" in script.recv(4096).lower(), "the response is not from a node"

# n1 probes the half-closed connections of these blocks, because they wait for the other nodes.
with paused(PIDS[1:]):
    links = [block_send(port, "slow") for port in REDIS * 3]
    time.sleep(0.6)
assert all(block_result(link) for link in links), "a reply to EXEC was lost"

clients = [Client(port) for port in HTTP * 9 + REDIS * 3]
progress()
while (step := input()).split()[0] != "end":
    if step == "kill":  # n1 has sent writes to the others, and can never acknowledge them
        with paused(PIDS[1:]):
            time.sleep(0.3)
            os.kill(PIDS[0], signal.SIGKILL)
    progress()
    print(flush=True)
stop.set()
for client in clients:
    client.join()
    client.check()
NAMES = "nginx HTTP", "HAProxy HTTP", "nginx Redis", "HAProxy Redis"
for name, front in zip(NAMES, HTTP + REDIS):
    seen = Counter(outcome for one in clients if one.port == front for outcome in one.outcomes)
    print(f"note: {name}: {dict(seen)}", file=sys.stderr)

# n1 stays up but is cut off, so HAProxy must close only the connections to n2 and n3.
# Before that, new connections already avoid n2.
until(lambda: not any(is_down(f"{group}/n{n}") for group in ("http", "redis-health")
                      for n in (1, 2, 3)))  # HAProxy has noticed the restarts
links, (n2, n3) = [pinged() for _ in range(6)], map(int, step.split()[1:])
pool = [http.client.HTTPConnection("127.0.0.1", HTTP[1], timeout=60) for _ in range(3)]
assert all(map(is_served, pool))
with paused([n2]):
    until(lambda: is_down("http/n2"))
    links += [pinged() for _ in range(6)]
    assert all(map(is_served, pool)), "an open HTTP connection stayed on an unready node"
    with paused([n3]):
        until(lambda: is_down("http/n1"))
        time.sleep(8)  # seven checks
        until(lambda: is_down("redis-health/n2") and is_down("redis-health/n3"))
        assert 0 < sum(map(answers_ping, links)) < len(links)
        assert not block_result(block_send(REDIS[1], "new")), "an unready node got a new client"
        assert web(HTTP[1], "GET", "/healthz")[0] == 503
