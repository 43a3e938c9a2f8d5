#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The native port remembers a decline for each connection. The libraries resend the requests behind
# a decline without waiting for their replies, so a node that forgot it would apply writes twice.
set -u
cd "$(dirname "$0")/../../.." || exit 1
python3 -c 'import sys; sys.exit(sys.version_info < (3, 11))' 2>/dev/null || {
    echo 'there is no Python 3.11'
    exit 77
}
node_count=4 # A cluster without a fallback node does not decline for missing owners.
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh

for n in 1 2 3 4; do
    node_start $n "$QUORATE_BIN/quorate-node"
done
node_ready 1 2 3 4 || exit 1
soon 0 cluster init --nodes 4 --shards 4 --if-absent
nodes_finalized
node_stop 2 3 4

PYTHONPATH=client/python python3 -B - "${node_clients[1]}" <<'END' || fail 'wrong declines'
import socket
import sys
import time

from quorate._msgpack import pack, unpack


def is_declined(connection, owners, key=b"k", strict=True):
    request = bytearray()
    pack(request, [0, 1, "put", [b"b", key, b"v", {"owners": owners, "strict": strict}]])
    connection.sendall(request)
    (_, _, _, result), _ = unpack(connection.recv(4096), 0)
    return "owners_needed" in (result or {})


one, other = (socket.create_connection(("127.0.0.1", int(sys.argv[1]))) for _ in range(2))
while not is_declined(one, "first", strict=False):
    time.sleep(0.05)
# A strict put is declined only because it follows a decline.
assert is_declined(one, "next")
assert not is_declined(other, "next")
assert not is_declined(other, "first")
assert not is_declined(one, "any")
assert not is_declined(one, "next", key=b"")  # an invalid request
assert is_declined(one, "next", key=b"another")
assert not is_declined(one, "first")
assert is_declined(one, "check")
assert not is_declined(one, "next")
END
[ "$failures" = 0 ]
