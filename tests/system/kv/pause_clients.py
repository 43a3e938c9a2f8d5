# SPDX-License-Identifier: Apache-2.0
"""The clients of pause_test.sh: PID NATIVE HTTP REDIS of the node to pause, and another's REDIS."""
import os
import signal
import socket
import sys
import time

pid, native, http, redis, other = map(int, sys.argv[1:])
KEYS = [f"k{i}" for i in range(24)]


def connect(port):
    return socket.create_connection(("127.0.0.1", port), 30).makefile("rwb")


def send(link, data):
    link.write(data)
    link.flush()
    return link


def reply(link):
    line = link.readline().strip()
    return link.readline().strip() if line[:1] == b"$" and line != b"$-1" else line


def set_all(value):
    """Repeats each write through the other node until it succeeds."""
    links = {key: connect(other) for key in KEYS}
    while links:
        for key, link in links.items():
            send(link, f"SET {key} {value}\r\n".encode())
        links = {key: link for key, link in links.items() if reply(link) != b"+OK"}


def post(head, body):
    return send(connect(http), f"{head}\r\nHost: 127.0.0.1\r\nConnection: close\r\n"
                f"Content-Length: {len(body)}\r\n\r\n{body}".encode())


set_all("first")
plain, block, idle, rpc = connect(redis), connect(redis), connect(redis), connect(native)
assert reply(send(block, b"MULTI\r\n")) == b"+OK"
assert reply(send(block, b"SET block v\r\n")) == b"+QUEUED"
os.kill(pid, signal.SIGSTOP)
try:
    end = time.monotonic() + 2.5
    send(plain, b"SET plain v\r\nPING\r\n")
    send(block, b"EXEC\r\n")
    send(rpc, b"\x94\x00\x01\xa3put\x93\xa1b\xa1k\xa1v")
    backlog = send(connect(redis), b"SET backlog v\r\n")
    put = post("PUT /kv/b/k HTTP/1.1", "v")
    item = post("POST / HTTP/1.1\r\nX-Amz-Target: DynamoDB_20120810.PutItem", "{}")
    set_all("old")
    set_all("new")
    time.sleep(max(0.5, end - time.monotonic()))
finally:
    os.kill(pid, signal.SIGCONT)

assert reply(plain).startswith(b"-TRYAGAIN") and reply(plain) == b"+PONG"
assert reply(backlog).startswith(b"-TRYAGAIN")
assert reply(block).startswith(b"-EXECABORT")
for link in rpc, put, item:
    answer = link.read1() if link is rpc else link.read()
    assert b"UNAVAILABLE" in answer and b"was paused" in answer, answer
for link in plain, idle:
    assert not reply(send(link, b"SET fresh v\r\n")).startswith(b"-TRYAGAIN")
for key in "plain", "block", "backlog":
    assert reply(send(idle, f"GET {key}\r\n".encode())) == b"$-1", key
for key in KEYS:
    assert reply(send(idle, f"GET {key}\r\n".encode())) == b"new", key
