# SPDX-License-Identifier: Apache-2.0
"""Each put of a burst gets its own true reply, and the node counts every refusal."""
import os
import socket
import subprocess
import sys

from quorate._msgpack import pack, unpack


def ask(*calls):
    """Sends the calls in one piece, and returns their errors and results."""
    data, at, replies = bytearray(), 0, []
    for number, call in enumerate(calls):
        data += b"\x94\0\xcd" + number.to_bytes(2, "big")  # compact, as the C client sends it
        for part in call:
            pack(data, part)
    with socket.create_connection(tuple(sys.argv[1].split(":")), 60) as link:
        link.sendall(data)
        link.shutdown(socket.SHUT_WR)
        data = link.makefile("rb").read()
    while at < len(data):
        reply, at = unpack(data, at)
        replies.append(reply[1:])
    assert sorted(reply[0] for reply in replies) == list(range(len(calls)))
    return [reply[1:] for reply in sorted(replies)]


def refusals():
    return ask(["status", []])[0][1]["requests_refused"]


before = refusals()
puts = [["put", ["burst", str(i), b"v", {"w": 3, "timeout_ms": 30000}]] for i in range(600)]
*replies, ping = ask(*puts, ["ping", []])
errors = [error for error, _ in replies if error]
assert not ping[0] and len(errors) > 300, (ping, len(errors))
assert all(error.startswith("OVERLOADED operations-max") for error in errors), set(errors)
assert refusals() - before == len(errors)
for i in range(0, len(puts), 50):
    error, result = ask(["get", ["burst", str(i), {"timeout_ms": 30000}]])[0]
    assert not error and result["found"] == (not replies[i][0]), (i, error, result)

# A forbidden put among the refused ones must not be told to retry.
for words in ("user add root", "user grant root admin --all", "user add ann",
              "user grant ann write burst --prefix 1", "access on --user root"):
    subprocess.run([os.environ["QUORATE_BIN"] + "/quorate", "-e", sys.argv[1], *words.split()],
                   input=b"open-sesame\n", stdout=subprocess.DEVNULL, check=True,
                   env={**os.environ, "QUORATE_PASSWORD": "open-sesame"})
*_, refused, forbidden = ask(["login", ["ann", "open-sesame"]], *puts[100:200] * 3, puts[200])
assert refused[0].startswith("OVERLOADED") and forbidden[0].startswith("DENIED"), forbidden
